using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tour;

/// <summary>A product owner switches a staged flag off in all regions, in the dashboard of <see cref="PersonChapter"/>.</summary>
internal sealed class OwnerChapter(Company company, Uri provider)
{
    private static readonly string[] s_nodes = ["10.0.0.1:30000", "10.1.0.2:30000", "10.2.0.1:30000"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async Task RunAsync()
    {
        var manual = company.Manual;
        await company.Operator.RunAsync(
            "qs keyspace create features", "qs flag on features shop/sale", "qs rollout set features --ring eu --ring us --bake 1h",
            "qs access trust product --issuer entra --claim roles=Product", manual.Command("docs/dashboard.md", "grant product"));
        var watches = s_nodes.Select(node => company.Operator.Start($"qs watch features --json --progress -g {manual.Localize(node)}"))
            .ToList();
        await Task.WhenAll(watches.Select((watch, i) => company.KeepAsync($"watch-{i}", watch, "cursor")));

        await using var browser = await Chromium.LaunchAsync();
        var page = await BrowserPage.OpenAsync(browser, PersonChapter.DashboardOf(manual), Stop, allowed: [401]);
        page.OtherSite = provider;
        await page.FollowAsync("Sign in with entra");
        await page.TypeAsync("User", "eve:Product");
        await page.FollowAsync("Continue");
        await page.ClickAsync("Off everywhere now: shop/sale");
        Assert.DoesNotContain(watches, watch => watch.Output.Contains("shop/sale", StringComparison.Ordinal));

        var began = TimeProvider.System.GetTimestamp();
        await page.ClickAsync("Switch it off");
        await Task.WhenAll(watches.Select(watch => watch.WaitForOutputAsync("shop/sale", Stop)));
        var took = TimeProvider.System.GetElapsedTime(began);

        TestContext.Current.TestOutputHelper!.WriteLine($"The flag was off in all regions after {took.TotalSeconds:0.00} s.");
        Assert.InRange(took.TotalSeconds, 0, 2);
        await page.SeeAsync("Switched off in all rings.");
        await page.EndAsync();
        await company.KillAsync([.. s_nodes.Select((_, i) => $"watch-{i}")]);
        foreach (var node in s_nodes)
        {
            await company.Operator.SeeAsync($"qs flag eval features shop/sale -g {manual.Localize(node)}", "^off");
        }
    }
}
