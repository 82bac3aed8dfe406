using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a list at the limit of a bulk transaction changes as a whole, on nodes of 1 GiB, through restores and on full disks. Method: real
/// processes in control groups, and readers that check every byte. <c>QS_LIST_KEYS</c>, at least 40,000, makes the list smaller.
/// </summary>
[Collection(Alone.Name)]
public sealed class ListLimitTests : IAsyncDisposable
{
    private const string Keyspace = "list";
    private const string Hub = "hub-0";
    private const long NodeBytes = 1L << 30;
    private const long MinFreeBytes = 64L << 20;

    private static readonly VersionedList s_list = VersionedList.WithLargestValues(
        int.Parse(Environment.GetEnvironmentVariable("QS_LIST_KEYS") ?? $"{Limits.MaxBulkMutations}", CultureInfo.InvariantCulture));

    private readonly ConcurrentDictionary<string, MemoryGroup> _groups = [];
    private readonly ConcurrentDictionary<string, long> _peaks = [];
    private readonly List<LoopDisk> _disks = [];
    private readonly TempDirectory _directory = new();
    private ITimer? _sampler;
    private ProcessCluster _cluster = null!;
    private QuicksilverClient _admin = null!;
    private RolloutOperator _operator = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static long ListBytes => (long)s_list.Keys * s_list.ValueBytes;

    [Fact(Explicit = true)]
    public async Task Shards_an_embedded_replica_and_rings_get_whole_lists_while_the_log_is_truncated()
    {
        Assert.SkipWhen(WallClocks.Missing is not null, $"Needs {WallClocks.Missing}.");
        using var clocks = new WallClocks(_directory.Path);

        // The log has less than two lists, so it is truncated in the middle of an upload.
        string[] retention = [$"Quicksilver__Retention__MaxBytes={13 * ListBytes / 10}", "Quicksilver__Retention__Period=1s"];
        await StartAsync(["eu", "us"], sharded: "eu", settings: node => [.. retention, .. node == Hub ? clocks.Under(Hub) : []]);
        await Eventually.TrueAsync(
            async () => (await RunQsAsync("region", "shard", "set", "eu", "--owners", "eu-0,eu-1,eu-2")).Code == 0, "the shards", Stop,
            ChildProcess.Limit);
        var options = new QuicksilverReplicaOptions
        {
            NodeId = "app-0", Region = "app", DataDirectory = _directory.Sub("app"), Upstreams = { _cluster.Nodes[Hub].Gateway },
            StartTimeout = ChildProcess.Limit,
        };
        await using var replica = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
        await replica.StartAsync(Stop);
        await using (var story = new ListStory(_cluster, Keyspace, s_list))
        {
            story.StartReader("eu-3");
            story.StartReader("us-0");
            story.StartReader("embedded", replica);
            for (var round = 0; round < 2 + Soak.Rounds(8); round++)
            {
                await story.ReachAsync((await story.WriteAsync()).Version);
            }

            // The hub needs its kept rows for the first parts of this version.
            await TruncateAsync(clocks, story.Writes[^3].Revision, minutesAhead: 10);
            await UndoAsync(story, story.Writes[^2]);

            // Once other writes have pushed the list out of the log, its next commit keeps every row that it replaces.
            await using (var other = new ListStory(_cluster, "other", s_list))
            {
                await _operator.QsAsync("keyspace create other");
                await other.WriteAsync();
                await other.WriteAsync();
            }

            await TruncateAsync(clocks, (await story.ReadAsync()).Revision, minutesAhead: 20);
            var kept = story.Writes[^1] with { Revision = (await _cluster.StatusAsync(Hub, Stop)).Position.Revision };
            await story.ReachAsync((await story.WriteAsync()).Version);
            await UndoAsync(story, kept);
            Assert.Empty(ListChecks.All(story.Writes, story.Reads));
            ReportPeaks("replacements and undos");
        }

        await RollOutAsync();
        await EndAsync();
    }

    [Fact(Explicit = true)]
    public async Task A_restore_has_the_old_list_in_the_middle_of_an_upload_and_the_new_one_after_its_commit()
    {
        await StartAsync(["eu"]);
        await using var story = new ListStory(_cluster, Keyspace, s_list);
        story.StartReader("eu-0");
        var first = await story.WriteAsync();

        // One backup has the parts as rows, and the commit as a change. The other has both as changes.
        var (early, middle) = (_directory.Sub("early"), _directory.Sub("middle"));
        await _operator.QsAsync($"backup {early}");
        await story.BeginAsync(ListStory.LastPart);
        var uploaded = (await _cluster.StatusAsync(Hub, Stop)).Position.Revision;
        await _operator.QsAsync($"backup {middle}");
        await story.ReleaseAsync();
        var second = await story.EndAsync();
        await story.ReachAsync(second.Version);
        await _operator.QsAsync($"backup {early}");
        await _operator.QsAsync($"backup {middle}");

        await RestoreAsync(early, $"{uploaded.Value - 1}", first);
        await RestoreAsync(early, "end", second);
        await RestoreAsync(middle, $"{uploaded.Value}", first);

        // The restored hub lacks the parts that this job has uploaded.
        await story.BeginAsync(ListStory.LastPart);
        await RestoreAsync(middle, "end", second);
        await story.ReleaseAsync();
        await story.EndAsync();
        await SettleAsync(story);
        await EndAsync();

        async Task RestoreAsync(string backup, string at, ListWrite expected)
        {
            await _cluster.Nodes.KillAsync(Hub, Stop);
            Directory.Delete(_cluster.Nodes.DataOf(Hub), recursive: true);
            await _operator.QsAsync($"restore {backup} {_cluster.Nodes.DataOf(Hub)} --at {at} --accept-loss");
            _cluster.Start(Hub);
            var read = await story.ReadAsync();
            Assert.Equal((expected.Version, expected.Revision), (read.Version, read.Revision));
            await story.ReachAsync(expected.Version);
        }
    }

    /// <param name="leftMebibytes">Less than the node's minimum, or more than that and less than the list.</param>
    [Theory(Explicit = true)]
    [InlineData(Hub, ListStory.FirstPart, 40)]
    [InlineData(Hub, ListStory.LastPart, 40)]
    [InlineData(Hub, ListStory.LastPart, 72)]
    [InlineData("eu-0", ListStory.FirstPart, 40)]
    [InlineData("eu-0", ListStory.LastPart, 72)]
    public async Task A_disk_that_fills_during_an_upload_leaves_a_whole_list_and_a_running_node(string node, string hold, int leftMebibytes)
    {
        await StartAsync(["eu"], onOwnDisk: node, settings: _ => [$"Quicksilver__Limits__MinFreeDiskBytes={MinFreeBytes}"]);
        await using var story = new ListStory(_cluster, Keyspace, s_list);
        story.StartReader("eu-0");
        await story.ReachAsync((await story.WriteAsync()).Version);
        await story.BeginAsync(hold, deadlineSeconds: 20);
        await _cluster.EqualAsync(Stop);

        var data = _cluster.Nodes.DataOf(node);
        var (filler, left) = (Path.Combine(data, "filler"), (long)leftMebibytes << 20);
        var size = new DriveInfo(data).AvailableFreeSpace - left;
        File.OpenHandle(filler, FileMode.CreateNew, FileAccess.Write, preallocationSize: size).Dispose();

        // A node measures its disk every 250 ms, and announces no measurement.
        var filled = TimeProvider.System.GetTimestamp();
        await Eventually.TrueAsync(() => TimeProvider.System.GetElapsedTime(filled).TotalSeconds > 1, "a measurement of the disk", Stop);
        await story.ReleaseAsync();
        var write = await story.EndAsync();
        Assert.True(node != Hub || left >= MinFreeBytes || write.Outcome == WriteOutcome.NotCommitted, $"A full hub has answered {write}.");
        await Eventually.TrueAsync(
            async () => write.Outcome != WriteOutcome.Committed || !_cluster.Nodes.IsRunning(node)
                || _cluster.Nodes.LogEnd(node).Contains("takes no new data", StringComparison.Ordinal)
                || (await _cluster.FindStatusAsync(node, Stop))?.Position.Revision >= write.Revision,
            $"{node} with the list, or waiting for space", Stop, found: () => _cluster.Nodes.LogEnd(node));

        File.Delete(filler);
        Assert.True(_cluster.Nodes.IsRunning(node), $"{node} has stopped:\n{_cluster.Nodes.LogEnd(node)}");
        await SettleAsync(story);
        await EndAsync();
    }

    [Theory(Explicit = true)]
    [InlineData(Limits.MaxBulkMutations + 1, 1)]
    [InlineData((Limits.MaxBulkBytes >> 16) + 1, 1 << 16)]
    public async Task A_list_past_the_limit_is_refused_quickly_and_uploads_nothing(int keys, int valueBytes)
    {
        await StartAsync([]);
        var before = await _admin.Keyspace(Keyspace).PutAsync("old", "row", cancellation: Stop);
        var (file, value) = (_directory.Sub("list.ndjson"), new string('v', valueBytes));
        var names = Enumerable.Range(0, keys).Select(VersionedList.KeyOf).ToList();
        await File.WriteAllLinesAsync(file, names.Select(key => $$"""{"key":"{{key}}","value":"{{value}}"}"""), Stop);
        var changes = names.ConvertAll(key => Mutation.Put(key, value));

        var start = TimeProvider.System.GetTimestamp();
        await Assert.ThrowsAsync<ArgumentException>(
            async () => await _admin.Keyspace(Keyspace).CommitAsync([], changes, cancellation: Stop));
        var ofClient = TimeProvider.System.GetElapsedTime(start).TotalSeconds;
        var (code, errors) = await RunQsAsync("import", Keyspace, file, "--delete-missing", "--yes");
        var ofImport = TimeProvider.System.GetElapsedTime(start).TotalSeconds - ofClient;

        TestContext.Current.TestOutputHelper?.WriteLine($"refused by the client in {ofClient:0.00} s, by qs in {ofImport:0.0} s: {errors}");
        Assert.NotEqual(0, code);
        Assert.Contains("--in-parts", errors, StringComparison.Ordinal);
        Assert.Equal(before.Revision, (await _cluster.StatusAsync(Hub, Stop)).Position.Revision);
        Assert.InRange(ofClient, 0, 1 * Soak.Slowness);
        Assert.InRange(ofImport, 0, 20 * Soak.Slowness);
    }

    public async ValueTask DisposeAsync()
    {
        await (_sampler?.DisposeAsync() ?? default);
        await (_admin?.DisposeAsync() ?? default);
        foreach (var node in _groups.Keys)
        {
            await (_cluster?.Nodes.KillAsync(node, CancellationToken.None) ?? Task.CompletedTask);
        }

        ReportPeaks("the end");
        foreach (var disk in _disks)
        {
            await disk.DisposeAsync();
        }

        await (_cluster?.DisposeAsync() ?? default);
        _groups.Values.ToList().ForEach(group => group.Dispose());
        _directory.Dispose();
    }

    /// <summary>The hub retains its last minutes whatever their size, so it is started again with a later time.</summary>
    private async Task TruncateAsync(WallClocks clocks, Revision beyond, int minutesAhead)
    {
        await _cluster.Nodes.KillAsync(Hub, Stop);
        clocks.Set(Hub, TimeSpan.FromMinutes(minutesAhead));
        _cluster.Start(Hub);
        await _cluster.ReadyAsync(Stop);
        await _operator.QsAsync($"keyspace create after-{minutesAhead}-minutes");
        await Eventually.TrueAsync(async () => (await _cluster.StatusAsync(Hub, Stop)).Oldest > beyond, "a truncation at the hub", Stop);
    }

    private async Task UndoAsync(ListStory story, ListWrite to)
    {
        await _operator.QsAsync($"undo {Keyspace} --prefix k --to {to.Revision.Value} --yes");
        story.Writes.Add(new(to.Version, WriteOutcome.Committed, (await story.ReadAsync()).Revision));
        await story.ReachAsync(to.Version);
    }

    /// <summary>Each ring has a whole list at each step: the new one if the rollout has reached it.</summary>
    private async Task RollOutAsync()
    {
        const string Staged = "staged";
        await _operator.QsAsync($"keyspace create {Staged}");
        await _operator.QsAsync($"rollout set {Staged} --ring eu --ring us --bake 1h --quiet 0");
        await using var first = new ListStory(_cluster, Staged, s_list) { Written = $"{Staged}.next" };
        await using var second = new ListStory(_cluster, Staged, s_list);
        await using var stable = new ListStory(_cluster, Staged, s_list);
        ListStory[] rings = [first, second, stable];
        first.StartReader("eu-3");
        second.StartReader("us-0");
        stable.StartReader(Hub);
        for (var version = 1; version <= 2; version++)
        {
            await first.WriteAsync();
            for (var reached = 0; reached < rings.Length; reached++)
            {
                var step = reached < 2 ? $"Baking {reached + 1}" : "Idle 0";
                await _operator.ReachAsync(Staged, state => RolloutOperator.StepOf(state) == step, ChildProcess.Limit);
                for (var ring = 0; ring < rings.Length; ring++)
                {
                    await rings[ring].ReachAsync(ring <= reached ? version : version - 1);
                }

                await (reached < 2 ? _operator.QsAsync($"rollout next {Staged} --skip-bake") : Task.CompletedTask);
            }
        }

        Assert.All(rings, ring => Assert.Empty(ListChecks.Forward(ring.Reads)));
    }

    /// <summary>The last outcome was true, and the next version gets through.</summary>
    private static async Task SettleAsync(ListStory story)
    {
        var (write, read) = (story.Writes[^1], await story.ReadAsync());
        Assert.True(write.Outcome != WriteOutcome.Committed || read.Version == write.Version, $"{read} follows {write}.");
        await story.ReachAsync((await story.WriteAsync()).Version);
        Assert.Empty(ListChecks.TrueOutcomes(story.Writes, story.Reads));
    }

    private async Task EndAsync()
    {
        Assert.All(_groups, group => Assert.True(
            group.Value.Kills == 0 && _cluster.Nodes.IsRunning(group.Key), $"{group.Key} has ended:\n{_cluster.Nodes.LogEnd(group.Key)}"));
        await _cluster.EqualAsync(Stop);
    }

    /// <param name="settings">The arguments of <c>env</c> for a node.</param>
    private async Task StartAsync(
        string[] regions, string? sharded = null, string? onOwnDisk = null, Func<string, string[]>? settings = null)
    {
        Assert.SkipWhen(MemoryGroup.Missing is not null, $"Needs {MemoryGroup.Missing}.");
        _cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions,
            under: node =>
                [.. _groups.GetOrAdd(node, name => MemoryGroup.Create(name, NodeBytes)).Under, "env", .. settings?.Invoke(node) ?? []],
            prepare: async nodes => _disks.AddRange(
                onOwnDisk is null ? [] : [await LoopDisk.CreateAsync(_directory.Sub("disk.ext4"), nodes.DataOf(onOwnDisk), 4_096, Stop)]),
            place: options => sharded is null
                ? options : options with { Sharded = sharded, BasePort = Ports.FreeRange(4 * (regions.Length + 4)) });
        _admin = _cluster.Connect(ChildProcess.Limit);
        _operator = new(_admin, _cluster.Nodes[Hub].Gateway);
        _sampler = TimeProvider.System.CreateTimer(_ => Sample(), null, TimeSpan.Zero, TimeSpan.FromMilliseconds(50));
        await _admin.Catalog.CreateAsync(Keyspace, cancellation: Stop);
    }

    private async Task<(int Code, string Errors)> RunQsAsync(params string[] args)
    {
        await using var qs = _cluster.StartQs(Hub, args);
        return (await qs.WaitAsync(Stop), qs.Errors);
    }

    private void Sample()
    {
        foreach (var (node, group) in _groups)
        {
            _peaks[node] = Math.Max(_peaks.GetValueOrDefault(node), group.UsedBytes);
        }
    }

    private void ReportPeaks(string until) => TestContext.Current.TestOutputHelper?.WriteLine(
        $"Peak memory in MiB of {NodeBytes >> 20}, with {s_list.Keys} changes, after {until}: " + string.Join(
            ", ", _peaks.Keys.Order().Select(node => $"{node} {_peaks[node] >> 20}{(_groups[node].Kills > 0 ? " (killed)" : "")}")));
}
