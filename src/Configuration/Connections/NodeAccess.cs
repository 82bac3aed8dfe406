using System.Formats.Asn1;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>Authenticates the application and the nodes. The files are read for each stream, so replaced ones need no restart.</summary>
internal sealed class NodeAccess(SourcePlan plan)
{
    private const string NameScheme = "quicksilver://";

    private static readonly TimeSpan s_tokenLife = TimeSpan.FromMinutes(15);

    /// <summary>In a subject alternative name (RFC 5280, GeneralName): uniformResourceIdentifier [6].</summary>
    private static readonly Asn1Tag s_uri = new(TagClass.ContextSpecific, 6);

    /// <summary>Each has connections of its own: a shared pool could hand out the silent one that was just given up.</summary>
    public NodeClient Open(Uri endpoint)
    {
        var (token, authorities) = plan.Connection.Credentials is { } file ? Read(file, ReadCredentials) : (plan.Connection.Secret, []);
        if (plan.Connection.Authority is { } authority)
        {
            authorities = Read(authority, text => CertificatesOf(text) is { Count: > 0 } found ? found : throw new FormatException("it has no certificate in PEM."));
        }

        if (authorities.Count > 0 && endpoint.Scheme != Uri.UriSchemeHttps)
        {
            throw new AuthenticationException("The credentials are for a cluster with TLS. Write the endpoint with https://.");
        }

        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, UseProxy = !endpoint.IsLoopback, MaxResponseDrainSize = 0 };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            ProblemOf(certificate as X509Certificate2, chain, errors, authorities) is not { } problem ? true : throw new AuthenticationException(problem);
        var http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        http.DefaultRequestHeaders.Authorization = token is null ? null : new("Bearer", token);
        return new(http, endpoint, plan);
    }

    private static T Read<T>(string file, Func<string, T> parse)
    {
        try
        {
            return parse(TextFile.Read(file, isStrict: false));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or CryptographicException or ArgumentException)
        {
            throw new AuthenticationException($"Cannot use '{file}': {(e is CryptographicException or ArgumentException ? "its key or certificate is missing or corrupted." : e.Message)}");
        }
    }

    private static X509Certificate2Collection CertificatesOf(string text)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(text);
        return certificates;
    }

    /// <summary>The token is a JWT with ES256, as docs/access.md describes it.</summary>
    private (string? Token, X509Certificate2Collection Authorities) ReadCredentials(string text)
    {
        string Line(string name) => text.Split('\n', StringSplitOptions.TrimEntries).LastOrDefault(line => line.StartsWith(name, StringComparison.Ordinal))?[name.Length..]
            ?? throw new FormatException("it is not a file of credentials; qs access add makes one. A static secret goes into the part Secret.");
        var now = plan.Time.GetUtcNow();
        var claims = new JsonObject
        {
            ["sub"] = Line("principal: "), ["aud"] = Line("cluster: "), ["iat"] = now.ToUnixTimeSeconds(), ["exp"] = (now + s_tokenLife).ToUnixTimeSeconds(),
        };
        using var key = ECDsa.Create();
        key.ImportFromPem(text);
        var signed = $"{Encode("""{"alg":"ES256","typ":"JWT"}"""u8)}.{Encode(Encoding.UTF8.GetBytes(claims.ToJsonString()))}";
        return ($"{signed}.{Encode(key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256))}", CertificatesOf(text));
    }

    private static string Encode(ReadOnlySpan<byte> bytes) => Convert.ToBase64String(bytes).TrimEnd('=').Replace('+', '-').Replace('/', '_');

    /// <summary>
    /// A node is known by the name that the cluster's authority gave it, at any address. A proxy needs a certificate for its host name: of
    /// <see cref="ConnectionSettings.Authority"/> if that is set, else one that the system trusts.
    /// </summary>
    private string? ProblemOf(X509Certificate2? certificate, X509Chain? sent, SslPolicyErrors errors, X509Certificate2Collection authorities)
    {
        if (errors == SslPolicyErrors.None && plan.Connection.Authority is null)
        {
            return null;
        }

        if (certificate is null || authorities.Count == 0)
        {
            return $"Its certificate is not trusted ({errors}). Set Authority in the connection string to the cluster's ca.pem.";
        }

        using var chain = new X509Chain
        {
            ChainPolicy = { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true },
        };
        chain.ChainPolicy.CustomTrustStore.AddRange(authorities);
        chain.ChainPolicy.ExtraStore.AddRange(sent?.ChainPolicy.ExtraStore ?? []);
        return !chain.Build(certificate) ? $"Its certificate is expired, or of another authority ({string.Join(", ", chain.ChainStatus.Select(status => status.Status))})."
            : NamesOf(certificate) switch
            {
                [] => errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) ? "Its certificate is neither for a node nor for this host name." : null,
                [var name] when name.Split('/').Length == 3 => null,
                _ => "Its certificate is for an application, not for a node.",
            };
    }

    /// <summary><c>CLUSTER/REGION/NODE</c> for a node, <c>CLUSTER/NAME</c> for an application.</summary>
    private static List<string> NamesOf(X509Certificate2 certificate)
    {
        var found = new List<string>();
        foreach (var extension in certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>())
        {
            for (var names = new AsnReader(extension.RawData, AsnEncodingRules.DER).ReadSequence(); names.HasData;)
            {
                if (names.PeekTag() != s_uri)
                {
                    names.ReadEncodedValue();
                }
                else if (names.ReadCharacterString(UniversalTagNumber.IA5String, s_uri) is var name && name.StartsWith(NameScheme, StringComparison.Ordinal))
                {
                    found.Add(name[NameScheme.Length..]);
                }
            }
        }

        return found;
    }
}
