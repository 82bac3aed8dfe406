using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.DataProtection;

namespace Quicksilver.Dashboard;

/// <summary>AES-GCM with a key that is derived from a secret. The key ring of ASP.NET Core would need a shared, private store.</summary>
/// <param name="secret">Called for each message.</param>
internal sealed class SecretBox(Func<byte[]> secret, string use) : IDataProtector
{
    private const int NonceBytes = 12, TagBytes = 16, HeadBytes = NonceBytes + TagBytes;

    public IDataProtector CreateProtector(string purpose) => new SecretBox(secret, $"{use}\n{purpose}");

    public byte[] Protect(byte[] plaintext)
    {
        var box = new byte[HeadBytes + plaintext.Length];
        RandomNumberGenerator.Fill(box.AsSpan(0, NonceBytes));
        using var cipher = OpenCipher();
        cipher.Encrypt(box.AsSpan(0, NonceBytes), plaintext, box.AsSpan(HeadBytes), box.AsSpan(NonceBytes, TagBytes));
        return box;
    }

    public byte[] Unprotect(byte[] protectedData)
    {
        var box = protectedData.AsSpan();
        var plaintext = box.Length >= HeadBytes ? new byte[box.Length - HeadBytes] : throw new CryptographicException("It is too short.");
        using var cipher = OpenCipher();
        cipher.Decrypt(box[..NonceBytes], box[HeadBytes..], box[NonceBytes..HeadBytes], plaintext);
        return plaintext;
    }

    private AesGcm OpenCipher() => new(HKDF.DeriveKey(HashAlgorithmName.SHA256, secret(), 32, info: Encoding.UTF8.GetBytes(use)), TagBytes);
}
