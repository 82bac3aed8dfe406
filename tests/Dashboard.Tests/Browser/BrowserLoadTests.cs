using System.Text.Json;
using PuppeteerSharp;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the page bears the largest deployment, for as long as it is open. Method: 330 regions with 30 nodes each, in memory, of which something changes each second.
/// </summary>
public sealed class BrowserLoadTests(Browser browser)
{
    private const int Regions = 330;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task The_page_of_330_regions_and_10000_nodes_comes_within_two_seconds_and_its_memory_stays()
    {
        var view = new StagedView(Enumerable.Range(0, Regions).Select(i => $"region-{i}"), nodes: 30);
        await using var site = await Site.EnterAsync(["127.0.0.1:1"], view: view);
        var page = await browser.EnterAsync(site);
        await page.SeeAsync("All 330 regions are in sync.");
        await page.ClickAsync("Nodes of region-0");
        await page.SeeAsync("region-0-29");

        // The second time the server and the browser have done what they do once.
        await page.ReloadAsync();
        await page.WaitAsync("document.querySelectorAll('.regions tbody tr').length >= 20", "regions");
        var first = (await page.RunAsync("performance.now()")).GetDouble();
        Assert.True(first < 2000, $"The first page took {first} ms.");

        // Time of the processor: by the clock, an update takes as long as others let it wait.
        var tools = await page.InspectAsync();
        await tools.SendAsync("Performance.enable", new { timeDomain = "threadTicks" });
        var busy = await MeasureAsync(tools);
        var updates = 0;
        var heaps = new List<double>();
        for (var round = 0; round < Soak.Rounds(10); round++)
        {
            for (var change = 0; change < 60; change++)
            {
                view.Overview = view.Overview with { Regions = [.. view.Overview.Regions.Select(region => region with { Revision = new(region.Revision.Value + 1), ReadsPerSecond = region.ReadsPerSecond + 1 })] };
                var reads = view.Overview.Regions[0].ReadsPerSecond.ToString("N0", System.Globalization.CultureInfo.InvariantCulture);
                await page.SeeAsync(reads);
                updates++;
            }

            await tools.SendAsync("HeapProfiler.collectGarbage");
            heaps.Add((await tools.SendAsync<JsonElement>("Runtime.getHeapUsage")).GetProperty("usedSize").GetDouble() / (1 << 20));
            TestContext.Current.SendDiagnosticMessage($"first page {first:0} ms, heap {heaps[^1]:0.0} MiB");
        }

        var update = (await MeasureAsync(tools) - busy) / updates;
        TestContext.Current.SendDiagnosticMessage($"{update.TotalMilliseconds:0} ms of a processor for each of {updates} updates");
        Assert.True(heaps[^1] < heaps[0] + 2, $"The heap grew: {string.Join(", ", heaps.Select(heap => $"{heap:0.0}"))} MiB.");
        Assert.True(update < TimeSpan.FromMilliseconds(100), $"An update took {update.TotalMilliseconds:0} ms of a processor.");
        await page.EndAsync();
    }

    /// <summary>What the page has used of a processor so far.</summary>
    private static async Task<TimeSpan> MeasureAsync(ICDPSession tools) => TimeSpan.FromSeconds(
        (await tools.SendAsync<JsonElement>("Performance.getMetrics")).GetProperty("metrics").EnumerateArray()
            .Single(metric => metric.GetProperty("name").GetString() == "TaskDuration").GetProperty("value").GetDouble());
}
