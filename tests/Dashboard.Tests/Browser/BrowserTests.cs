using System.Net;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: operators and editors of keys see what they need, and nothing that they may not. Method: stories in a real browser, with the keys of a cluster in this
/// process and regions as the test says they are. Each ends by asking for violations of the page's policy, answers that nobody expected, and accessibility.
/// </summary>
public sealed class BrowserTests(Browser browser, SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    [Fact]
    public async Task A_region_that_falls_behind_is_seen_first_and_the_page_stays_when_the_cluster_is_gone()
    {
        await using var hub = new TcpProxy(new Uri($"tcp://{Cluster.Gateway("hub")}").Port);
        var view = new StagedView(["eu", "us"], gateways: region => [Cluster.Gateway(region)]);
        await using var site = await Site.EnterAsync([hub.Address], mayWrite: true, view);
        await PutAsync(site, "board-story", "checkout", "on");
        await Cluster.LevelAsync("eu", Stop);
        await Cluster.LevelAsync("us", Stop);
        var page = await browser.EnterAsync(site);
        await page.SeeAsync("Both regions are in sync.");

        view.Delay("us", TimeSpan.FromSeconds(41), new(HealthLevel.Attention, "Region us is 41 s behind.", "qs lag", RegionName.Parse("us"), null, null));
        await page.SeeAsync("1 of 2 regions needs attention.");
        await page.ClickAsync("Details: Region us is 41 s behind.");
        await page.SeeAsync($"qs lag --gateway {hub.Address}");
        Assert.Equal("us", (await page.RunAsync("document.querySelector('.regions tbody a').innerText")).GetString());

        hub.Target = Ports.Free();
        hub.Cut();
        view.Problem = "The hub does not answer.";
        await page.SeeAsync("The cluster does not answer. What you see is");
        await page.SeeAsync("Last known state");
        await page.SeeAsync("41 s behind");
        await page.GoAsync("/keyspaces/board-story/keys");
        await page.ClickAsync("checkout");
        await page.WaitAsync("document.querySelector('.switch')?.innerText.trim() === 'on'", "the value from a region");
        await page.EndAsync();
    }

    [Fact]
    public async Task Whoever_saves_second_sees_both_values_and_can_put_an_old_one_back()
    {
        await using var site = await EnterAsync(mayWrite: true);
        await PutAsync(site, "board-edit", "theme", "dark");
        var first = await browser.EnterAsync(site, "/keyspaces/board-edit/key/theme");
        var second = await browser.EnterAsync(site, "/keyspaces/board-edit/key/theme", width: 390, isDark: true);
        await first.TypeAsync("Value as Text", "light");
        await second.TypeAsync("Value as Text", "blue");
        await second.ClickAsync("Save");
        await second.SeeAsync("Saved as revision");

        await first.SeeAsync("Somebody else changed this key meanwhile");
        var text = await first.TextAsync();
        Assert.Contains("blue", text, StringComparison.Ordinal);
        Assert.Contains("light", text, StringComparison.Ordinal);
        await first.ClickAsync("Put mine over it …");
        await first.ClickAsync("Save");
        await first.SeeAsync("Saved as revision");
        Assert.Equal("light", (await site.GetAsync("/v1/board-edit?key=theme")).GetProperty("entries")[0].GetProperty("value").GetString());
        await second.WaitAsync("textIn('Value as Text') === 'light'", "the value of the other one");
        await first.EndAsync();
        await second.EndAsync();
    }

    [Fact]
    public async Task Names_and_values_of_others_are_only_ever_text()
    {
        const string Name = "<script>alert(1)</script>";
        await using var site = await EnterAsync(mayWrite: true);
        await PutAsync(site, "board-text", Uri.EscapeDataString(Name), "<img src=x onerror=alert(2)>");
        await PutAsync(site, "board-text", "%E2%80%AEexe", "turned");
        var page = await browser.EnterAsync(site, "/keyspaces/board-text/keys?sep=none");
        await page.SeeAsync("U+202E");
        await page.TypeAsync("Find keys", "ALERT");
        await page.MissAsync("U+202E");
        await page.SeeAsync("<img src=x onerror=alert(2)>");
        await page.SeeAsync("by operator");
        await page.ClickAsync(Name);
        await page.WaitAsync("textIn('Value as Text') === '<img src=x onerror=alert(2)>'", "the value as text");
        await page.GoAsync("/keyspaces/board-text/watch");
        await page.SeeAsync("Waiting for a change");
        await PutAsync(site, "board-text", Uri.EscapeDataString($"{Name}2"), "<b>bold</b>");
        await page.SeeAsync("<b>bold</b>");
        Assert.Equal(0, (await page.RunAsync("document.querySelectorAll('main script, main img, main b').length")).GetInt32());
        await page.EndAsync();
    }

    /// <summary>What the page has of the old cluster, session and cursor, is what a first answer gives it here.</summary>
    [Fact]
    public async Task An_open_page_goes_on_after_the_cluster_was_created_again()
    {
        await using var site = await EnterAsync(mayWrite: true);
        await PutAsync(site, "board-again", "old", "kept");
        var page = await browser.EnterAsync(site, "/keyspaces", allowed: 400);
        var position = new LogPosition(new(9), new(9, 9), new(9));
        await page.RunAsync($$"""
            {
                const ask = fetch;
                let known = 0;
                window.fetch = async (path, options) => {
                    if (path.includes('?watch') && known++ === 0) {
                        return new Response('data: {"cursor":"{{new WatchCursor(new(9, 9), new(1), position)}}"}\n\n', { headers: { 'Quicksilver-Session': '{{new SessionToken(new(9, 9), position)}}' } });
                    }

                    const answer = await ask(path, options);
                    window.isWatching ||= path.includes('?watch') && answer.ok;
                    return answer;
                };
            }
            """);
        await page.GoAsync("/keyspaces/board-again/watch");
        await page.SeeAsync("The cluster was restored or created again.");
        await Eventually.TrueAsync(async () => (await page.RunAsync("window.isWatching === true")).GetBoolean(), "a new watch", Stop);
        await PutAsync(site, "board-again", "new", "seen");
        await page.SeeAsync("seen");
        await page.GoAsync("/keyspaces/board-again/key/old");
        await page.WaitAsync("textIn('Value as Text') === 'kept'", "the value");
        await page.EndAsync();
    }

    [Fact]
    public async Task Whoever_looks_for_a_change_finds_who_made_it_and_what_the_key_was()
    {
        await using var site = await EnterAsync(mayWrite: true);
        await PutAsync(site, "board-audit", "a/1", """{"old":[12345678901234567890]}""");
        await PutAsync(site, "board-audit", "a/2", "new");
        var page = await browser.EnterAsync(site, "/keyspaces?prefix=board-aud");
        await page.ClickAsync("board-audit");
        await page.ClickAsync("Audit of board-audit");
        await page.SeeAsync("old[0]: 12345678901234567890");
        Assert.Equal(["operator set a/2", "operator set a/1"], (await page.RunAsync(
            "[...document.querySelectorAll('.audit tbody tr')].map(row => [...row.cells].slice(1, 3).map(cell => cell.innerText.trim().split('\\n')[0]).join(' '))")).EnumerateArray().Select(row => row.GetString()));
        await page.TypeAsync("By", "somebody");
        await page.ClickAsync("Search");
        await page.SeeAsync("No change matches.");
        await page.GoAsync("/audit?keyspace=board-audit&principal=operator");
        await page.ClickAsync("a/1");
        await page.SeeAsync("    12345678901234567890\n");
        await page.SeeAsync("by operator");
        await page.EndAsync();
    }

    [Fact]
    public async Task Without_sign_in_there_is_no_data_and_who_only_reads_is_refused_to_write()
    {
        await using var site = await EnterAsync(mayWrite: false);
        var stranger = await browser.VisitAsync(site);
        await stranger.SeeAsync("qs dashboard");
        foreach (var path in new[] { "api/overview", "api/me", "api/regions/hub", "v1" })
        {
            Assert.Equal(401, (await stranger.RunAsync($"fetch('{path}').then(answer => answer.status)")).GetInt32());
        }

        await stranger.EndAsync();

        var reader = await browser.EnterAsync(site, "/keyspaces", allowed: 403);
        await reader.SeeAsync("read only");
        await reader.WaitAsync("document.querySelector('main table') !== null", "keyspaces");
        Assert.DoesNotContain("Delete", await reader.TextAsync(), StringComparison.Ordinal);
        Assert.Equal(403, (await reader.RunAsync(
            "fetch('v1/board-none', { method: 'PUT', headers: { 'X-Quicksilver-Dashboard': '1' } }).then(answer => answer.status)")).GetInt32());
        await reader.EndAsync();
    }

    [Fact]
    public async Task Faults_that_no_user_sees_are_noticed()
    {
        await using var site = await EnterAsync(mayWrite: false);
        var page = await browser.VisitAsync(site);
        await page.RunAsync("""
            console.log('logged');
            setTimeout(() => { throw new Error('thrown'); });
            document.body.append(Object.assign(document.createElement('style'), { textContent: 'p { color: red }' }));
            fetch('absent.js').then(answer => answer.status)
            """);
        string[] faults = ["logged", "thrown", "violation of style-src", "404 for"];
        await Eventually.TrueAsync(() => faults.All(page.Faults.Contains), "each fault", Stop, found: () => page.Faults);
        await page.CloseAsync();
    }

    private Task<Site> EnterAsync(bool mayWrite) => Site.EnterAsync([Cluster.Gateway("hub")], mayWrite, new StagedView(["eu", "us"]));

    /// <summary>Sets a key whose keyspace may be new.</summary>
    private static async Task PutAsync(Site site, string keyspace, string key, string value)
    {
        using (await site.SendAsync(HttpMethod.Put, $"/v1/{keyspace}", null, Site.Change))
        {
            // There already, or made.
        }

        using var put = await site.SendAsync(HttpMethod.Put, $"/v1/{keyspace}/{key}", value, Site.Change, ("If-None-Match", "*"));
        Assert.Equal(HttpStatusCode.OK, put.StatusCode);
    }
}
