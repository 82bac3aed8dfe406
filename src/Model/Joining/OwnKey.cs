using System.Security.Cryptography;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// A machine's public key, with the proof that the machine has the private one. Without that proof, a caller could enter the key of
/// another node as its own, and have it revoked.
/// </summary>
/// <param name="PublicKey">In base64, as a policy has it.</param>
/// <param name="Proof">The signature of this key.</param>
internal sealed record OwnKey(string PublicKey, string Proof)
{
    /// <summary>The signature of the credentials that ask for the certificate. An intercepted token of theirs could not make it.</summary>
    public string? Endorsement { get; init; }

    /// <param name="source">See <see cref="MachineKey.Source"/>.</param>
    public static OwnKey Of(ECDsa key, string source, ECDsa? credentials = null)
    {
        var publicKey = Convert.ToBase64String(key.ExportSubjectPublicKeyInfo());
        string SignWith(ECDsa signer) => Convert.ToBase64String(signer.SignData(TextOf(publicKey, source), HashAlgorithmName.SHA256));
        return new(publicKey, SignWith(key)) { Endorsement = credentials is null ? null : SignWith(credentials) };
    }

    public bool IsProven(string source) => IsSigned(PublicKey, Proof, source);

    public bool IsEndorsedBy(string publicKey) => Endorsement is not null && IsSigned(publicKey, Endorsement, KeyId.Of(publicKey));

    /// <summary>Throws <see cref="CryptographicException"/> or <see cref="FormatException"/>.</summary>
    public static ECDsa Import(string publicKey)
    {
        var key = ECDsa.Create();
        key.ImportSubjectPublicKeyInfo(Convert.FromBase64String(publicKey), out _);
        return key;
    }

    private bool IsSigned(string publicKey, string signature, string source)
    {
        try
        {
            // Another encoding of the same key would have another KeyId than its certificate, and so escape a revocation.
            using var key = Import(publicKey);
            return key.KeySize >= 256 && Convert.ToBase64String(key.ExportSubjectPublicKeyInfo()) == publicKey
                && key.VerifyData(TextOf(PublicKey, source), Convert.FromBase64String(signature), HashAlgorithmName.SHA256);
        }
        catch (Exception e) when (e is CryptographicException or FormatException or PlatformNotSupportedException)
        {
            return false;
        }
    }

    private static byte[] TextOf(string publicKey, string source) =>
        Encoding.UTF8.GetBytes($"quicksilver machine key\n{source}\n{publicKey}");
}
