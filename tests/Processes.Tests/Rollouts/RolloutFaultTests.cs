using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: whatever becomes of the leader or of a region, each ring gets each change once, whole and in order. Method: real processes. A
/// change has a large value and many keys, so that a step lasts long enough to stop the leader inside it. Meanwhile a session writes a
/// second staged keyspace, whose rollouts never pause.
/// </summary>
[Collection(Alone.Name)]
public sealed class RolloutFaultTests : IAsyncDisposable
{
    private const string Routes = "routes";
    private const string Rings = "--ring eu --ring us";
    private const int LargeBytes = 4 << 20;
    private const int SmallKeys = 8_000;
    private const byte PushedVersion = 3;

    private readonly List<TcpProxy> _firstRing = [];
    private readonly List<QuicksilverClient> _clients = [];
    private readonly CancellationTokenSource _end = CancellationTokenSource.CreateLinkedTokenSource(Stop);
    private ProcessCluster _cluster = null!;
    private QuicksilverClient _admin = null!;
    private RolloutOperator _rollouts = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Rings_get_each_change_once_through_leader_kills_a_paused_leader_and_a_partition()
    {
        _cluster = await ProcessCluster.StartAsync(Stop, prepare: PutNetworkBeforeFirstRingAsync);
        _admin = Connect();
        _rollouts = new(_admin, [.. _cluster.Nodes.Hubs.Select(hub => _cluster.Nodes[hub].Gateway)]);
        await _rollouts.QsAsync("keyspace create hops");
        await _rollouts.QsAsync($"rollout set hops {Rings} --bake 0 --timed --quiet 0");
        var hopping = HopAsync();
        await _rollouts.QsAsync($"keyspace create {Routes}");
        await WriteAsync(Routes, 0);
        await KillInAsync("Preparing 0", "Idle 0", () => OrderAsync("set", $"{Rings} --bake 1h --quiet 2"));
        Copy[] copies = [await FollowAsync("eu-0"), await FollowAsync("us-0"), await FollowAsync()];

        await KillInAsync("Copying 1", "Baking 1", () => WriteAsync($"{Routes}.next", 1));
        await KillInAsync("Copying 2", "Baking 2", () => OrderAsync("next", "--skip-bake"));
        await KillInAsync("Finishing 2", "Idle 0", () => OrderAsync("next", "--skip-bake"));

        // The former leader wakes up with the rest of a change that has been taken back.
        var paused = await PauseInAsync("Copying 1", "Baking 1", () => WriteAsync($"{Routes}.next", 2), _ => Task.CompletedTask);
        var awake = _cluster.Nodes.Hubs.Where(hub => hub != paused).Select(hub => _cluster.Nodes[hub].Gateway);
        await new RolloutOperator(_admin, [.. awake]).QsAsync($"rollout abort {Routes}");
        _cluster.Nodes.Resume(paused);
        await _cluster.FollowingAsync([.. _cluster.Nodes.Hubs], Stop);

        await OrderAsync("resume");
        await _rollouts.ReachAsync(Routes, "Baking 1");
        await KillInAsync("Aborting 1", "Held 0", () => OrderAsync("abort"));
        await WriteAsync($"{Routes}.next", PushedVersion);
        await KillInAsync("Pushing", "Held 0", () => OrderAsync("push", "large k0"));

        await PartitionAsync();
        int[][] expected = [[1, 2, 1, 2, 1, 3, 4], [1, 3, 4], [1, 3, 4]];
        await Eventually.TrueAsync(() => copies.All(copy => copy.Has(4)), "the last change at all watches", Stop);
        await _end.CancelAsync();
        await Task.WhenAll(copies.Select(copy => copy.Watching));
        Assert.Equal(expected, copies.Select(copy => copy.Changes.Select(change => change.Version).ToArray()));
        foreach (var version in new[] { 1, 4 })
        {
            var revisions = copies.Select(copy => copy.Changes.First(change => change.Version == version).Revision.Value).ToList();
            Assert.Equal(revisions.Order(), revisions);
        }

        var steps = await hopping;
        Assert.Empty(new SessionGuarantees().Check(steps));
        Assert.Contains(steps, step => step.Kind == SessionStepKind.Put);
        await _rollouts.QsAsync("rollout wait hops");
        Assert.Equal(await _rollouts.QsAsync("export hops.next"), await _rollouts.QsAsync("export hops.ring2"));
        TestContext.Current.TestOutputHelper!.WriteLine($"{steps.Count} steps of the session; equal at {await _cluster.EqualAsync(Stop)}");
    }

    /// <summary>With no bake time and no readers, only the partition keeps the change from the second ring.</summary>
    private async Task PartitionAsync()
    {
        await OrderAsync("set", $"{Rings} --bake 0 --timed --quiet 2");
        _firstRing.ForEach(network => network.BlackHole());
        await WriteAsync($"{Routes}.next", 4);
        await OrderAsync("resume");
        var waiting = await _rollouts.ReachAsync(
            Routes, state => ((string?)state["waiting"])?.Contains("region eu", StringComparison.Ordinal) == true);
        Assert.Equal("Baking 1", RolloutOperator.StepOf(waiting));
        _firstRing.ForEach(network => network.Heal());
        _firstRing.ForEach(network => network.Cut());
        await OrderAsync("wait");
    }

    private async Task KillInAsync(string step, string settled, Func<Task> begin)
    {
        var killed = await PauseInAsync(step, settled, begin, async leader =>
        {
            await _cluster.Nodes.KillAsync(leader, Stop);
            _cluster.Start(leader);
        });
        await _cluster.Nodes.ReadyAsync([killed], ChildProcess.Limit, Stop);
    }

    /// <summary>Stops the leader when a step starts, and waits until its successor has repeated the step. Returns its name.</summary>
    private async Task<string> PauseInAsync(string step, string settled, Func<Task> begin, Func<string, Task> then)
    {
        await _cluster.FollowingAsync([.. _cluster.Nodes.Hubs], Stop);
        var leader = await _cluster.LeaderAsync(Stop);
        var options = new WatchOptions { Prefix = Encoding.UTF8.GetBytes($"{Routes}/state") };
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        limit.CancelAfter(Eventually.Deadline);

        // At the leader, whose followers learn of a commit later.
        await using var near = _cluster.Connect(Eventually.Deadline, leader);
        await using var events = near.Keyspace(RolloutOperator.Rows).WatchAsync(options, limit.Token).GetAsyncEnumerator(limit.Token);
        await events.MoveNextAsync();
        var beginning = Task.Run(begin, Stop);
        while (await events.MoveNextAsync() && StepOf(events.Current) != step)
        {
            await (beginning.IsFaulted ? beginning : Task.CompletedTask);
        }

        _cluster.Nodes.Pause(leader);
        await then(leader);
        await using var far = _cluster.Connect(Eventually.Deadline, [.. _cluster.Nodes.Hubs.Where(hub => hub != leader)]);
        var later = await far.Keyspace(RolloutOperator.Rows).WatchAsync(options with { From = events.Current.Cursor }, limit.Token)
            .Select(StepOf).Where(seen => seen is not null).TakeWhile(seen => seen != settled).ToListAsync(limit.Token);
        await beginning;
        TestContext.Current.TestOutputHelper!.WriteLine($"{TimeProvider.System.GetUtcNow():T}: {leader} stopped in '{step}'");
        Assert.True(later.Count > 0 && later.All(seen => seen == step), $"'{step}' was not repeated: [{string.Join(", ", later)}]");
        return leader;
    }

    private static string? StepOf(WatchEvent told) =>
        told is WatchEvent.Changed { Changes: [Change.Put put] } ? RolloutOperator.StepOf(JsonNode.Parse(put.Entry.Text)!) : null;

    private Task<string> OrderAsync(string order, string more = "") => _rollouts.QsAsync($"rollout {order} {Routes} {more}".TrimEnd());

    private async Task WriteAsync(string keyspace, byte version)
    {
        var large = new byte[LargeBytes];
        large.AsSpan().Fill(version);
        var small = Enumerable.Range(0, SmallKeys).Select(i => Mutation.Put($"k{i}", large.AsMemory(0, 1)));
        await _admin.Keyspace(keyspace).CommitAsync([], [.. small, Mutation.Put("large", large)], cancellation: Stop);
    }

    /// <summary>What a watch of the staged name has delivered.</summary>
    private sealed record Copy(ConcurrentQueue<(Revision Revision, int Version)> Changes, Task Watching)
    {
        public bool Has(int version) => Watching.IsCompleted || Changes.Any(change => change.Version == version);
    }

    private async Task<Copy> FollowAsync(params string[] nodes)
    {
        var client = Connect(nodes);
        await _rollouts.ReachAsync(Routes, "Idle 0");
        client.Session = _admin.Session;
        var events = client.Keyspace(Routes).WatchAsync(new() { WithLargeValues = true }, _end.Token).GetAsyncEnumerator(_end.Token);
        await events.MoveNextAsync();
        var changes = new ConcurrentQueue<(Revision, int)>();
        return new(changes, WatchAsync());

        async Task WatchAsync()
        {
            await using var _ = events;
            try
            {
                while (await events.MoveNextAsync())
                {
                    if (events.Current is not WatchEvent.Progress)
                    {
                        var changed = Assert.IsType<WatchEvent.Changed>(events.Current);
                        var puts = changed.Changes.Cast<Change.Put>().ToList();
                        var version = puts[0].Entry.Value.Span[0];
                        var expected = LargeBytes + (version == PushedVersion ? 1 : SmallKeys);
                        Assert.Equal(expected, puts.Sum(put => put.Entry.Value.Span.Count(version)));
                        changes.Enqueue((changed.Revision, version));
                    }
                }
            }
            catch (OperationCanceledException) when (_end.IsCancellationRequested)
            {
                // The test is over.
            }
        }
    }

    private async Task<IReadOnlyList<SessionStep>> HopAsync()
    {
        var places = new Dictionary<string, QuicksilverClient> { ["hub"] = Connect(), ["eu"] = Connect("eu-0"), ["us"] = Connect("us-0") };
        await places["hub"].Catalog.FindAsync("hops.next", ReadOptions.Linearizable, Stop);
        var session = new HoppingSession(0, places, "hops.next", keys: 20);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (await pace.WaitForNextTickAsync(Stop) && !_end.IsCancellationRequested)
        {
            await session.RunAsync(reads: 10, () => { }, Stop);
        }

        return session.TakeSteps();
    }

    private QuicksilverClient Connect(params string[] nodes)
    {
        _clients.Add(_cluster.Connect(ChildProcess.Limit, nodes));
        return _clients[^1];
    }

    private async Task PutNetworkBeforeFirstRingAsync(Local.LocalCluster nodes)
    {
        var file = Path.Combine(nodes.Data, "config", "eu-0.json");
        var settings = await File.ReadAllTextAsync(file, Stop);
        foreach (var gateway in nodes.Hubs.Select(hub => nodes[hub].Gateway))
        {
            _firstRing.Add(new(System.Net.IPEndPoint.Parse(gateway).Port));
            settings = settings.Replace(gateway, _firstRing[^1].Address, StringComparison.Ordinal);
        }

        await File.WriteAllTextAsync(file, settings, Stop);
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        foreach (var owned in _clients.Concat<IAsyncDisposable?>([_cluster, .. _firstRing]))
        {
            await (owned?.DisposeAsync() ?? default);
        }

        _end.Dispose();
    }
}
