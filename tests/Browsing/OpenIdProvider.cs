using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Testing;

/// <summary>The npm package oidc-provider at <c>https://localhost:PORT</c>. Its client and users are in <c>provider.mjs</c>.</summary>
public static class OpenIdProvider
{
    /// <param name="pem">The file that its certificate is written to.</param>
    public static async Task<ChildProcess> StartAsync(int port, string pem, Uri redirect, CancellationToken stop)
    {
        using var certificate = TestIssuer.NewCertificate();
        var key = Path.ChangeExtension(pem, "key");
        await File.WriteAllTextAsync(pem, certificate.ExportCertificatePem(), stop);
        await File.WriteAllTextAsync(key, certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem(), stop);
        var script = Repository.PathOf("tests", "Browsing", "provider.mjs");
        return await NpmPackage.ServeAsync("oidc-provider", "9.13.3", script, [$"{port}", pem, key, redirect.AbsoluteUri], stop);
    }
}
