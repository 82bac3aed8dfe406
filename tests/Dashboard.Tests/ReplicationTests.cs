using System.Net;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: replication is steered from the dashboard, and each attempt is logged. Method: requests that change nothing in the shared cluster, and a browser with a
/// cluster of its own.
/// </summary>
public sealed class ReplicationTests(Browser browser, SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Changes_reach_the_node_and_are_logged_with_their_outcome()
    {
        await using var site = await Site.EnterAsync([shared.Cluster.Gateway("hub")], mayWrite: true);
        await site.GetAsync("/api/regions/eu", seen => seen.GetProperty("nodes")[0].GetProperty("replication").GetProperty("candidates").GetArrayLength() == 1, "eu");
        foreach (var (what, body, status, words) in new (string, string, HttpStatusCode, string)[]
        {
            ("pause", """{"region":"eu"}""", HttpStatusCode.BadRequest, "Type the name again"),
            ("pause", """{"region":"eu","confirm":"eu","for":"soon"}""", HttpStatusCode.BadRequest, "duration"),
            ("pause", """{"region":"eu","confirm":"eu","for":"5h"}""", HttpStatusCode.Conflict, "1s to 4h"),
            ("pin", """{"region":"eu","node":"eu","confirm":"eu","source":"127.0.0.1:1"}""", HttpStatusCode.Conflict, "not one of its candidates"),
            ("unpin", """{"region":"eu","node":"us"}""", HttpStatusCode.NotFound, "no such node"),
            ("resume", """{"region":"eu"}""", HttpStatusCode.NoContent, ""),
        })
        {
            using var answer = await site.SendAsync(HttpMethod.Post, $"/api/replication/{what}", body, Site.Change);
            Assert.Contains(words, await answer.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
            Assert.Equal(status, answer.StatusCode);
        }

        Assert.Equal(
            [Line("pause", "NotCommitted"), Line("pin", "NotCommitted"), Line("resume", "Committed")],
            site.Log.Where(line => line.Contains("\"what\":\"replication", StringComparison.Ordinal)));

        static string Line(string what, string outcome) =>
            $$"""{"by":"operator","what":"replication {{what}}","keyspace":null,"keys":["eu"],"condition":null,"outcome":"{{outcome}}","revision":null,"operation":null}""";
    }

    [Fact(Explicit = true)]
    public async Task An_operator_pauses_a_region_and_pins_a_node_in_the_browser()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await using var site = await Site.EnterAsync([cluster.Gateway("hub")], mayWrite: true);
        await site.GetAsync("/api/regions/eu", seen => seen.GetProperty("nodes").GetArrayLength() == 1, "eu");
        var page = await browser.EnterAsync(site);
        async Task ConfirmAsync(string button)
        {
            await page.ClickAsync(button);
            await page.TypeAsync("Type eu to confirm", "eu");
            await page.RunAsync("document.querySelector('dialog form').requestSubmit()");
            await page.MissAsync("to confirm");
        }

        await page.GoAsync("#/regions/eu");
        await ConfirmAsync("Pause");
        await Task.WhenAll(page.SeeAsync("Replication to node eu is paused"), page.SeeAsync("paused by operator (dashboard) until"));
        await page.GoAsync("#/regions/eu/eu");
        await page.SeeAsync("Candidates");
        await ConfirmAsync("Pin upstream");
        await page.SeeAsync($"to {cluster.Gateway("hub")} by operator (dashboard)");
        await page.ClickAsync("Resume");
        await page.ClickAsync("Unpin");
        await Eventually.TrueAsync(() => cluster["eu"].Status is { State: "pulling", Steering: { Pause: null, Pin: null } }, "a node that is not steered", Stop);
        await page.EndAsync();
    }
}
