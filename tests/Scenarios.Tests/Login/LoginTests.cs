using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a sign-in of qs lasts, stays with its cluster, and fails in clear words. Method: oidc-provider from npm.</summary>
public sealed class LoginTests(LoginCompany company) : IClassFixture<LoginCompany>, IAsyncLifetime
{
    private readonly LoginTerminal _qs = new(company);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => new(company.StartAsync());

    public ValueTask DisposeAsync() => default;

    private int RenewalsOf(string user) => Regex.Count(company.Provider.Output, $"granted refresh_token {user}:");

    [Fact]
    public async Task A_person_signs_in_works_and_signs_out()
    {
        Assert.Matches("(?s)as ada \\(editors\\).*confirm the code", await _qs.LoginAsync("ada:Editor", options: ""));
        Assert.False(PrivateFiles.IsExposed(_qs.Path));
        Assert.Contains($"sign-in to the cluster 'prod' at {company.Node()}", await _qs.RunAsync("put shop a 1"));
        Assert.Equal("1", (await _qs.RunAsync($"get shop a --gateway {company.Node("hub")}")).Trim());
        Assert.Contains("principal that was asked for", await _qs.RunAsync("access whoami --as other", 1));
        var certificate = $"--gateway {company.Cluster.Live.Gateway("hub")} --certificate {company.Cluster.Certificate}";
        Assert.DoesNotContain("sign-in", await _qs.RunAsync($"put shop a 2 {certificate}"));
        Assert.Matches("(?s)editors/ada.*cert:admin", await company.Cluster.RunAsync("audit shop --prefix a"));
        Assert.False(company.Cluster.Log.Has(_qs.Saved.Tokens.Token));

        await _qs.ExpireAsync();
        var copy = await File.ReadAllTextAsync(_qs.Path, Stop);
        Assert.Equal("signed out\n", await _qs.RunAsync("logout"));
        Assert.Equal("not signed in\n", await _qs.RunAsync("logout"));
        await File.WriteAllTextAsync(_qs.Path, copy, Stop);
        Assert.Contains("The sign-in has ended", await _qs.RunAsync("get shop a", 1));

        // The address and the authority are remembered. A stray request does not end the wait.
        await _qs.RunAsync("login --browser", person: async (address, _) =>
        {
            var callback = System.Web.HttpUtility.ParseQueryString(address.Query)["redirect_uri"];
            Assert.Contains("awaited sign-in", await OpenIdProvider.SignInAsync(new($"{callback}?state=old"), company.Pem, "", Stop));
            Assert.Contains("close this page", await OpenIdProvider.SignInAsync(address, company.Pem, "ada:Editor", Stop));
        });
    }

    [Fact]
    public async Task Commands_at_the_same_time_use_a_rotating_refresh_token_once()
    {
        await _qs.LoginAsync("bob:Editor");
        for (var round = 1; round <= 2; round++)
        {
            var before = _qs.Saved.Tokens.RefreshToken;
            await _qs.ExpireAsync();
            await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => _qs.RunAsync("access whoami")));
            Assert.NotEqual(before, _qs.Saved.Tokens.RefreshToken);
            await Eventually.TrueAsync(() => RenewalsOf("bob") == round, "one renewal for all", Stop);
        }
    }

    [Fact(Explicit = true)]
    public async Task A_watch_outlasts_its_tokens()
    {
        await _qs.LoginAsync("eve:Editor", "--browser --client-id qs-short-token");
        await using var watch = ChildProcess.Start(
            "Quicksilver.Cli", "qs", ["watch", "shop"], new Dictionary<string, string> { ["QUICKSILVER_LOGIN"] = _qs.Path });
        await Eventually.TrueAsync(() => RenewalsOf("eve") >= 4, "renewals", Stop, found: () => watch.Errors);
        await _qs.RunAsync("put shop later 1");
        await watch.WaitForOutputAsync("later", Stop);
    }

    [Fact]
    public async Task A_failed_sign_in_says_why_and_keeps_the_last_one()
    {
        await _qs.LoginAsync("ada:Editor");
        var before = _qs.Saved.Tokens;
        (string Words, Task<string> Said)[] cases =
        [
            ("was denied", _qs.LoginAsync("deny", "--device", 1)),
            ("was denied", _qs.LoginAsync("deny", "--browser", 1)),
            ("has expired", _qs.RunAsync("login --client-id qs-short-code", 1)),
            ("was interrupted", _qs.RunAsync("login --device", 1, (_, interrupt) => interrupt.CancelAsync())),
            ("was interrupted", _qs.RunAsync("login --browser", 1, (_, interrupt) => interrupt.CancelAsync())),
            ("no trust rule.*only in UserInfo.*teams", _qs.LoginAsync("sam:Support", code: 1)),
            ("invalid_client.*must know 'typo'", _qs.RunAsync("login --client-id typo", 1)),
            ("It has company, idp", _qs.RunAsync("login --issuer typo", 2)),
            ("no issuer at which people sign in", _qs.RunAsync("login --issuer idp", 1)),
            ("Cannot use the issuer", _qs.RunAsync($"login --ca {company.Cluster.Authorities}", 6)),
            ("Set --authorities", _qs.RunAsync($"login https://{company.Node("hub")}", 6)),
            ("HTTP port of a secured node", _qs.LoginAsync("", code: 6, node: company.Cluster.Live.Gateway("hub"))),
            ("HOST:PORT", _qs.RunAsync("login 127.0.0.1", 2)),
        ];
        await Assert.AllAsync(cases, async one => Assert.Matches(one.Words, await one.Said));
        Assert.Equal(before, _qs.Saved.Tokens);
    }

    [Fact]
    public async Task While_the_issuer_is_down_a_token_works_until_it_expires()
    {
        await _qs.LoginAsync("ada:Editor");
        await _qs.EditAsync(saved => saved with
        {
            Issuer = saved.Issuer with { Url = $"https://127.0.0.1:{Ports.Free()}" }, Tokens = saved.Tokens with { RenewAt = default },
        });
        await _qs.RunAsync("access whoami");
        await _qs.ExpireAsync();
        Assert.Contains("Cannot use the issuer", await _qs.RunAsync("access whoami", 6));
        Assert.Contains("has not revoked", await _qs.RunAsync("logout"));
        Assert.False(File.Exists(_qs.Path));
    }

    [Fact]
    public async Task A_corrupted_or_unwritable_file_is_named_and_costs_no_refresh_token()
    {
        await _qs.LoginAsync("ada:Editor");
        await _qs.ExpireAsync();
        var obstacle = Directory.CreateDirectory(_qs.Path + ".partial");
        Assert.Contains("Cannot write the sign-in", await _qs.RunAsync("access whoami", 1));
        Assert.Contains("Cannot write the sign-in", await _qs.RunAsync("login", 1));
        obstacle.Delete();
        await _qs.RunAsync("access whoami");

        var good = await File.ReadAllTextAsync(_qs.Path, Stop);
        foreach (var bad in new[] { "", "null", "{}", good[..^40], good.Replace("-----END", ""), good.Replace(company.Node(), "") })
        {
            await File.WriteAllTextAsync(_qs.Path, bad, Stop);
            Assert.Contains($"'{_qs.Path}' is corrupted", await _qs.RunAsync("access whoami", 1));
        }

        Assert.DoesNotContain("sign-in", await _qs.RunAsync($"certificates show --directory {company.Cluster.PathOf("ca")}"));
        await _qs.LoginAsync("ada:Editor");
    }

    [Fact]
    public async Task Another_cluster_with_the_same_authority_gets_no_token_even_at_the_same_address()
    {
        // It even has the same certificate, and would log a token that it rejects.
        var (log, certificate) = (new LogLines(), company.Cluster.Live.SettingsOf("hub").Certificate);
        await using var other = LiveCluster.Create(1, false, node => node with { Certificate = certificate, AllowsPlain = true }, log);
        await other.StartAsync("hub", Stop);
        await using var address = new TcpProxy(company.Cluster.Live.HttpPort("hub"));
        await _qs.LoginAsync("ada:Editor", node: address.Address);
        await _qs.RunAsync("access whoami");

        Assert.DoesNotContain("sign-in", await _qs.RunAsync($"keyspace create own --gateway {other.Gateway("hub")}"));
        var port = $"--gateway 127.0.0.1:{other.HttpPort("hub")}";
        await _qs.RunAsync($"access whoami {port}", 2);
        await _qs.RunAsync($"put shop b 1 {port} --gateway {address.Address}");
        address.Target = other.HttpPort("hub");
        Assert.Contains("not of the cluster that you signed in to", await _qs.RunAsync("access whoami", 6));
        await _qs.RunAsync("get shop b --timeout 0.5", 6);
        Assert.False(log.Has("token"));

        var token = company.Cluster.Save(_qs.Saved.Tokens.Token);
        await _qs.RunAsync($"access whoami {port} --token-file {token} --authorities {company.Cluster.Authorities}", 1);
        Assert.True(log.Has("token"));
    }

    [Fact]
    public async Task A_proxy_that_hides_the_route_of_the_sign_in_is_named_as_the_cause()
    {
        await using var proxy = new TestIssuer();
        proxy.Fault = context =>
        {
            context.Response.StatusCode = 404;
            return context.Response.WriteAsync("");
        };
        await proxy.StartAsync();
        Assert.Contains("does not serve /login", await _qs.RunAsync($"login {proxy.Url} --authorities {proxy.AuthorityFile} --browser", 6));
    }

    [Fact]
    public async Task A_stored_sign_in_without_the_UUID_of_its_cluster_works_only_at_its_addresses()
    {
        await _qs.LoginAsync("ada:Editor");
        var uuid = _qs.Saved.Cluster.Uuid;
        await File.WriteAllTextAsync(_qs.Path, (await File.ReadAllTextAsync(_qs.Path, Stop)).Replace($"\"{uuid}\"", "null"), Stop);
        Assert.Null(_qs.Saved.Cluster.Uuid);

        await _qs.RunAsync("access whoami");
        await _qs.RunAsync($"access whoami --gateway localhost:{company.Cluster.Live.HttpPort("hub")}", 2);
    }
}
