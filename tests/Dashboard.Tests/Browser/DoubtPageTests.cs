using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: <c>qs</c>, its JSON, the status and the page all show the doubts of a rollout, and a person decides on them. Method: a real
/// browser, and a program that reports by the manual's protocol, with a cluster of this class alone.
/// </summary>
public sealed class DoubtPageTests(Browser browser, SharedCluster own) : IClassFixture<SharedCluster>
{
    private const string Export = "GET /<b>export</b>";

    private volatile bool _isRefusing;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_strict_plan_waits_for_a_person_and_the_result_keeps_the_doubt()
    {
        await QsAsync("keyspace create shop");
        await QsAsync("rollout set shop --ring eu --bake 0 --quiet 0 --strict --approve 1");
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(0.5));
        var reporting = ReportAsync("shop", pace, () => new() { [Export] = _isRefusing ? [2, 0, 2] : [0, 0, 0], ["GET /"] = [20, 0, 0, 10] });

        // The counts of a node are used only when it has run for half a minute, so each change waits for an approval meanwhile.
        await QsAsync("put shop.next banner hello");
        await ReachAsync("shop", state => state is { Operations: not null, AwaitsApproval: true });
        var change = JsonNode.Parse((await QsAsync("rollout status shop --json")).Output)!["change"];
        await QsAsync($"rollout next shop --change {change}");
        var clean = await QsAsync("rollout wait shop --json");
        Assert.Equal("passed", (string?)JsonNode.Parse(clean.Output)!["result"]);
        Assert.DoesNotContain("doubt", clean.Errors, StringComparison.Ordinal);

        await QsAsync("put shop.next export on");
        await ReachAsync("shop", state => state.Phase == RolloutPhase.Baking);
        _isRefusing = true;
        await ReachAsync("shop", state => state.AwaitsDecision);
        Assert.Matches("fails nearly always(?s:.*)run 'qs rollout accept shop --change ", (await QsAsync("rollout status shop")).Output);
        Assert.Contains("A change of keyspace 'shop' waits for a decision", (await QsAsync("status")).Errors, StringComparison.Ordinal);

        await using var site = await Site.EnterAsync([own.Cluster.Gateway("hub")], mayWrite: true, new StagedView(["eu", "us"]));
        var page = await browser.EnterAsync(site, "/rollouts");
        await page.ClickAsync("shop");
        await page.SeeAsync($"no request to {Export} succeeded in ring 1");
        await page.CheckLayoutsAsync("rollout-decision");
        await page.ClickAsync("Accept the doubts");
        await page.TypeAsync("Type shop to confirm", "shop");
        await page.ClickAsync("Let the change pass");
        await page.SeeAsync("the latest change passed with doubts");
        Assert.True((await page.RunAsync("document.querySelector('.result .ok') === null")).GetBoolean());
        await page.EndAsync();

        var (text, json) = (await QsAsync("rollout wait shop"), JsonNode.Parse((await QsAsync("rollout wait shop --json")).Output)!);
        Assert.Equal("All rings of shop match shop.next.\n", text.Output);
        Assert.Contains($"passed with doubts.\n  In application shop, no request to {Export}", text.Errors, StringComparison.Ordinal);
        var doubt = json["doubts"]![0]!;
        Assert.Equal("passedWithDoubts", (string?)json["result"]);
        Assert.Equal(("failing", Export), ((string?)doubt["kind"], (string?)doubt["operation"]));
        var home = json["operations"]![1]!["withChange"]!;
        Assert.Equal((long)home["requests"]!, 2 * (long)home["redirects"]!);
        pace.Dispose();
        await reporting;
    }

    [Fact(Explicit = true)]
    public async Task A_collapse_is_accepted_for_the_listed_change_and_the_plan_stays_strict()
    {
        await QsAsync("keyspace create limits");
        await QsAsync("rollout set limits --ring eu --bake 0 --quiet 0 --approve 1");
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(0.5));
        var reporting = ReportAsync("limits", pace, () => new() { ["GET /"] = [20, 0, _isRefusing ? 20 : 0] });
        await QsAsync("put limits.next rate 1000");
        await ReachAsync("limits", state => state is { Operations: not null, AwaitsApproval: true });
        await QsAsync($"rollout next limits --change {JsonNode.Parse((await QsAsync("rollout status limits --json")).Output)!["change"]}");
        await QsAsync("rollout set limits --approve 0");
        await QsAsync("put limits.next rate 0");
        await ReachAsync("limits", state => state.Phase == RolloutPhase.Baking);
        _isRefusing = true;
        await ReachAsync("limits", state => state.Phase == RolloutPhase.Held);
        _isRefusing = false;

        await using var site = await Site.EnterAsync([own.Cluster.Gateway("hub")], mayWrite: true);
        var page = await browser.EnterAsync(site, "/rollouts/limits");
        await page.ClickAsync("Accept the effects");
        await page.SeeAsync("1 pending key");
        await page.CheckLayoutsAsync("accept-collapse");
        await page.TypeAsync("Type limits to confirm", "limits");
        await page.ClickAsync("Accept it, and send these keys");
        await ReachAsync("limits", state => state is { Phase: RolloutPhase.Baking, AcceptedDigest: not null, Plan.IsStrict: true });
        await page.EndAsync();
        pace.Dispose();
        await reporting;
        await QsAsync("rollout discard limits");
    }

    private async Task<(string Output, string Errors)> QsAsync(string line)
    {
        var run = await own.Cluster.QsAsync("hub", line.Split(' '));
        Assert.True(run.ExitCode == 0, $"qs {line}: {run.Errors}");
        return (run.Output, run.Errors);
    }

    private async Task ReachAsync(string keyspace, Func<RolloutState, bool> isReached)
    {
        await using var client = own.Cluster.Connect("hub");
        await new RolloutClient(client).FollowAsync(keyspace, Stop).FirstAsync(isReached, Stop).AsTask()
            .WaitAsync(3 * Eventually.Deadline, Stop);
    }

    private async Task ReportAsync(string keyspace, PeriodicTimer pace, Func<Dictionary<string, int[]>> count)
    {
        await own.Cluster.LevelAsync("eu", Stop);
        var address = $"http://127.0.0.1:{own.Cluster.HttpPort("eu")}/v1/{keyspace}";
        using var http = new HttpClient();
        while (await pace.WaitForNextTickAsync(Stop))
        {
            using var events = new StreamReader(await http.GetStreamAsync(new Uri($"{address}?watch"), Stop));
            var line = await events.ReadLineAsync(Stop);
            line = line is "" ? await events.ReadLineAsync(Stop) : line;
            var cursor = (string?)JsonNode.Parse(line!)!["cursor"];
            var report = new { id = "eu", name = "shop@eu", cursor, healthy = true, operations = count() };
            (await http.PostAsJsonAsync(new Uri($"{address}:report"), report, Stop)).EnsureSuccessStatusCode().Dispose();
        }
    }
}
