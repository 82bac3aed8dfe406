using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a member that was away for longer than the others keep their Raft log comes back by itself, with its vote. Method: three
/// processes; one is killed, the others take more than the log keeps; it is started as by a supervisor, and killed twice more while it
/// copies their change log, or receives a snapshot where that was cut.
/// </summary>
public sealed class SnapshotTests
{
    private const int ValueBytes = 1 << 20;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_that_was_away_for_too_long_copies_another_and_its_vote_counts(bool isCut)
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: []);
        await using var client = cluster.Connect(TimeSpan.FromSeconds(60));
        await client.Catalog.CreateAsync("big", cancellation: Stop);
        var leader = await cluster.LeaderAsync(Stop);
        var away = cluster.Nodes.Hubs.First(hub => hub != leader);
        await cluster.Nodes.KillAsync(away, Stop);

        // More than 128 MiB: the leader cuts its log down to the last 64.
        var random = new Random(4);
        var keys = Enumerable.Range(0, 150).Select(i => $"k{i}").ToList();
        await Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = 4, CancellationToken = Stop }, async (key, stop) =>
        {
            var value = new byte[ValueBytes];
            lock (random)
            {
                random.NextBytes(value);
            }

            await client.Keyspace("big").PutAsync(key, value, cancellation: stop);
        });

        if (isCut)
        {
            await CutLogsAsync(cluster, cluster.Nodes.Hubs.Where(hub => hub != away).ToList());
        }

        using var end = new CancellationTokenSource();
        var supervisor = cluster.SuperviseAsync(away, end.Token);
        var data = cluster.Nodes.DataOf(away);
        var copy = Path.Combine(data, isCut ? "snapshot" : "db");
        var incoming = Path.Combine(data, isCut ? "snapshot/state" : "raft/behind");
        try
        {
            for (var kill = 0; kill < 2; kill++)
            {
                // What an earlier process left is no copy on its way: there must be more of it than this process began with.
                var process = -1;
                long? before = null;
                await Eventually.TrueAsync(
                    () =>
                    {
                        var now = BytesOf(copy);
                        var isGrowing = cluster.Nodes[away].Pid == process && process != 0 && now > before && File.Exists(incoming);
                        process = cluster.Nodes[away].Pid;
                        before = now ?? before;
                        return isGrowing;
                    },
                    "a copy on its way", Stop, TimeSpan.FromSeconds(60));
                await cluster.Nodes.KillAsync(away, Stop);
            }

            await Eventually.TrueAsync(
                async () => (await cluster.FindStatusAsync(away, Stop))?.FullCopies == (isCut ? 1 : 0),
                $"the copy at {away}", Stop, TimeSpan.FromSeconds(90));
            await cluster.ReadyAsync(Stop);
        }
        finally
        {
            await end.CancelAsync();
            await supervisor;
        }

        Assert.Equal(new Revision(1 + keys.Count), await cluster.EqualAsync(Stop));
        Assert.False(File.Exists(incoming));

        // Without another one it is needed for a majority. Two that are left may declare each other dead on a busy machine, and end.
        var killed = cluster.Nodes.Hubs.First(hub => hub != away);
        await cluster.Nodes.KillAsync(killed, Stop);
        using var over = new CancellationTokenSource();
        var supervisors = cluster.Nodes.Hubs.Where(hub => hub != killed).Select(hub => cluster.SuperviseAsync(hub, over.Token)).ToList();
        try
        {
            await client.Keyspace("big").PutAsync("after", "v", cancellation: Stop);
        }
        catch (QuicksilverException e)
        {
            Assert.Fail($"{e.Message}\n{string.Join('\n', cluster.Nodes.Hubs.Select(hub => $"{hub}:\n{cluster.Nodes.LogEnd(hub, 40)}"))}");
        }
        finally
        {
            await over.CancelAsync();
            await Task.WhenAll(supervisors);
        }
    }

    /// <summary>As after a restore of the hub, whose Raft log begins anew.</summary>
    [Fact(Explicit = true)]
    public async Task A_member_that_waits_for_what_its_hub_will_never_have_comes_back_by_a_repair()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: []);
        var leader = await cluster.LeaderAsync(Stop);
        var behind = cluster.Nodes.Hubs.First(hub => hub != leader);
        await cluster.Nodes.StopAsync(behind, Stop);
        await File.WriteAllTextAsync(Path.Combine(cluster.Nodes.DataOf(behind), "raft", "behind"), "1000000000\n", Stop);
        await using (cluster.Supervised(behind))
        {
            await Eventually.TrueAsync(
                () => cluster.Nodes.LogEnd(behind, 50).Contains("this member needs 1000000000", StringComparison.Ordinal), $"{behind} that waits", Stop,
                found: () => cluster.Nodes.LogEnd(behind));
            var (code, said) = await cluster.HubAsync(leader, [.. cluster.Nodes.Hubs.Where(hub => hub != behind)], Stop, "repair", behind, "--wait", "60");
            Assert.True(code == 0, $"exit {code}: {said}\n{cluster.Nodes.LogEnd(behind)}");
            await cluster.ReadyAsync(Stop);
        }

        await cluster.EqualAsync(Stop);
    }

    /// <summary>Members keep the change log for minutes, whatever is set.</summary>
    private static async Task CutLogsAsync(ProcessCluster cluster, List<string> hubs)
    {
        foreach (var hub in hubs)
        {
            await cluster.Nodes.StopAsync(hub, Stop);
            using var directory = DataDirectory.Take(cluster.Nodes.DataOf(hub));
            using var store = NodeStore.Open(directory, StoreOptions.For(NodeId.Parse(hub)));
            store.CutLog(store.Progress.Position.Revision, Stop);
        }

        hubs.ForEach(cluster.Start);
        await cluster.LeaderAsync(Stop);
    }

    /// <summary>What was received; null where a file went away meanwhile.</summary>
    private static long? BytesOf(string directory)
    {
        try
        {
            return Directory.Exists(directory) ? new DirectoryInfo(directory).EnumerateFiles().Sum(file => file.Length) : 0;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
