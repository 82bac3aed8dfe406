using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;

namespace Quicksilver.Testing;

/// <summary>The npm package oidc-provider at <c>https://localhost:PORT</c>. Its clients and users are in <c>provider.mjs</c>.</summary>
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
        return await NpmPackage.ServeAsync("oidc-provider", "9.17.0", script, [$"{port}", pem, key, redirect.AbsoluteUri], stop);
    }

    /// <summary>Does what a person does at the address that <c>qs login</c> prints, in either flow. Returns the last page.</summary>
    /// <param name="user">As <c>NAME:ROLE,...</c>, or <c>deny</c>.</param>
    public static async Task<string> SignInAsync(Uri address, string pem, string user, CancellationToken stop)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(pem);
        using var http = new HttpClient(
            new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, SslOptions = { CertificateChainPolicy = policy } });
        Dictionary<string, string> form = [];
        for (var pages = 0; pages < 20; pages++)
        {
            using var answer = await (form.Count == 0
                ? http.GetAsync(address, stop)
                : http.PostAsync(address, new FormUrlEncodedContent(form), stop));
            var page = await answer.Content.ReadAsStringAsync(stop);
            form = Regex.Matches(page, "type=\"hidden\" name=\"(.*?)\" value=\"(.*?)\"")
                .ToDictionary(input => input.Groups[1].Value, input => input.Groups[2].Value);
            var next = answer.Headers.Location?.OriginalString ?? Regex.Match(page, "action=\"(.*?)\"").Groups[1].Value;
            if (next == "")
            {
                return page;
            }

            var isQuestion = next.Contains("/interaction/", StringComparison.Ordinal);
            address = new(address, isQuestion ? $"{next}?user={Uri.EscapeDataString(user)}" : next);
        }

        throw new InvalidOperationException($"The sign-in does not end, at {address}.");
    }
}
