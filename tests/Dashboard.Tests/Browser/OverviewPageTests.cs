using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the overview shows each fault at its place, for any shape of cluster. Method: a browser watches a real hub and its regions
/// fail, and then staged clusters of up to 330 regions.
/// </summary>
public sealed class OverviewPageTests(Browser browser, SharedCluster shared)
{
    private const string Marked = """
        [...document.querySelectorAll('.topology :is(.tile, .member):not(.ok)')].map(one => one.querySelector('a, b').innerText).join()
        """;

    /// <summary>For each shape, the number of regions, and the upstream of each. A negative upstream is the hub.</summary>
    private static readonly Dictionary<string, (int Regions, Func<int, int> UpstreamOf)> s_shapes = new()
    {
        ["flat"] = (330, _ => -1),
        ["ten-relays"] = (330, i => i < 10 ? -1 : i % 10),
        ["sixty-relays"] = (330, i => i < 60 ? -1 : i % 60),
        ["twenty"] = (20, _ => -1),
        ["chain"] = (6, i => i - 1),
        ["loop"] = (4, i => (i + 1) % 3),
    };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static TheoryData<string> Shapes => [.. s_shapes.Keys];

    [Fact]
    public async Task A_hold_a_lost_member_and_a_lost_region_show_at_their_places()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop, hubs: 3);
        var leader = await cluster.LeaderAsync(Stop);
        await QsAsync("keyspace create shop");
        await QsAsync("rollout set shop --ring eu --ring us --quiet 0 --bake 1h --timed");
        await using var site = await Site.StartAsync([cluster.Gateway(leader)], mayWrite: true, change: options => options.ClusterName = "prod");
        var page = await browser.EnterAsync(site, allowed: 503);
        await page.SeeAsync("Both regions are in sync.");
        await page.CheckLayoutsAsync("overview-healthy");

        await QsAsync("put shop.next banner broken");
        await QsAsync("rollout abort shop");
        await page.SeeAsync("The rollout of keyspace shop is held.");
        await SeeMarkedAsync(page, "");
        Assert.DoesNotContain("qs rollout", await page.TextAsync(), StringComparison.Ordinal);
        await page.CheckLayoutsAsync("overview-hold");
        await page.ClickAsync("The rollout of keyspace shop is held");
        await page.SeeAsync("banner");
        await QsAsync("rollout discard shop");
        await page.ClickAsync("Overview");

        await cluster.StopAsync("eu");
        await page.SeeAsync("No contact with region eu");
        await SeeMarkedAsync(page, "eu");
        await page.WaitAsync("document.querySelector('.edge.cut + .tile a')?.innerText === 'eu'", "a broken line to eu");
        await page.CheckLayoutsAsync("overview-lost-region");
        await page.ClickAsync("No contact with region eu");
        await page.SeeAsync("It may still serve reads.");
        await page.CheckLayoutsAsync("region-lost");
        await cluster.StartAsync("eu", Stop);
        await page.ClickAsync("Overview");

        var lost = cluster.Hubs.Last(member => member != leader);
        await cluster.StopAsync(lost);
        await SeeMarkedAsync(page, $"Hub,{lost}");
        await page.CheckLayoutsAsync("overview-lost-member");
        await page.ClickAsync($"Hub member {lost} is unreachable");
        await page.SeeAsync("The hub needs 2 of 3 members.");
        await page.SeeAsync("Repair");
        await page.CheckLayoutsAsync("hub-lost-member");
        await page.EndAsync();

        async Task QsAsync(string line)
        {
            var run = await cluster.QsAsync(leader, line.Split(' '));
            Assert.True(run.ExitCode == 0, run.Errors);
        }
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    public async Task The_picture_has_each_region_once_names_a_silent_one_and_fits_a_screen(string shape)
    {
        var (count, upstreamOf) = s_shapes[shape];
        var view = new StagedView(Enumerable.Range(0, count).Select(NameOf));
        var regions = view.Overview.Regions.Select((region, i) => region with { Upstream = RegionName.Parse(NameOf(upstreamOf(i))) }).ToList();
        Silence(1);
        await using var site = await Site.StartAsync([shared.Cluster.Gateway("hub")], view: view);
        var page = await browser.EnterAsync(site);

        await SeeMarkedAsync(page, NameOf(count - 1));
        await CheckPictureAsync();
        await page.CheckLayoutsAsync($"overview-{shape}");

        Silence(count);
        await page.SeeAsync($"{count} of {count} regions need attention.");
        await CheckPictureAsync();
        await page.EndAsync();

        static string NameOf(int region) => region < 0 ? "hub" : $"region-{region}";

        void Silence(int last)
        {
            var silent = regions.TakeLast(last).Select(region => OverviewSummary.Silence(region with { Age = TimeSpan.FromMinutes(3) }));
            view.Overview = OverviewSummary.Assemble(default, view.Overview.Hub, default, [.. regions.SkipLast(last), .. silent]);
        }

        async Task CheckPictureAsync()
        {
            var drawn = await page.RunAsync("[...document.querySelectorAll('.branches :is(a, i)')].map(one => one.title || one.innerText)");
            Assert.Equal(regions.Select(region => region.Region.Value).Order(), drawn.EnumerateArray().Select(one => one.GetString()).Order());
            Assert.InRange((await page.RunAsync("document.querySelector('.topology').offsetHeight")).GetInt32(), 100, 1000);
        }
    }

    private static Task SeeMarkedAsync(BrowserPage page, string places) =>
        page.WaitAsync($"document.querySelector('.topology') && {Marked} === '{places}'", $"marks at '{places}' only");
}
