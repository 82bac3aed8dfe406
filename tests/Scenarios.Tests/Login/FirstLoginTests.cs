using Microsoft.AspNetCore.Http;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a person with only the address of a node and its authority gets in. Method: qs as a process with an empty home directory, and an
/// issuer that approves at once.
/// </summary>
public sealed class FirstLoginTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private string Node => $"127.0.0.1:{cluster.Live.HttpPort("eu")}";

    [Fact]
    public async Task Without_a_token_the_HTTP_port_asks_for_a_sign_in()
    {
        var run = await QsRun.StartAsync("get", "shop", "a", "--gateway", Node);
        Assert.Contains("qs login", run.Errors);
        Assert.DoesNotContain("not a Quicksilver gateway", run.Errors);
        Assert.Equal(6, run.ExitCode);
    }

    [Fact]
    public async Task The_next_process_uses_the_sign_in()
    {
        var url = cluster.Issuer.Url;
        cluster.Issuer.Fault = context => context.Request.Path == "/keys" ? null : context.Response.WriteAsJsonAsync(new
        {
            issuer = url, jwks_uri = $"{url}/keys", token_endpoint = $"{url}/token", device_authorization_endpoint = $"{url}/device",
            device_code = "code", user_code = "ABCD", verification_uri = url, interval = 1, id_token = cluster.Issuer.Sign("ada"),
        });
        await cluster.QsAsync("access trust product --issuer idp --claim sub=ada");
        Assert.Contains("gave no refresh token", await QsAsync("login", Node, "--authorities", cluster.Authorities));
        Assert.True(File.Exists(cluster.PathOf("home/quicksilver/login.json")));
        Assert.StartsWith("product", await QsAsync("access", "whoami"));
    }

    private async Task<string> QsAsync(params string[] args)
    {
        var home = new Dictionary<string, string> { ["QUICKSILVER_LOGIN"] = "", ["XDG_CONFIG_HOME"] = cluster.PathOf("home") };
        await using var qs = ChildProcess.Start("Quicksilver.Cli", "qs", [.. args, "--timeout", "60"], home);
        Assert.True(await qs.WaitAsync(TestContext.Current.CancellationToken) == 0, qs.Errors);
        return qs.Output + qs.Errors;
    }
}
