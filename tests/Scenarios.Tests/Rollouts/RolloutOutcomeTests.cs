using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Quicksilver.Cli;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a rollout ends as its writers and its readers need. Method: qs, and reports over HTTP, at a hub in this process, which is the
/// first ring.
/// </summary>
public sealed class RolloutOutcomeTests(RolloutOutcomeTests.Hub hub) : IClassFixture<RolloutOutcomeTests.Hub>
{
    public sealed class Hub : IAsyncLifetime
    {
        public LiveCluster Cluster { get; } = LiveCluster.Create(1, proxied: false, settings => settings);

        public TempDirectory Files { get; } = new();

        public async ValueTask InitializeAsync() => await Cluster.StartAsync("hub", CancellationToken.None);

        public async ValueTask DisposeAsync()
        {
            await Cluster.DisposeAsync();
            Files.Dispose();
        }
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("old", "reverted")]
    [InlineData("right", "corrected")]
    public async Task A_value_that_its_writer_has_taken_back_enters_no_later_ring(string wanted, string name)
    {
        await StageAsync(name);
        var wrong = await ApplyAsync(name, "wrong");
        await ReachAsync(name, state => state.Phase == RolloutPhase.Baking);
        await ApplyAsync(name, wanted);
        await hub.Cluster.QsAsync("hub", "rollout", "next", name, "--skip-bake");
        Assert.NotEqual("wrong\n", (await QsAsync($"get {name}.ring2 mode")).Output);
        await Eventually.TrueAsync(async () => (await QsAsync($"get {name} mode")).Output == $"{wanted}\n", "the first ring", Stop);
        await QsAsync($"rollout wait {name} --revision {wrong}", ExitCodes.ConditionFailed);
    }

    [Fact]
    public async Task A_revert_ends_the_hold_of_the_gate_and_not_that_of_an_operator()
    {
        await StageAsync("git");
        await ReportAsync("git", ["shop@1"], true);
        var bad = await ApplyAsync("git", "bad");
        await ReachAsync("git", state => state.Phase == RolloutPhase.Baking);
        await ReportAsync("git", ["shop@1"], false, false);
        await QsAsync($"rollout wait git --revision {bad}", ExitCodes.ConditionFailed);
        await QsAsync("put git.next other 1");
        await QsAsync("rollout wait git", ExitCodes.ConditionFailed);
        await QsAsync("delete git.next other");

        await QsAsync($"rollout wait git --revision {await ApplyAsync("git", "old")}");
        Assert.Equal("", (await QsAsync("rollout diff git")).Output);
        await QsAsync($"rollout wait git --revision {bad}", ExitCodes.ConditionFailed);

        await ApplyAsync("git", "doubtful");
        await QsAsync("rollout abort git");
        Assert.Contains("while it is held", (await QsAsync("put git.next mode old")).Errors, StringComparison.Ordinal);
        await QsAsync("rollout wait git", ExitCodes.ConditionFailed);
    }

    [Theory]
    [InlineData("minority", "billing@1 billing@2", "in application billing, ")]
    [InlineData("metric", "http-5xx", "in application http-5xx, 1 of 1")]
    public async Task A_small_application_is_not_outvoted(string name, string failing, string reason)
    {
        await StageAsync(name);
        await QsAsync($"rollout set {name} --require http-5xx");
        await ReportAsync(name, [.. Enumerable.Range(0, 40).Select(i => $"web@{i}"), .. failing.Split(' ')], true);
        await ApplyAsync(name, "bad");
        await ReachAsync(name, state => state.Phase == RolloutPhase.Baking);
        await ReportAsync(name, failing.Split(' '), false, false);
        Assert.StartsWith(reason, (await ReachAsync(name, state => state.Phase == RolloutPhase.Held)).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reader_counts_only_in_its_own_ring_and_one_of_a_later_ring_is_named()
    {
        await StageAsync("later");
        await ReportAsync("later", "later.ring2", ["stray@1"], true);
        Assert.DoesNotContain("stray", (await QsAsync("readers later")).Output, StringComparison.Ordinal);
        await ReportAsync("later.ring2", ["billing@1"], true);
        await ApplyAsync("later", "new");
        await Eventually.TrueAsync(
            async () => (await QsAsync("rollout status later")).Output.Contains("only in later rings: billing.", StringComparison.Ordinal),
            "the name of the application", Stop);
    }

    [Fact]
    public async Task A_rollout_ends_when_all_its_keys_are_pushed()
    {
        await StageAsync("pushed");
        var written = await ApplyAsync("pushed", "new");
        await ReachAsync("pushed", state => state.Phase == RolloutPhase.Baking);
        await QsAsync("rollout push pushed mode");
        await QsAsync($"rollout wait pushed --revision {written}");
        await QsAsync("rollout off pushed");
    }

    [Fact]
    public async Task Set_keeps_the_options_that_it_is_not_given()
    {
        await QsAsync("keyspace create options");
        await QsAsync("rollout set options --bake 2h", ExitCodes.Usage);
        await QsAsync("rollout set options --ring hub --bake 2h --tolerate 0 --timed");
        await QsAsync("rollout set options --ring hub --ring -");
        Assert.Matches("2h, .* without readers; 0 %", (await QsAsync("rollout status options")).Output);
        await QsAsync("rollout set options --require errors --ignore batch-* --reporters web,probes");
        var said = (await QsAsync("rollout set options --timed false --ignore -")).Errors;
        Assert.Matches("2h; 0 %.* Required: errors. Principals whose reports count: web, probes.", said);
    }

    [Fact]
    public async Task A_restore_to_just_before_a_push_does_not_push_again()
    {
        await StageAsync("restored");
        var (backup, data) = (hub.Files.Sub("backup"), hub.Files.Sub("data"));
        await QsAsync($"backup {backup}");
        await ApplyAsync("restored", "bad");
        await QsAsync("rollout push restored mode");
        var pushed = (long)JsonNode.Parse((await QsAsync("get restored.stable mode --json")).Output)!["revision"]!;
        await QsAsync($"backup {backup}");

        await hub.Cluster.StopAsync("hub");
        var run = await QsRun.StartAsync("restore", "--accept-loss", backup, data, "--at", $"{pushed - 1}");
        Assert.True(run.ExitCode == 0, run.Errors);
        hub.Cluster.Change("hub", settings => settings with { DataDirectory = data });
        await hub.Cluster.StartAsync("hub", Stop);
        var state = await ReachAsync("restored", state => state.IsSettled);
        Assert.Equal(("old\n", RolloutPhase.Held), ((await QsAsync("get restored mode")).Output, state.Phase));
    }

    private async Task StageAsync(string name)
    {
        await QsAsync($"keyspace create {name}");
        await ApplyAsync(name, "old", copy: "");
        await QsAsync($"rollout set {name} --ring hub --ring - --bake 1h --quiet 0");
    }

    /// <summary>As a pipeline does, with another note each time. Returns the revision.</summary>
    private async Task<long> ApplyAsync(string name, string mode, string copy = ".next")
    {
        var files = Directory.CreateDirectory(hub.Files.Sub(name)).FullName;
        await File.WriteAllTextAsync(Path.Combine(files, "mode"), mode, Stop);
        var run = await QsAsync($"apply {name}{copy} {files} --note {mode}{copy} --json");
        return (long)JsonNode.Parse(run.Output.TrimEnd().Split('\n')[^1])!["revision"]!;
    }

    private Task ReportAsync(string name, string[] instances, params bool[] health) => ReportAsync(name, name, instances, health);

    private async Task ReportAsync(string name, string watched, string[] instances, params bool[] health)
    {
        await using var client = hub.Cluster.Connect("hub");
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{hub.Cluster.HttpPort("hub")}") };
        var cursor = (await client.Keyspace(watched).WatchAsync(cancellation: Stop).FirstAsync(Stop)).Cursor;
        foreach (var (isHealthy, instance) in health.SelectMany(_ => instances, (isHealthy, instance) => (isHealthy, instance)))
        {
            var report =
                new JsonObject { ["id"] = name + instance, ["name"] = instance, ["cursor"] = $"{cursor}", ["healthy"] = isHealthy };
            using var answer = await http.PostAsJsonAsync($"/v1/{name}:report", report, Stop);
            answer.EnsureSuccessStatusCode();
        }
    }

    private async Task<RolloutState> ReachAsync(string name, Func<RolloutState, bool> isWanted)
    {
        await using var client = hub.Cluster.Connect("hub");
        return await new RolloutClient(client).FollowAsync(name, Stop).FirstAsync(isWanted, Stop).AsTask()
            .WaitAsync(Eventually.Deadline, Stop);
    }

    private async Task<QsRun> QsAsync(string line, int code = ExitCodes.Ok)
    {
        var run = await hub.Cluster.QsAsync("hub", line.Split(' ')).WaitAsync(Eventually.Deadline, Stop);
        Assert.True(run.ExitCode == code, $"qs {line} ended with {run.ExitCode}: {run.Errors}");
        return run;
    }
}
