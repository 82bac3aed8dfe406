using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: an operator sees a rollout and its readers, and steers it. Method: requests and a story in a real browser, with a cluster of
/// this class alone, because a hold is a problem of the whole cluster.
/// </summary>
public sealed class RolloutPageTests(Browser browser, SharedCluster own) : IClassFixture<SharedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_change_is_written_to_next_seen_with_its_failing_reader_aborted_and_resumed()
    {
        await StageAsync("prices");
        await using var site = await EnterAsync(mayWrite: true);
        var page = await browser.EnterAsync(site, "/keyspaces/prices/key/tea", allowed: 409);
        await page.SeeAsync("Changes go ring by ring");
        await SaveAsync();
        await Task.WhenAll(page.SeeAsync("Readers of 'prices' get this in one ring after another"), page.SeeAsync("An earlier value"));
        await WaitForBakeAsync(site, "prices", ring: 1);
        await ReportAsync("prices", "<i>shop-1</i>", "<u>too cheap</u>");

        await page.ClickAsync("Rollouts");
        await page.SeeAsync("The changes of a staged keyspace");
        await page.SeeAsync("Ring 1 of 2 has the change");
        await page.ClickAsync("prices");
        await Task.WhenAll(page.SeeAsync("<u>too cheap</u>"), page.SeeAsync("0 of 1 healthy"), page.SeeAsync("<b>free</b>"));
        await OrderAsync("Abort", "Take the change back");
        await page.SeeAsync("Aborted by operator");
        await OrderAsync("Resume and send it out again", "Send these keys");
        await page.MissAsync("Aborted by");
        await page.ClickAsync("All readers");
        await Task.WhenAll(page.SeeAsync("Healthy\n0 of 1"), page.SeeAsync("<i>shop-1</i>"));
        await page.EndAsync();

        async Task SaveAsync()
        {
            await page.TypeAsync("Value as Text", "<b>free</b>");
            await page.ClickAsync("Save");
        }

        async Task OrderAsync(string button, string action)
        {
            await page.ClickAsync(button);
            await page.TypeAsync("Type prices to confirm", "prices");
            await page.ClickAsync(action);
            await page.MissAsync("to confirm");
        }
    }

    [Fact(Explicit = true)]
    public async Task A_hold_by_the_gate_shows_the_rejected_key_first_and_the_readers_that_failed()
    {
        await StageAsync("gated");
        await ReportAsync("gated", "till@1", "");
        await using var client = own.Cluster.Connect("hub");
        await client.Keyspace("gated.next").PutAsync("tea", "free", cancellation: Stop);
        await using var site = await EnterAsync(mayWrite: true);
        await WaitForBakeAsync(site, "gated", ring: 1);
        await client.Keyspace("gated.next").PutAsync("coffee", "unrelated", cancellation: Stop);
        await ReportAsync("gated", "till@1", "<u>no price</u>");

        var page = await browser.EnterAsync(site, "/rollouts");
        await page.SeeAsync("Readers of till failed");
        await page.ClickAsync("gated");
        await page.SeeAsync("and 1 more pending");
        Assert.Matches(
            "(?s)three euros → free.*1 of 1.*eu.*<u>no price</u>", (await page.RunAsync("document.querySelector('.hold').innerText")).GetString());
        await page.EndAsync();
    }

    [Fact]
    public async Task A_version_that_was_taken_back_is_marked_in_the_history_and_no_undo_returns_to_it()
    {
        await StageAsync("marks");
        await using var client = own.Cluster.Connect("hub");
        await client.Keyspace("marks.next").PutAsync("sale", "on", cancellation: Stop);
        await using var site = await EnterAsync(mayWrite: true);
        await WaitForBakeAsync(site, "marks", ring: 1);
        Assert.Equal(0, (await own.Cluster.QsAsync("hub", "rollout", "discard", "marks")).ExitCode);
        await client.Keyspace("marks.next").PutAsync("sale", "on", cancellation: Stop);

        var page = await browser.EnterAsync(site, "/keyspaces/marks/key/sale");
        await Task.WhenAll(page.SeeAsync("Taken back"), page.SeeAsync("Not served yet"), page.SeeAsync("Put this back anyway"));
        await page.EndAsync();

        page = await browser.EnterAsync(site, "/keyspaces/marks/flag/sale");
        await page.SeeAsync("Taken back");
        await page.ClickAsync("sale is on");
        await page.ClickAsync("Save");
        await page.SeeAsync("The version before this one is not known to have been served");
        Assert.True((await page.RunAsync("control('Undo') === undefined")).GetBoolean());
        await page.EndAsync();
        Assert.Equal(0, (await own.Cluster.QsAsync("hub", "rollout", "discard", "marks")).ExitCode);
    }

    [Fact]
    public async Task A_change_waits_for_the_button_that_approves_it_and_a_kill_switch_passes_a_freeze_with_a_receipt()
    {
        await StageAsync("steered");
        await QsAsync("flag on steered sale --now", "rollout set steered --approve 1 --ring-bake 1=0s --ring-bake 2=1h --timed");
        await QsAsync("flag on steered other --now", "put steered.next tea free");
        await using var site = await EnterAsync(mayWrite: true);
        var page = await browser.EnterAsync(site, "/rollouts");
        await page.ClickAsync("steered");
        await page.ClickAsync("Approve");
        await page.TypeAsync("Type steered to confirm", "steered");
        await page.ClickAsync("Approve the change");
        await WaitForBakeAsync(site, "steered", ring: 2);
        await QsAsync("rollout set steered --freeze");
        await page.SeeAsync("This keyspace is frozen");

        await ReportAsync("steered", "<i>shop-2</i>", "Failing health checks: price.");
        await page.GoAsync("/keyspaces/steered/flag/sale");
        await page.ClickAsync("Off everywhere now: sale");
        await page.ClickAsync("Switch it off");
        await page.SeeAsync("<i>shop-2</i> in region eu has not confirmed the change");
        await page.MissAsync("could not be asked");

        // The instance has the kill switch, but not the change that follows it.
        await ReportAsync("steered", "<i>shop-2</i>", "Failing health checks: price.", () => QsAsync("flag off steered other --now"));
        await page.SeeAsync("1 of 1 instances of 'steered' have the change.");
        await page.EndAsync();
        await QsAsync("rollout discard steered");

        async Task QsAsync(params string[] lines)
        {
            foreach (var line in lines)
            {
                var run = await own.Cluster.QsAsync("hub", line.Split(' '));
                Assert.True(run.ExitCode == 0, run.Errors);
            }
        }
    }

    [Fact]
    public async Task Orders_need_the_right_to_write_a_confirmation_and_the_step_that_was_seen_and_the_difference_is_bounded()
    {
        await StageAsync("routes");
        await using var client = own.Cluster.Connect("hub");
        var puts = Enumerable.Range(0, 101).Select(i => Mutation.Put($"k{i:000}", new byte[i == 0 ? 40_000 : 1]));
        await client.Keyspace("routes.next").CommitAsync([], [.. puts], cancellation: Stop);
        await using var site = await EnterAsync(mayWrite: true);
        await using var viewer = await EnterAsync(mayWrite: false);
        var step = (await WaitForBakeAsync(site, "routes", ring: 1)).GetProperty("step").GetString();

        var found = await viewer.GetAsync("/api/rollouts/routes/difference");
        var (differences, large) = (found.GetProperty("differences"), found.GetProperty("differences")[0].GetProperty("after"));
        Assert.Equal((100, true), (differences.GetArrayLength(), found.GetProperty("hasMore").GetBoolean()));
        Assert.Equal((40_000, JsonValueKind.Null), (large.GetProperty("length").GetInt32(), large.GetProperty("value").ValueKind));
        (string, string?)[] names = [("routes.ring2", "routes"), ("routes.stable", "routes"), ("routes.ring3", null), ("other", null)];
        foreach (var (keyspace, staged) in names)
        {
            Assert.Equal(staged, (await viewer.GetAsync($"/api/rollouts/{keyspace}/staging")).GetProperty("staged").GetString());
        }

        Assert.Equal(HttpStatusCode.Forbidden, await OrderAsync(viewer, "abort"));
        Assert.Equal(HttpStatusCode.BadRequest, await OrderAsync(site, "abort", confirm: "route"));
        Assert.Equal(HttpStatusCode.NotFound, await OrderAsync(site, "off"));
        using var row = await site.SendAsync(
            HttpMethod.Put, "/v1/quicksilver.rollouts/routes/order", """{"kind":"Discard"}""", Site.Change, ("If-None-Match", "*"));
        Assert.Equal(HttpStatusCode.Forbidden, row.StatusCode);

        // An approval does not skip a bake, and a resume needs the list of keys.
        Assert.Equal(HttpStatusCode.Conflict, await OrderAsync(site, "approve"));
        Assert.Equal(HttpStatusCode.BadRequest, await OrderAsync(site, "resume"));

        // The second one is late, and must not skip the bake of ring 2.
        Assert.Equal(HttpStatusCode.NoContent, await OrderAsync(site, "skip"));
        Assert.Equal(HttpStatusCode.Conflict, await OrderAsync(site, "skip"));
        step = (await WaitForBakeAsync(site, "routes", ring: 2)).GetProperty("step").GetString();
        Assert.Equal(HttpStatusCode.NoContent, await OrderAsync(site, "skip"));
        Assert.Equal(HttpStatusCode.Conflict, await OrderAsync(site, "abort"));
        Assert.Equal("idle", (await viewer.GetAsync("/api/rollouts/routes")).GetProperty("phase").GetString());

        var logged = site.Log.Where(line => line.StartsWith("""{"by":"operator","what":"rollout """, StringComparison.Ordinal))
            .Select(line => JsonElement.Parse(line))
            .Select(line => $"{line.GetProperty("what")} {line.GetProperty("outcome")}");
        Assert.Equal(
            [
                "rollout approve NotCommitted", "rollout skip Committed", "rollout skip NotCommitted", "rollout skip Committed",
                "rollout abort NotCommitted",
            ],
            logged);

        async Task<HttpStatusCode> OrderAsync(Site by, string what, string confirm = "routes")
        {
            using var answer = await by.SendAsync(
                HttpMethod.Post, $"/api/orders/routes/{what}", JsonSerializer.Serialize(new { confirm, step }), Site.Change);
            return answer.StatusCode;
        }
    }

    private Task<Site> EnterAsync(bool mayWrite) => Site.EnterAsync([own.Cluster.Gateway("hub")], mayWrite, new StagedView(["eu", "us"]));

    private async Task StageAsync(string keyspace)
    {
        await using var client = own.Cluster.Connect("hub");
        await client.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await client.Keyspace(keyspace).PutAsync("tea", "three euros", cancellation: Stop);
        var run = await own.Cluster.QsAsync("hub", "rollout", "set", keyspace, "--ring", "eu", "--ring", "us", "--quiet", "0");
        Assert.True(run.ExitCode == 0, run.Errors);
    }

    private static Task<JsonElement> WaitForBakeAsync(Site site, string keyspace, int ring) => site.GetAsync(
        $"/api/rollouts/{keyspace}",
        seen => (seen.GetProperty("phase").GetString(), seen.GetProperty("ring").GetInt32()) == ("baking", ring),
        $"the bake of ring {ring}");

    /// <summary>As an instance in region eu, healthy if the problem is empty. One that was never healthy aborts nothing.</summary>
    private async Task ReportAsync(string keyspace, string name, string problem, Func<Task>? beforeReport = null)
    {
        await own.Cluster.LevelAsync("eu", Stop);
        var address = $"http://127.0.0.1:{own.Cluster.HttpPort("eu")}/v1/{keyspace}";
        using var http = new HttpClient();
        using var events = new StreamReader(await http.GetStreamAsync(new Uri($"{address}?watch"), Stop));
        var line = await events.ReadLineAsync(Stop);
        line = line is "" ? await events.ReadLineAsync(Stop) : line;
        var cursor = JsonElement.Parse(line!).GetProperty("cursor").GetString();
        await (beforeReport?.Invoke() ?? Task.CompletedTask);
        using var answer = await http.PostAsJsonAsync(
            new Uri($"{address}:report"), new { id = "1", name, cursor, healthy = problem == "", problem }, Stop);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Stop));
    }
}
