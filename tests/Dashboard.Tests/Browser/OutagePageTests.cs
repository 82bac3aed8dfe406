using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: a kill switch says what it has done while nodes are down. Method: a real browser, and a secured hub of three whose nodes stop.
/// </summary>
public sealed class OutagePageTests(Browser browser)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_kill_switch_counts_the_nodes_that_are_down_and_switches_nothing_off_without_a_leader()
    {
        await using var cluster = new IssuerCluster { Members = 3 };
        await cluster.InitializeAsync();
        var live = cluster.Live;
        foreach (var line in (string[])["keyspace create flags", "flag on flags sale", "flag on flags other", "rollout set flags --ring eu"])
        {
            await cluster.QsAsync(line);
        }

        var leader = await live.LeaderAsync(Stop);
        var followers = live.Hubs.Except([leader]).ToList();
        await using var site = await Site.StartAsync(
            [live.Gateway(leader)], mayWrite: true, change: options => options.Certificate = cluster.Certificate, deadline: TimeSpan.FromSeconds(6));
        var page = await browser.EnterAsync(site, "/keyspaces/flags/flag/sale", allowed: [409, 503]);
        await Task.WhenAll(live.StopAsync("eu"), live.StopAsync(followers[0]));
        await page.ClickAsync("Off everywhere now: sale");
        await page.ClickAsync("Switch it off");
        await page.SeeAsync("2 nodes could not be asked.");
        await page.CheckLayoutsAsync("receipt-outage");

        await page.GoAsync("/keyspaces/flags/flag/other");
        await page.ClickAsync("Off everywhere now: other");
        await live.StopAsync(followers[1]);
        await Eventually.TrueAsync(() => live.Leader is null, "a hub without a leader", Stop);
        var killing = QsRun.StartAsync(
            "flag", "off", "flags", "other", "--now", "--timeout", "6", "--gateway", live.Gateway(leader), "--certificate", cluster.Certificate);
        await page.ClickAsync("Switch it off");
        await page.SeeAsync("Nothing was switched off.");
        Assert.Contains("no leader", (await page.RunAsync("document.querySelector('dialog [role=alert]').innerText")).GetString());
        Assert.DoesNotMatch("linearizable|not known whether", await page.TextAsync());
        await page.CheckLayoutsAsync("kill-without-leader");

        // The answer to an attempt is lost.
        await page.RunAsync("void (window.fetch = () => Promise.reject(new TypeError()))");
        await page.ClickAsync("Switch it off");
        await page.SeeAsync("It is not known whether the flag was switched off.");
        await page.EndAsync();

        var run = await killing;
        Assert.Equal(ExitCodes.Unavailable, run.ExitCode);
        Assert.StartsWith("qs: Nothing was switched off.", run.Errors);
    }
}
