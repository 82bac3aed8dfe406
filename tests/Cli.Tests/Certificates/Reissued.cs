using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests;

/// <summary>Rewrites the file of a certificate, as if it had been signed at another time or by another program.</summary>
internal static class Reissued
{
    /// <summary>Moves all its dates back. Everything else in the file stays.</summary>
    public static void Age(string file, string authority, TimeSpan age)
    {
        var old = PeerCertificate.ReadAll(file)[0];
        var stamp = CertificateStamp.Of(old);
        var isStamped = old.SerialNumberBytes.Length == 20;
        Write(
            file, authority, age,
            isStamped ? (stamp with { IssuedAt = stamp.IssuedAt - age }).NewSerialNumber() : [.. old.SerialNumberBytes.Span]);
    }

    public static void AsVersion06(string file, string authority) =>
        Write(file, authority, TimeSpan.Zero, RandomNumberGenerator.GetBytes(16));

    public static void AsOutsideTool(string file, string authority) => Write(file, authority, TimeSpan.Zero, [1]);

    private static void Write(string file, string authority, TimeSpan age, byte[] serial)
    {
        var (old, text) = (PeerCertificate.ReadAll(file)[0], File.ReadAllText(file));
        var request = new CertificateRequest(old.SubjectName, old.PublicKey, HashAlgorithmName.SHA256);
        old.Extensions.ToList().ForEach(request.CertificateExtensions.Add);
        using var key = KeyFile.ReadOrMake(Path.ChangeExtension(authority, ".key"));
        using var made = request.Create(
            old.IssuerName, X509SignatureGenerator.CreateForECDsa(key), old.NotBefore.ToUniversalTime() - age,
            old.NotAfter.ToUniversalTime() - age, serial);
        PrivateFiles.Replace(
            file, text.Replace(old.ExportCertificatePem(), made.ExportCertificatePem(), StringComparison.Ordinal), isSecret: false);
    }
}
