using System.Security.Cryptography;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>A private key that is made on the machine that uses it.</summary>
internal static class KeyFile
{
    /// <summary>A new key is on the disk on return. Throws <see cref="CertificateException"/> for a file that cannot be used.</summary>
    public static ECDsa ReadOrMake(string path)
    {
        if (!File.Exists(path))
        {
            using var made = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            PrivateFiles.Replace(path, made.ExportPkcs8PrivateKeyPem() + "\n", isSecret: true);
        }

        return PeerCertificate.ReadPrivateKey(path) as ECDsa
            ?? throw new CertificateException(path, "another program has made this key. Move it away.");
    }
}
