using System.Buffers;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>
/// A principal's key, with his name and the cluster it is for. The key never leaves its owner: he signs tokens, and the cluster has the public half.
/// </summary>
internal sealed class Credentials : IDisposable
{
    /// <summary>How long a token is good. A node takes none that is good for longer.</summary>
    public static readonly TimeSpan TokenLife = TimeSpan.FromMinutes(15);

    /// <summary>Starts a static secret, which people mistake for credentials.</summary>
    public const string SecretPrefix = "qss_";

    private readonly ECDsa _key;

    private Credentials(string principal, string cluster, ECDsa key, X509Certificate2Collection authorities) =>
        (Principal, Cluster, _key, Authorities) = (principal, cluster, key, authorities);

    /// <summary>What the certificates of nodes are checked with; empty for a cluster without TLS.</summary>
    public X509Certificate2Collection Authorities { get; }

    public string Principal { get; }

    /// <summary>The cluster's uuid: a token for one cluster opens no other.</summary>
    public string Cluster { get; }

    /// <summary>The public half, as a policy has it.</summary>
    public string PublicKey => Convert.ToBase64String(_key.ExportSubjectPublicKeyInfo());

    /// <summary>The key as the file beside a certificate has it.</summary>
    public string PrivateKeyPem => _key.ExportPkcs8PrivateKeyPem() + "\n";

    public static Credentials WithNewKey(string principal, string cluster, X509Certificate2Collection authorities) =>
        new(principal, cluster, ECDsa.Create(ECCurve.NamedCurves.nistP256), authorities);

    /// <summary>Reads a file. Throws as <see cref="TextFile.Parse"/>.</summary>
    public static Credentials Read(string file) => TextFile.Parse(file, isStrict: false, Parse);

    /// <summary>Reads what <see cref="ToString"/> writes. Throws <see cref="FormatException"/>.</summary>
    public static Credentials Parse(string text)
    {
        string? principal = null, cluster = null;
        foreach (var line in text.Split('\n', StringSplitOptions.TrimEntries))
        {
            principal = line.StartsWith("principal: ", StringComparison.Ordinal) ? line["principal: ".Length..] : principal;
            cluster = line.StartsWith("cluster: ", StringComparison.Ordinal) ? line["cluster: ".Length..] : cluster;
        }

        if (!Names.IsValid(principal) || string.IsNullOrEmpty(cluster))
        {
            throw new FormatException(text.StartsWith(SecretPrefix, StringComparison.Ordinal)
                ? "it has a static secret, which is for the header Authorization or the part Secret of a connection string. "
                    + "qs access key makes credentials."
                : text.Length == 0 ? "it is empty, so the command that should have written it has failed. 'qs access key NAME' makes new credentials."
                : "it is not a file of credentials, because it lacks the lines 'principal: NAME' and 'cluster: UUID'. qs access add makes one.");
        }

        var authorities = Pem.ReadCertificates(text);
        var key = Pem.ReadKey(text);
        if (key is ECDsa ecdsa)
        {
            return new(principal, cluster, ecdsa, authorities);
        }

        key.Dispose();
        throw new FormatException("it has an RSA key, and tokens are signed with ES256. qs access key makes credentials.");
    }

    /// <summary>A token that proves who sends it (RFC 7519, ES256).</summary>
    public string CreateToken(DateTimeOffset now)
    {
        // Not by the serializer, whose reflection every start of qs would pay for.
        var payload = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(payload))
        {
            json.WriteStartObject();
            json.WriteString("sub", Principal);
            json.WriteString("aud", Cluster);
            json.WriteNumber("iat", now.ToUnixTimeSeconds());
            json.WriteNumber("exp", (now + TokenLife).ToUnixTimeSeconds());
            json.WriteEndObject();
        }

        var signed = $"{Base64Url.EncodeToString("""{"alg":"ES256","typ":"JWT"}"""u8)}.{Base64Url.EncodeToString(payload.WrittenSpan)}";
        return $"{signed}.{Base64Url.EncodeToString(_key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256))}";
    }

    /// <summary>The file: text before the key, which readers of PEM pass over.</summary>
    public override string ToString() => $"principal: {Principal}\ncluster: {Cluster}\nkey: {KeyId.Of(PublicKey)}\n{_key.ExportPkcs8PrivateKeyPem()}\n{string.Concat(Authorities.Select(authority => authority.ExportCertificatePem() + "\n"))}";

    public void Dispose() => _key.Dispose();
}
