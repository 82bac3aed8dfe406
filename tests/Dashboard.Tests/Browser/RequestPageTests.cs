using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the page of a rollout shows the requests by which the gate judges. Method: a real browser, and two programs that report by the
/// manual's protocol.
/// </summary>
public sealed class RequestPageTests(Browser browser, SharedCluster own) : IClassFixture<SharedCluster>
{
    private const string Checkout = "POST /checkout", Markup = "GET /<b>products</b>";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task The_page_shows_the_counts_while_the_gate_bakes_doubts_and_holds()
    {
        await own.Cluster.QsAsync("hub", "keyspace", "create", "shop");
        await own.Cluster.QsAsync("hub", "rollout", "set", "shop", "--ring", "eu", "--ring", "us", "--bake", "60s");
        var failing = 0;
        using var canary = new PeriodicTimer(TimeSpan.FromSeconds(1));
        using var control = new PeriodicTimer(TimeSpan.FromSeconds(1));
        var reporting = Task.WhenAll(ReportAsync("eu", canary, () => Volatile.Read(ref failing)), ReportAsync("us", control, () => 0));
        await using var site = await Site.EnterAsync([own.Cluster.Gateway("hub")], mayWrite: true, change: options => options.ClusterName = "prod");
        var page = await browser.EnterAsync(site, "/rollouts");
        await page.ClickAsync("shop");

        using var put = await site.SendAsync(HttpMethod.Put, "/v1/shop.next/Payment/Url", "https://pay2.example", Site.Change, ("If-None-Match", "*"));
        put.EnsureSuccessStatusCode();
        await Task.WhenAll(page.SeeAsync("as usual"), page.SeeAsync(Checkout), page.SeeAsync(Markup));
        Volatile.Write(ref failing, 3);
        await page.SeeAsync("to recover, which has failed clearly more often than before");
        await page.CheckLayoutsAsync("rollout-doubt");

        Assert.Equal(4, (await own.Cluster.QsAsync("hub", "rollout", "wait", "shop")).ExitCode);
        await Task.WhenAll(page.SeeAsync($"{Checkout} failed in shop"), page.SeeAsync("broken"), page.SeeAsync("by operator"));
        await page.MissAsync("It is not known what");
        await page.CheckLayoutsAsync("rollout-held");

        Volatile.Write(ref failing, 0);
        await own.Cluster.QsAsync("hub", "rollout", "resume", "shop");
        await page.MissAsync("broken");
        await page.SeeAsync("as usual");
        await page.CheckLayoutsAsync("rollout-baking");
        await page.EndAsync();
        canary.Dispose();
        control.Dispose();
        await reporting;
    }

    private async Task ReportAsync(string region, PeriodicTimer pace, Func<int> failing)
    {
        await own.Cluster.LevelAsync(region, Stop);
        var address = $"http://127.0.0.1:{own.Cluster.HttpPort(region)}/v1/shop";
        using var http = new HttpClient();
        while (await pace.WaitForNextTickAsync(Stop))
        {
            using var events = new StreamReader(await http.GetStreamAsync(new Uri($"{address}?watch"), Stop));
            var line = await events.ReadLineAsync(Stop);
            line = line is "" ? await events.ReadLineAsync(Stop) : line;
            var operations = new Dictionary<string, int[]> { [Checkout] = [10, failing(), 0], [Markup] = [200, 0, 4] };
            var report = new { id = region, name = $"shop@{region}", cursor = (string?)JsonNode.Parse(line!)!["cursor"], healthy = true, operations };
            (await http.PostAsJsonAsync(new Uri($"{address}:report"), report, Stop)).EnsureSuccessStatusCode().Dispose();
        }
    }
}
