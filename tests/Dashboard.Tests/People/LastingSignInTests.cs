using System.Net;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: a sign-in counts at every dashboard until it is ended, and its end loses no draft. Method: the code flow over HTTP and in a
/// browser, at dashboards that share nothing but their options, with a clock that jumps.
/// </summary>
public sealed class LastingSignInTests(IssuerCluster cluster, Browser browser) : IClassFixture<IssuerCluster>
{
    private const string Renew = "POST /signin/renew";

    private static readonly (int, string) s_renewed = (200, """{"isValid":true,"redirect":null}""" + "\n");

    private readonly AheadClock _clock = new();
    private readonly LogLines _log = new();
    private readonly Visitor _visitor = new(cluster.Issuer);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed class AheadClock : TimeProvider
    {
        public int Minutes { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddMinutes(Minutes);
    }

    private Task<DashboardServer> StartAsync(string node = "hub", string? certificate = null, string? secret = "s", IPAddress? at = null) =>
        DashboardServer.StartAsync(
            new()
            {
                Gateways = { cluster.Live.Gateway(node) }, Certificate = certificate ?? cluster.Certificate, MayWrite = true,
                SignIn = new("idp", TestIssuer.Audience) { ClientSecret = secret }, Deadline = Eventually.Deadline,
            },
            new(at ?? IPAddress.Loopback, 0),
            builder => builder.Logging.ClearProviders().AddProvider(_log).Services.AddSingleton<TimeProvider>(_clock), Stop);

    /// <summary>The user, their group, its principal and its keyspace have the same name.</summary>
    private async Task<Account> HireAsync(string name)
    {
        await AddGroupAsync(name);
        var account = new Account(cluster.Issuer, name);
        cluster.Issuer.Fault = account.Answer;
        return account;
    }

    private async Task AddGroupAsync(string name)
    {
        await cluster.RunAsync($"keyspace create {name}");
        await cluster.RunAsync($"access trust {name} --issuer idp --claim groups={name}");
        await cluster.QsAsync($"access grant {name} --read {name} --write {name}");
    }

    /// <summary>With a new key.</summary>
    private string IssueCertificate(string name, params string[] hosts)
    {
        var authority = CertificateAuthority.Open(cluster.PathOf("ca"), TimeProvider.System);
        authority.IssueApplication(name, hosts, CertificateAuthority.DefaultLife).Dispose();
        return cluster.PathOf($"ca/{name}.pem");
    }

    [Theory]
    [InlineData("confidential", "s")]
    [InlineData("public", null)]
    public async Task Sign_in_counts_at_other_dashboards_and_after_a_restart(string name, string? secret)
    {
        var account = await HireAsync(name);
        await using var other = await StartAsync("eu", IssueCertificate(name), secret);
        await using (var first = await StartAsync(secret: secret))
        {
            Assert.Equal((302, "../"), await _visitor.SignInAsync(other, first));
        }

        await using var restarted = await StartAsync(secret: secret);
        Assert.Equal((name, name), (await _visitor.WhoAsync(other), await _visitor.WhoAsync(restarted)));

        _clock.Minutes = 61;
        Assert.Equal("401", await _visitor.WhoAsync(other));
        var tabs = Enumerable.Range(0, 4).Select(_ => _visitor.Copy()).ToList();
        Assert.All(await Task.WhenAll(tabs.Select(tab => tab.SendAsync(restarted, Renew))), answer => Assert.Equal(s_renewed, answer));
        Assert.Equal(s_renewed, await tabs[^1].SendAsync(other, Renew));
        Assert.Equal(name, await tabs[^1].WhoAsync(restarted));
        var token = Assert.Single(account.RefreshTokens).Key;
        Assert.DoesNotContain(_log.Lines, line => line.Contains(token, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Cookie_that_was_changed_or_signed_by_a_revoked_certificate_is_refused()
    {
        await HireAsync("sealed");
        var certificate = IssueCertificate("retired");
        await using var site = await StartAsync();
        await using (var retired = await StartAsync(certificate: certificate))
        {
            await _visitor.SignInAsync(retired);
        }

        var second = new Visitor(cluster.Issuer);
        await second.SignInAsync(site);
        static Cookie CookieOf(Visitor visitor) => visitor.Cookies.GetAllCookies()["quicksilver-8090-person"]!;
        var (own, others) = (CookieOf(_visitor).Value.Split('.'), CookieOf(second).Value.Split('.'));
        foreach (var text in new[] { "x", "..", "a.b.c", $"{own[0]}.{others[1]}.{others[2]}", $"{own[0]}.{own[1]}." })
        {
            CookieOf(second).Value = text;
            Assert.Equal("401", await second.WhoAsync(site));
        }

        Assert.Equal("sealed", await _visitor.WhoAsync(site));
        await cluster.QsAsync($"certificates revoke {certificate}");
        Assert.Equal("401", await _visitor.WhoAsync(site));
    }

    [Fact]
    public async Task Groups_are_read_from_UserInfo_if_it_is_about_the_same_user()
    {
        var account = await HireAsync("thin");
        await using var site = await StartAsync();
        account.UserInfo = null;
        Assert.Equal((302, "../"), await _visitor.SignInAsync(site));

        (account.Claims, account.UserInfo) = ("'name':'Thin'", "'sub':'thin','groups':['thin']");
        Assert.Equal((302, "../"), await _visitor.SignInAsync(site));

        // A failure of the issuer ends nothing, and loses no refresh token.
        (var working, account.UserInfo) = (account.UserInfo, null);
        Assert.Equal(503, (await _visitor.SendAsync(site, Renew)).Status);
        (account.UserInfo, account.IsIssuerDown) = (working, true);
        Assert.Equal(503, (await _visitor.SendAsync(site, Renew)).Status);
        account.IsIssuerDown = false;
        Assert.Equal(s_renewed, await _visitor.SendAsync(site, Renew));
        Assert.Equal("thin", await _visitor.WhoAsync(site));

        account.UserInfo = "'sub':'another','groups':['thin']";
        Assert.Contains("not about this user", (await _visitor.SignInAsync(site)).Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Later_rule_adds_its_rights_and_a_chosen_principal_narrows_them()
    {
        (await HireAsync("early")).Claims = "'groups':['early','late']";
        await using var site = await StartAsync();
        await _visitor.SignInAsync(site);
        await AddGroupAsync("late");
        async Task<(int, int)> ReadAsync() =>
            ((await _visitor.SendAsync(site, "GET /v1/early")).Status, (await _visitor.SendAsync(site, "GET /v1/late")).Status);
        Assert.Equal((200, 200), await ReadAsync());

        await _visitor.SendAsync(site, """POST /signin/as {"principal":"late"}""");
        Assert.Equal(s_renewed, await _visitor.SendAsync(site, Renew));
        Assert.Equal(((404, 200), "late early"), (await ReadAsync(), await _visitor.WhoAsync(site)));
        await _visitor.SendAsync(site, """POST /signin/as {"principal":"*"}""");
        await cluster.QsAsync("access distrust late --issuer idp");
        Assert.Equal((200, 404), await ReadAsync());
    }

    [Fact]
    public async Task Large_tokens_fit_the_headers_that_proxies_take()
    {
        var account = await HireAsync("large");
        var groups = Enumerable.Range(0, 600).Select(_ => $"'{RandomNumberGenerator.GetHexString(36)}'");
        account.Claims = $"'groups':[{string.Join(',', groups)},'large']";
        await using var site = await StartAsync();
        foreach (var (refreshBytes, headerBytes) in new[] { (900, 4_000), (3_000, 8_000), (9_000, 8_000) })
        {
            account.RefreshBytes = refreshBytes;
            Assert.Equal((302, "../"), await _visitor.SignInAsync(site));
            Assert.Equal(s_renewed, await _visitor.SendAsync(site, Renew));
            Assert.Equal("large", await _visitor.WhoAsync(site));
            Assert.InRange(_visitor.HeaderBytes, 0, headerBytes);
        }
    }

    [Fact]
    public async Task Sign_out_ends_a_copied_cookie_at_every_dashboard()
    {
        var account = await HireAsync("leaver");
        await using var site = await StartAsync();
        await _visitor.SignInAsync(site);
        var copy = _visitor.Copy();
        Assert.Equal(204, (await _visitor.SendAsync(site, "POST /signin/out")).Status);
        Assert.Equal("401", await copy.WhoAsync(site));
        Assert.Empty(account.RefreshTokens);
        await using var other = await StartAsync("eu");
        await EndsAsync(copy, other);
        Assert.DoesNotContain("signout", await cluster.RunAsync("access list"), StringComparison.Ordinal);

        // Neither a clock that is behind nor the old cookie ends the next sign-in.
        _clock.Minutes = -1;
        await _visitor.SignInAsync(other);
        _clock.Minutes = 0;
        await copy.SendAsync(site, "POST /signin/out");
        Assert.Equal("leaver", await _visitor.WhoAsync(site));
    }

    private static Task EndsAsync(Visitor visitor, DashboardServer at) =>
        Eventually.TrueAsync(async () => await visitor.WhoAsync(at) == "401", "the end of the sign-in", Stop);

    [Fact]
    public async Task Removal_at_the_issuer_ends_a_copied_cookie_at_the_next_renewal()
    {
        var account = await HireAsync("removed");
        await using var site = await StartAsync();
        await using var other = await StartAsync("eu");
        foreach (var remove in new Action[] { () => account.IsRemoved = true, () => account.Claims = "'groups':[]" })
        {
            account.IsRemoved = false;
            await _visitor.SignInAsync(site);
            var copy = _visitor.Copy();
            remove();
            Assert.Equal("removed", await copy.WhoAsync(other));
            Assert.Contains("prompt=none", (await _visitor.SendAsync(site, Renew)).Body, StringComparison.Ordinal);
            await EndsAsync(copy, other);
        }
    }

    [Fact(Explicit = true)]
    public async Task Person_signs_in_looks_and_signs_out_during_an_outage()
    {
        await HireAsync("oncall");
        await cluster.QsAsync("access grant oncall --operate");
        await cluster.Live.StopAsync("hub");
        await using var site = await StartAsync("eu");
        Visitor copy;
        try
        {
            Assert.Equal((302, "../"), await _visitor.SignInAsync(site));
            Assert.Equal(200, (await _visitor.SendAsync(site, "GET /v1/oncall")).Status);
            await cluster.Live.StopAsync("eu");
            Assert.Equal(s_renewed, await _visitor.SendAsync(site, Renew));
            Assert.Equal(200, (await _visitor.SendAsync(site, "GET /api/overview")).Status);
            copy = _visitor.Copy();
            Assert.Contains("hub", (await _visitor.SendAsync(site, "POST /signin/out")).Body, StringComparison.Ordinal);
            Assert.Equal("401", await copy.WhoAsync(site));
        }
        finally
        {
            await cluster.Live.StartAsync("hub", Stop);
            await (cluster.Live.IsRunning("eu") ? Task.CompletedTask : cluster.Live.StartAsync("eu", Stop));
        }

        await using var other = await StartAsync();
        await EndsAsync(copy, other);
    }

    [Fact]
    public async Task Dashboard_on_all_addresses_names_a_host_of_its_certificate()
    {
        await using var site = await StartAsync(certificate: IssueCertificate("named", "localhost", "board.example"), at: IPAddress.Any);
        Assert.Equal("board.example", site.Address.Host);
    }

    [Fact]
    public async Task Drafts_outlast_the_end_of_a_sign_in_and_both_kinds_of_renewal()
    {
        const string LookAgain = "document.dispatchEvent(new Event('visibilitychange'))";
        var account = await HireAsync("drafts");
        await cluster.RunAsync("flag percent drafts sale 10");
        await cluster.RunAsync("put drafts title old");
        await using var site = await StartAsync();
        var page = await browser.VisitAsync(new Uri(site.Address, "#/keyspaces/drafts/flag/sale"));
        (page.OtherSite, account.RefreshBytes) = (new(cluster.Issuer.Url), 0);
        await page.FollowAsync("Sign in with idp");
        await page.TypeAsync("Included users", "grace");
        await page.WaitAsync("control('Save') !== undefined", "the preview");
        await (await page.InspectAsync()).SendAsync("Network.clearBrowserCookies");
        await page.RunAsync(LookAgain);
        await page.FollowAsync("Sign in with idp");
        await SaveAsync("sale", "grace");

        // Without a refresh token, the browser visits the issuer.
        await page.GoAsync("/keyspaces/drafts/key/title");
        await page.TypeAsync("Value as Text", "new");
        await page.WaitAsync("control('Save') !== undefined", "the draft");
        var (tools, loaded) = (await page.InspectAsync(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        await tools.SendAsync("Page.enable");
        tools.MessageReceived += (sender, message) => _ = message.MessageID == "Page.loadEventFired" && loaded.TrySetResult();
        await page.RunAsync($"setInterval(() => {LookAgain}, 100)");
        (account.RefreshBytes, _clock.Minutes) = (32, 61);
        await loaded.Task.WaitAsync(Eventually.Deadline, Stop);
        await page.WaitAsync("textIn('Value as Text') === 'new'", "the draft again");

        // With one, the page renews ahead of time, and repeats a save that came too late.
        var token = Assert.Single(account.RefreshTokens).Key;
        _clock.Minutes += 6;
        await page.RunAsync(LookAgain);
        await Eventually.TrueAsync(() => !account.RefreshTokens.ContainsKey(token), "the renewal", Stop);
        await page.RunAsync("navigator.locks.request('quicksilver-sign-in', () => 0)");
        _clock.Minutes += 61;
        await SaveAsync("title", "new");
        Assert.Equal(["", "", "none"], account.Prompts);
        await page.EndAsync();

        async Task SaveAsync(string key, string text)
        {
            await page.ClickAsync("Save");
            await Eventually.TrueAsync(
                async () => (await cluster.RunAsync($"get drafts {key}")).Contains(text, StringComparison.Ordinal), "the change", Stop);
        }
    }
}
