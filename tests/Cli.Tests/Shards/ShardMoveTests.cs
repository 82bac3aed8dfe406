using Quicksilver.Cli.Shards;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Cli.Tests.FakeRegion;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: no node is told to drop a value before its next owners have it, and every move can be finished or undone. Method: a region in memory.</summary>
public sealed class ShardMoveTests
{
    private readonly FakeRegion _region = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private ShardMove Move => new(Eu, _region, TimeProvider.System) { Period = TimeSpan.Zero };

    /// <summary>The tables that were written, as <c>current>next</c> with the numbers of their owners.</summary>
    private string Written => string.Join(' ', _region.Written.Select(table => table is null ? "none" : Owners(table.Current) + (table.Next is { } next ? $">{Owners(next)}" : "")));

    private static string Owners(ShardLayout layout) => layout.ShardCount == 0 ? "all" : string.Concat(layout.Nodes.Select(node => node.Value[^1]));

    private sealed class WaitingException(IReadOnlyList<ShardWait> waits) : Exception(string.Join("; ", waits.Select(wait => $"{wait.Node} {wait.What}")));

    private async Task RunAsync(ShardRequest request) => await Move.RunAsync(await Move.PlanAsync(request, checksDisk: true, Stop), waits => throw new WaitingException(waits), Stop);

    /// <summary>Runs until the first wait, and ends as a crash of <c>qs</c> does.</summary>
    private async Task<string> WaitsAsync(ShardRequest request) => (await Assert.ThrowsAsync<WaitingException>(() => RunAsync(request))).Message;

    private async Task<string> RefusalAsync(ShardRequest request)
    {
        var before = _region.Row;
        var refusal = await Assert.ThrowsAsync<ShardRefusalException>(() => RunAsync(request));
        Assert.Same(before, _region.Row);
        return refusal.Message;
    }

    private async Task ShardAsync(string owners = "eu-0,eu-1,eu-2")
    {
        await RunAsync(Set(owners));
        _region.Written.Clear();
    }

    private static NodeStatus Unsettled(NodeStatus node) => node with { Shards = node.Shards! with { IsSettled = false, Progress = 0.4 } };

    [Fact]
    public async Task A_new_region_gets_its_table_in_one_step_unless_one_of_its_nodes_runs()
    {
        var request = Set("eu-7,eu-8") with { IsNewRegion = true };
        Assert.Contains("is not new: eu-0 is running", await RefusalAsync(request), StringComparison.Ordinal);

        foreach (var node in Ids("eu-0,eu-1,eu-2,eu-3,eu-4"))
        {
            _region.Changes[node.Value] = _ => null;
        }

        Assert.StartsWith("us-0 is a node or an owner of region us", await RefusalAsync(request with { Owners = Ids("eu-7,us-0") }), StringComparison.Ordinal);
        await RunAsync(request);
        await RunAsync(request);
        Assert.Equal("78", Written);
    }

    [Fact]
    public async Task Each_change_writes_the_next_layout_first_and_a_repeated_one_writes_nothing()
    {
        ShardRequest[] requests =
        [
            Set("eu-0,eu-1"), new ShardRequest.Join(Ids("eu-2")), new ShardRequest.Leave(Ids("eu-0")), new ShardRequest.Replace(Ids("eu-1")[0], Ids("eu-4")[0]),
            new ShardRequest.Off(),
        ];
        foreach (var request in requests)
        {
            await RunAsync(request);
            await RunAsync(request);
        }

        Assert.Equal("all>01 01 01>012 012 012>12 12 12>24 24 24>all none", Written);
    }

    [Theory]
    [InlineData("unsettled", "eu-3 has checked 40 %")]
    [InlineData("blocked", "eu-3 is blocked: it has no room")]
    [InlineData("older table", "eu-3 does not have the table yet")]
    [InlineData("other history", "eu-3 does not have the table yet")]
    [InlineData("dies", "eu-3 does not respond")]
    public async Task Last_step_waits_for_a_node_that_gains(string state, string said)
    {
        await ShardAsync();
        _region.BeforeWrite = () => _region.Changes["eu-3"] = node => state switch
        {
            "unsettled" => Unsettled(node),
            "blocked" => node with { Shards = node.Shards! with { IsSettled = false, Problem = "it has no room" } },
            "older table" => node with { State = "paused", Condition = NodeCondition.Paused, Shards = node.Shards! with { Table = new(node.Shards.Table.Value - 1) } },
            "other history" => node with { Position = new(LogId.Main, new(2, 2), node.Position.Revision) },
            _ => null,
        };
        Assert.StartsWith(said, await WaitsAsync(new ShardRequest.Join(Ids("eu-3"))), StringComparison.Ordinal);
        Assert.Equal("012>0123", Written);
    }

    [Fact]
    public async Task Last_step_waits_for_an_owner_that_stays_and_lacks_values()
    {
        await ShardAsync();
        _region.Changes["eu-0"] = node => node with { Shards = node.Shards! with { IsSettled = false, Complete = [] } };
        Assert.StartsWith("eu-0 has checked", await WaitsAsync(new ShardRequest.Replace(Ids("eu-1")[0], Ids("eu-3")[0])), StringComparison.Ordinal);
        Assert.Equal("012>023", Written);
    }

    [Theory]
    [InlineData("same", "012>0123 0123")]
    [InlineData("resume", "012>0123 0123")]
    [InlineData("cancel", "012>0123 012")]
    public async Task Interrupted_move_rejects_another_and_is_finished_or_cancelled(string then, string written)
    {
        await ShardAsync();
        _region.Changes["eu-3"] = Unsettled;
        await WaitsAsync(new ShardRequest.Join(Ids("eu-3")));
        Assert.Contains("qs region shard resume eu", await RefusalAsync(new ShardRequest.Join(Ids("eu-4"))), StringComparison.Ordinal);
        Assert.Contains("qs region shard cancel eu", await RefusalAsync(Set("eu-0,eu-1,eu-2")), StringComparison.Ordinal);
        _region.Changes["eu-3"] = node => then == "cancel" ? null : node;
        await RunAsync(then switch { "same" => new ShardRequest.Join(Ids("eu-3")), "resume" => new ShardRequest.Resume(), _ => new ShardRequest.Cancel() });
        Assert.Equal(written, Written);
    }

    [Fact]
    public async Task Cancel_of_the_first_sharding_deletes_the_row()
    {
        _region.Changes["eu-1"] = node => node.Shards!.IsMoving ? Unsettled(node) : node;
        await WaitsAsync(Set("eu-0,eu-1"));
        await RunAsync(new ShardRequest.Cancel());
        Assert.Equal("all>01 none", Written);
    }

    [Fact]
    public async Task Dead_owners_are_replaced_and_removed_and_only_nodes_that_replicate_are_waited_for()
    {
        await ShardAsync();
        _region.Changes["eu-0"] = _region.Changes["eu-1"] = _ => null;
        Assert.Contains("eu-1 does not respond, and the move needs it", await RefusalAsync(new ShardRequest.Leave(Ids("eu-0"))), StringComparison.Ordinal);
        _region.Changes["eu-4"] = node => node with { State = "paused", Condition = NodeCondition.Paused, Shards = node.Shards! with { Table = new(1) } };
        await RunAsync(new ShardRequest.Replace(Ids("eu-0")[0], Ids("eu-3")[0]));
        _region.Changes["eu-4"] = Unsettled;
        Assert.StartsWith("eu-4 has checked", await WaitsAsync(new ShardRequest.Leave(Ids("eu-1"))), StringComparison.Ordinal);
        Assert.Equal("012>123 123 123>23 23", Written);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Write_of_another_operator_ends_the_move_and_is_kept(bool isBeforeLastStep)
    {
        await ShardAsync();
        var current = _region.Row.Table.Current;
        if (isBeforeLastStep)
        {
            _region.Write(new(current, ShardLayout.Unsharded));
        }

        var theirs = new ShardTable(current, ShardPlanner.Plan(current, Ids("eu-3,eu-4"), 2, 8, Subscription.All, cacheOnly: false));
        _region.BeforeWrite = () => _region.Write(theirs);
        Assert.True((await Assert.ThrowsAsync<ShardRefusalException>(() => RunAsync(new ShardRequest.Off()))).IsConflict);
        Assert.Same(theirs, _region.Row.Table);
    }

    [Fact]
    public async Task Unreadable_row_is_replaced_by_set_without_making_every_node_fetch_everything()
    {
        _region.Row = ShardRow.Of(new("{}"u8.ToArray(), default, new(3)));
        Assert.Contains("Replace it with 'qs region shard set eu --owners NODES'", await RefusalAsync(new ShardRequest.Resume()), StringComparison.Ordinal);
        await RunAsync(Set("eu-0,eu-1"));
        Assert.Equal("01", Written);
    }

    [Fact]
    public async Task Move_names_the_nodes_that_it_left_out_and_first_waits_for_one_that_is_low_on_disk()
    {
        static NodeStatus Stuck(NodeStatus node, string state, NodeCondition condition) =>
            node with { State = state, Condition = condition, Shards = node.Shards! with { Table = Revision.None } };
        _region.Changes["eu-2"] = node => Stuck(node, "paused", NodeCondition.Paused);
        _region.Changes["eu-3"] = node => Stuck(node, "disk nearly full", NodeCondition.DiskFull);
        _region.Changes["eu-4"] = _ => null;
        Assert.Equal("eu-3 does not have the table yet (disk nearly full)", await WaitsAsync(Set("eu-0,eu-1")));

        var hasty = new ShardMove(Eu, _region, TimeProvider.System) { DiskPatience = TimeSpan.Zero };
        var outcome = await hasty.RunAsync(await hasty.PlanAsync(Set("eu-0,eu-1"), checksDisk: true, Stop), _ => { }, Stop);
        Assert.Equal(Ids("eu-2,eu-3,eu-4"), outcome.LeftOut.Select(node => node.Node));
    }

    /// <summary>The advice is followed until there is none. A region that refuses it fails the test.</summary>
    [Theory]
    [InlineData("eu-0,eu-1", "eu-0", "replace eu eu-0 eu-2")]
    [InlineData("eu-0,eu-1,eu-2,eu-3,eu-4", "eu-0,eu-1", "leave eu eu-0 eu-1")]
    [InlineData("eu-0,eu-1,eu-2,eu-3", "eu-0,eu-1", "replace eu eu-0 eu-4; leave eu eu-1")]
    public async Task Advice_for_dead_owners_is_accepted_and_restores_all_copies(string owners, string dead, string expected)
    {
        await ShardAsync(owners);
        Array.ForEach(Ids(dead), node => _region.Changes[node.Value] = _ => null);
        var followed = new List<string>();
        while (followed.Count < 3 && new Inspection(_region.All, []).Findings.FirstOrDefault(problem => problem.Node is not null) is { } advice)
        {
            followed.Add(advice.Command!["qs region shard ".Length..]);
            var words = followed[^1].Split(' ');
            var nodes = Array.ConvertAll(words[2..], NodeId.Parse);
            await RunAsync(words[0] == "replace" ? new ShardRequest.Replace(nodes[0], nodes[1]) : new ShardRequest.Leave(nodes));
        }

        Assert.Equal(expected, string.Join("; ", followed));
        Assert.Empty(new Inspection(_region.All, []).Findings);
    }

    [Fact]
    public async Task Move_to_a_dead_node_is_to_be_cancelled_and_not_resumed()
    {
        await ShardAsync();
        _region.BeforeWrite = () => _region.Changes["eu-3"] = _ => null;
        await WaitsAsync(new ShardRequest.Join(Ids("eu-3")));
        Assert.Equal("qs region shard cancel eu", Assert.Single(new Inspection(_region.All, []).Findings).Command);
    }

    [Fact]
    public async Task Advice_to_keep_fewer_copies_repeats_the_other_settings()
    {
        Assert.True(Subscription.TryCreate(["a*", "b"], out var some, out _));
        await RunAsync(Set("eu-0,eu-1") with { Keyspaces = some, IsCacheOnly = true });
        Assert.EndsWith(
            ": qs region shard set eu --owners eu-0 --copies 1 --shards 8 --keyspaces 'a*,b' --cache-only",
            await RefusalAsync(new ShardRequest.Leave(Ids("eu-1"))), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Settings_that_are_left_out_keep_their_values()
    {
        Assert.True(Subscription.TryCreate(["a*"], out var some, out _));
        string Layout() => ShardChange.Describe(_region.Row.Table.Current);
        await RunAsync(new ShardRequest.Update(Ids("eu-0,eu-1"), Copies: 1, Shards: 8, some, IsCacheOnly: true));

        await RunAsync(new ShardRequest.Update(Ids("eu-0,eu-2"), null, null, null, null));
        Assert.Equal("8 shards of a*, 1 cached copy on eu-0, eu-2", Layout());

        await RunAsync(new ShardRequest.Update(Ids("eu-0,eu-2"), null, null, Subscription.All, IsCacheOnly: false));
        Assert.Equal("8 shards of all keyspaces, 1 copy on eu-0, eu-2", Layout());
    }

    [Fact]
    public async Task Each_check_names_its_cause()
    {
        Assert.Contains("is not sharded", await RefusalAsync(new ShardRequest.Join(Ids("eu-0"))), StringComparison.Ordinal);
        await ShardAsync("eu-0,eu-1");
        foreach (var (request, said) in new (ShardRequest, string)[]
        {
            (new ShardRequest.Leave(Ids("eu-1")), "2 copies need at least 2 owners"), (new ShardRequest.Leave(Ids("eu-9")), "eu-9 is not a node of region eu"),
            (Set("eu-0,eu-1,eu-0"), "eu-0 is named twice"),
            (new ShardRequest.Join(Ids("eu-9")), "eu-9 is not a running node"), (new ShardRequest.Join(Ids("hub-0")), "hub-0 is a node of hub"),
            (new ShardRequest.Replace(Ids("eu-0")[0], Ids("eu-1")[0]), "eu-1 is an owner already"), (Set("eu-0,eu-1,eu-2") with { Shards = 1 }, "3 owners cannot share"),
        })
        {
            Assert.StartsWith(said, await RefusalAsync(request), StringComparison.Ordinal);
        }

        foreach (var (name, change, said) in new (string, Func<NodeStatus, NodeStatus?>, string)[]
        {
            ("eu-4", node => node with { Keyspaces = ["flags"] }, "eu-4 does not replicate 'quicksilver.regions'"),
            ("eu-2", node => node with { Keyspaces = ["quicksilver.*"] }, "eu-2 replicates only quicksilver.*"),
            ("eu-2", node => node with { FreeBytes = 20L << 30 }, "eu-2 may need 25600 MiB more"),
        })
        {
            _region.Changes.Clear();
            _region.Changes[name] = change;
            Assert.StartsWith(said, await RefusalAsync(new ShardRequest.Join(Ids("eu-2"))), StringComparison.Ordinal);
        }

        Assert.False((await Move.PlanAsync(new ShardRequest.Join(Ids("eu-2")), checksDisk: false, Stop)).Change.IsNone);
        Assert.Contains("is the hub", new ShardSurvey(RegionName.Parse("hub"), _region.All, []).ProblemOfRegion(hasTable: false), StringComparison.Ordinal);
        Assert.StartsWith("No region 'us'", new ShardSurvey(RegionName.Parse("us"), _region.All, []).ProblemOfRegion(hasTable: false), StringComparison.Ordinal);
    }

    [Fact]
    public async Task First_sharding_warns_of_the_hub_of_downstream_nodes_and_of_one_copy()
    {
        _region.Changes["eu-0"] = node => node with
        {
            Children = [new(Ids("eu-1")[0], Eu, "eu-1:1", default), new(Ids("app")[0], Eu, "", default), new(Ids("ap-0")[0], RegionName.Parse("ap"), "ap-0:1", default)],
        };
        Assert.Collection(
            (await Move.PlanAsync(Set("eu-0", copies: 1), checksDisk: true, Stop)).Warnings,
            warning => Assert.Contains("cannot rebuild a lost hub", warning, StringComparison.Ordinal),
            warning => Assert.Contains(": app, region ap.", warning, StringComparison.Ordinal),
            warning => Assert.StartsWith("With 1 copy", warning, StringComparison.Ordinal));
    }
}
