using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Microsoft.IdentityModel.JsonWebTokens;
using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: both flows, the renewal and the sign-out work at a provider that demands a nonce and a registered port, and renews without an
/// ID token. Method: Glewlwyd from Debian, unpacked because its installation would start a server. Its API stands for its pages.
/// </summary>
public sealed class GlewlwydTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly int _port = Ports.Free();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Url => $"https://localhost:{_port}/api/oidc";

    [Fact(Explicit = true)]
    public async Task A_person_signs_in_by_both_flows_is_renewed_and_signs_out()
    {
        await using var server = await StartAsync();
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(_directory.Sub("server.pem"));
        using var browser = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = policy } });
        var redirect = $"http://127.0.0.1:{Ports.Free()}/callback";
        await RegisterAsync(browser, redirect);

        // HttpClient follows no redirect from HTTPS to HTTP.
        async Task ContinueAsync(Uri address, CancellationTokenSource _)
        {
            using var answer = await browser.GetAsync($"{address.AbsoluteUri}&g_continue", Stop);
            using var end = answer.Headers.Location is { } back ? await browser.GetAsync(back, Stop) : null;
        }

        var add = $"access issuer add company {Url} --audience qs --ca {_directory.Sub("server.pem")} --redirect-uri {redirect}";
        await cluster.RunAsync(add);
        await cluster.QsAsync("access trust team --issuer company --claim azp=qs");
        var qs = new LoginTerminal(cluster);
        await qs.RunAsync($"login 127.0.0.1:{cluster.Live.HttpPort("eu")} --authorities {cluster.Authorities} --browser", person: ContinueAsync);
        var subject = new JsonWebToken(qs.Saved.Tokens.Token).Subject;
        await qs.ExpireAsync();
        Assert.Contains("no token that this cluster accepts", await qs.RunAsync("access whoami", ExitCodes.Error), StringComparison.Ordinal);

        // The audience of its access tokens is their scope.
        await cluster.RunAsync($"{add} --audience openid");
        await cluster.QsAsync($"access trust team --issuer company --claim sub={subject}");
        foreach (var flow in new[] { "--device", "--browser" })
        {
            await qs.RunAsync($"login {flow}", person: ContinueAsync);
            await qs.ExpireAsync();
            Assert.StartsWith("team", await qs.RunAsync("access whoami"), StringComparison.Ordinal);
        }

        // It lets only clients with a secret revoke a token.
        Assert.Matches("(?s)signed out.*has not revoked", await qs.RunAsync("logout"));
        Assert.False(File.Exists(qs.Path));
    }

    private async Task<ChildProcess> StartAsync()
    {
        Needs.Program("sqlite3", "sqlite3");
        Needs.Program("apt-get", "apt");
        const string Unpack = """
            apt-get download -qq -o APT::Sandbox::User=root glewlwyd && dpkg-deb -x glewlwyd_*.deb . &&
            sqlite3 db <usr/share/dbconfig-common/data/glewlwyd/install/sqlite3
            """;
        await using var unpack = ChildProcess.StartFile("sh", ["-c", Unpack], directory: _directory.Path);
        Assert.True(await unpack.WaitAsync(Stop) == 0, unpack.Errors);
        using var certificate = TestIssuer.NewCertificate();
        await File.WriteAllTextAsync(_directory.Sub("server.pem"), certificate.ExportCertificatePem(), Stop);
        await File.WriteAllTextAsync(_directory.Sub("server.key"), certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem(), Stop);
        await File.WriteAllTextAsync(_directory.Sub("conf"), $$"""
            port={{_port}}; bind_address="127.0.0.1"; external_url="https://localhost:{{_port}}"; login_url="login.html"; api_prefix="api";
            log_mode="console"; log_level="INFO"; admin_scope="g_admin"; profile_scope="g_profile"; database={type="sqlite3";path="db";};
            user_module_path="usr/lib/glewlwyd/user"; client_module_path="usr/lib/glewlwyd/client";
            user_auth_scheme_module_path="usr/lib/glewlwyd/scheme"; plugin_module_path="usr/lib/glewlwyd/plugin";
            use_secure_connection=true; secure_connection_key_file="server.key"; secure_connection_pem_file="server.pem";
            """, Stop);
        var server = ChildProcess.StartFile(_directory.Sub("usr/bin/glewlwyd"), ["--config-file=conf"], directory: _directory.Path);
        await server.WaitForOutputAsync("Glewlwyd started", Stop);
        return server;
    }

    /// <summary>Leaves the browser signed in as ada, who has consented.</summary>
    private async Task RegisterAsync(HttpClient browser, string redirect)
    {
        using var key = RSA.Create(2048);
        (string Path, string Body)[] steps =
        [
            ("auth/", """{"username":"admin","password":"password"}"""),
            ("mod/plugin/", $$"""
                {"module":"oidc","name":"oidc","display_name":"oidc","enabled":true,"parameters":{
                "iss":"{{Url}}","jwt-type":"rsa","jwt-key-size":"256","jwks-show":true,"subject-type":"public","allowed-scope":["openid"],
                "key":{{JsonValue.Create(key.ExportPkcs8PrivateKeyPem()).ToJsonString()}},
                "cert":{{JsonValue.Create(key.ExportSubjectPublicKeyInfoPem()).ToJsonString()}},
                "access-token-duration":3600,"refresh-token-duration":86400,"code-duration":600,"device-authorization-interval":1,
                "auth-type-code-enabled":true,"auth-type-refresh-enabled":true,"auth-type-device-enabled":true,"pkce-allowed":true,
                "auth-type-id-token-enabled":true,"introspection-revocation-allowed":true,"introspection-revocation-allow-target-client":true} }
                """),
            ("client/", $$"""
                {"client_id":"qs","enabled":true,"redirect_uri":["{{redirect}}"],"scope":[],
                "authorization_type":["code","refresh_token","device_authorization"]}
                """),
            ("user/", """{"username":"ada","password":"not-confidential","enabled":true,"scope":["openid","g_profile"]}"""),
            ("auth/", """{"username":"ada","password":"not-confidential"}"""),
        ];
        foreach (var (path, body) in steps)
        {
            (await browser.PostAsJsonAsync(new Uri(new(Url), path), JsonNode.Parse(body), Stop)).EnsureSuccessStatusCode().Dispose();
        }

        (await browser.PutAsJsonAsync(new Uri(new(Url), "auth/grant/qs"), new { scope = "openid" }, Stop)).EnsureSuccessStatusCode().Dispose();
    }

    public void Dispose() => _directory.Dispose();
}
