using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;
using Xunit.v3;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: what a cluster promises holds while its processes are killed, paused and rebuilt. Method: one cluster of five processes and one fault
/// after the other, in the order in which they stand here, each under writers and armed by their progress. After each, all nodes are equal and have
/// everything that was acknowledged since the first, once.
/// </summary>
[Collection(SharedProcessCluster.Collection)]
[TestMethodOrderer(typeof(UnorderedTestMethodOrderer))]
public sealed class ClusterScenarioTests(SharedProcessCluster shared)
{
    private const string Keyspace = "scenario";
    private const int Writers = 4;

    /// <summary>Writes before a fault and after it.</summary>
    private const int Progress = 60;

    /// <summary>Longer than any fault here: two members are started from copies before the hub is back, and the machine may do something else.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    /// <summary>All that was acknowledged in this keyspace, by key.</summary>
    private static readonly ConcurrentDictionary<string, AcknowledgedWrite> s_acknowledged = new();

    /// <summary>Where all nodes were equal after the last step; null where it has failed, or somebody else may have written since.</summary>
    private static Revision? s_equalAt;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task What_is_written_through_the_hub_and_a_region_is_at_every_node() => UnderWritersAsync("write", (_, _) => Task.FromResult(0));

    [Fact(Explicit = true)]
    public Task An_import_through_a_region_survives_the_leader_with_every_record_once() => UnderWritersAsync("import", async (cluster, _) =>
    {
        const int records = 2_000;
        const int batch = 50;
        var rows = Enumerable.Range(0, records).Select(i => $"{{\"key\":\"k{i:d6}\",\"value\":\"v{i}\"}}").ToList();
        await using var hub = cluster.Connect(Patience);
        await hub.Catalog.CreateAsync("import", cancellation: Stop);
        await using var import = cluster.StartQs("us-0", "import", "import", "-", "--batch", $"{batch}", "--timeout", $"{Patience.TotalSeconds}", "--json");
        await WriteAsync(rows.Take(records / 2));
        await Eventually.TrueAsync(
            async () => import.HasExited || await hub.Keyspace("import").GetAsync($"k{batch:d6}", ReadOptions.Linearizable, Stop) is not null,
            "the beginning of the import", Stop, Patience);

        // It gets the rest when the leader is dead, and so cannot have ended before.
        Assert.False(import.HasExited, $"The import has ended: {import.Output} {import.Errors}");
        var leader = await cluster.LeaderAsync(Stop);
        await cluster.Nodes.KillAsync(leader, Stop);
        await WriteAsync(rows.Skip(records / 2));
        import.Input.Close();
        await ThreeHubTests.ImportedAsync(import, records);
        cluster.Start(leader);
        var found = await hub.Keyspace("import").ScanAsync(new() { PageSize = 5_000, Read = ReadOptions.Linearizable }, Stop).ToListAsync(Stop);
        Assert.Equal(Enumerable.Range(0, records).Select(i => ($"k{i:d6}", $"v{i}")), found.Select(row => (row.Key.ToString(), row.Entry.Text)));

        // One revision for the keyspace, two for the mark of the load, and one for each transaction, as without the fault: a batch that is
        // long on its way goes in parts.
        return 3 + found.Select(row => row.Entry.Revision).Distinct().Count();

        async Task WriteAsync(IEnumerable<string> lines)
        {
            foreach (var line in lines)
            {
                await import.Input.WriteLineAsync(line.AsMemory(), Stop);
            }

            await import.Input.FlushAsync(Stop);
        }
    });

    /// <summary>
    /// One session has a certificate. The other, and watches that share their waits at the node, have credentials and use frames.
    /// </summary>
    [Fact]
    public async Task A_region_node_killed_while_it_applies_resumes_at_its_own_revision_and_no_session_goes_back()
    {
        await using var framed = await FramedClients.CreateAsync(await shared.ReadyAsync(Stop), "hops", Patience);
        s_equalAt = null;
        await UnderWritersAsync("region", (cluster, load) => KillRegionAsync(cluster, load, framed));
    }

    private static async Task<int> KillRegionAsync(ProcessCluster cluster, Load load, FramedClients framed)
    {
        const int reads = 800;
        string[] places = ["hub-0", "eu-0", "us-0"];
        var clients = places.ToDictionary(place => place, place => cluster.Connect(Patience, place));
        HoppingSession[] sessions =
            [new(1, clients, "hops", keys: 20), new(2, places.ToDictionary(place => place, framed.Connect), "hops", keys: 20)];
        await framed.WatchAsync("eu-0", watches: 3);
        var seen = (await cluster.StatusAsync("eu-0", Stop)).Position.Revision;
        long read = 0;
        var walking = Task.WhenAll(
            sessions.Select(session => Task.Run(() => session.RunAsync(reads, () => Interlocked.Increment(ref read), Stop), Stop)));
        await Eventually.TrueAsync(
            () => Interlocked.Read(ref read) >= reads / 4 || walking.IsCompleted, "reads of the sessions", Stop, Patience);
        await load.ProgressAsync(Progress, Stop);
        Assert.False(walking.IsCompleted, "The sessions have ended before the node was killed.");
        await cluster.Nodes.KillAsync("eu-0", Stop);
        cluster.Start("eu-0");
        await cluster.ReadyAsync(Stop);
        var status = await cluster.StatusAsync("eu-0", Stop);
        Assert.True(status.Position.Revision >= seen, $"eu-0 was at {seen} before it died, and came back at {status.Position.Revision}.");
        Assert.Equal(0, status.FullCopies);
        await walking;
        List<SessionStep> steps = [.. sessions.SelectMany(session => session.TakeSteps())];
        Assert.Empty(new SessionGuarantees().Check(steps));
        var writes = steps.FindAll(step => step.Kind != SessionStepKind.Read);
        await framed.HaveHeardAsync(writes);
        foreach (var client in clients.Values)
        {
            await client.DisposeAsync();
        }

        return writes.Count;
    }

    [Fact]
    public Task A_leader_that_was_paused_while_another_was_elected_answers_no_stale_read() => UnderWritersAsync("pause", async (cluster, load) =>
    {
        var clients = cluster.Nodes.Hubs.Select(hub => cluster.Connect(Patience, hub)).ToList();
        await using var readers = new Load(clients.Count, async (reader, _) =>
        {
            // What was acknowledged before the read began must be in its answer.
            var (key, write) = s_acknowledged.MaxBy(write => write.Value.Revision);
            var entry = await clients[reader].Keyspace(Keyspace).GetAsync(key, ReadOptions.Linearizable, Stop);
            Assert.True(entry?.Revision == write.Revision, $"A linearizable read of {key} answered revision {entry?.Revision} after {write.Revision} had been acknowledged.");
        });
        await readers.ProgressAsync(10, Stop);
        var leader = await cluster.LeaderAsync(Stop);
        cluster.Nodes.Pause(leader);
        try
        {
            // The others elect a leader and go on; then the old one wakes up and believes for a moment that nothing has happened.
            await load.ProgressAsync(Progress, Stop);
        }
        finally
        {
            cluster.Nodes.Resume(leader);
        }

        await readers.ProgressAsync(30, Stop);
        await readers.StopAsync();
        foreach (var client in clients)
        {
            await client.DisposeAsync();
        }

        return 0;
    });

    [Fact]
    public Task With_all_hub_nodes_dead_regions_read_on_and_two_disks_have_all_that_was_acknowledged() => UnderWritersAsync("hubs", async (cluster, load) =>
    {
        string[] regions = ["eu-0", "us-0"];
        var clients = regions.Select(node => cluster.Connect(Patience, node)).ToList();
        var (key, before) = s_acknowledged.First();
        async Task<Revision?> FindAsync(QuicksilverClient region) => (await region.Keyspace(Keyspace).GetAsync(key, ReadOptions.Eventual, Stop))?.Revision;

        // It may have been written a moment ago.
        await Eventually.TrueAsync(
            async () => (await Task.WhenAll(clients.Select(FindAsync))).All(revision => revision == before.Revision), $"{key} in both regions", Stop, Patience);
        await using var readers = new Load(clients.Count, async (reader, _) => Assert.Equal(before.Revision, await FindAsync(clients[reader])));
        await readers.ProgressAsync(10, Stop);
        await using var impatient = cluster.Connect(TimeSpan.FromSeconds(1), "us-0");
        await clients[1].Catalog.CreateAsync("late", cancellation: Stop);
        Assert.Null(await clients[1].Keyspace("late").GetAsync("k", cancellation: Stop));
        var leader = await cluster.LeaderAsync(Stop);
        await Task.WhenAll(cluster.Nodes.Hubs.ToList().Select(hub => cluster.Nodes.KillAsync(hub, Stop)));
        await readers.ProgressAsync(200, Stop);

        // Nothing is acknowledged any more: this is what must be there.
        var promised = s_acknowledged.ToDictionary();
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(async () => await impatient.Keyspace("late").PutAsync("k", "v", cancellation: Stop));
        await cluster.RightLogsAsync(promised.Values, Stop);

        // What was acknowledged is on a majority of disks: also without the leader's.
        await PairTests.CheckPairAsync(
            cluster, [.. cluster.Nodes.Hubs.Where(hub => hub != leader)], Keyspace, promised.ToDictionary(write => write.Key, write => write.Value.Revision), "the end of all hub nodes");
        await readers.StopAsync();
        foreach (var hub in cluster.Nodes.Hubs)
        {
            cluster.Start(hub);
        }

        // The put that had no time may have been done only where its client was told that this is not known.
        await load.ProgressAsync(Progress, Stop);
        var late = await clients[1].Keyspace("late").GetAsync("k", ReadOptions.Linearizable, Stop);
        Assert.True(late is null || refusal.Outcome == WriteOutcome.Unknown, $"The put was done, and its client was told {refusal.Outcome}.");
        foreach (var client in clients)
        {
            await client.DisposeAsync();
        }

        return late is null ? 1 : 2;
    });

    [Fact(Explicit = true)]
    public Task A_hub_member_that_lost_its_disk_waits_for_its_repair_and_is_rebuilt_while_writes_go_on() => UnderWritersAsync("repair", async (cluster, load) =>
    {
        var leader = await cluster.LeaderAsync(Stop);
        var lost = cluster.Nodes.Hubs.First(hub => hub != leader);
        await cluster.Nodes.KillAsync(lost, Stop);
        Directory.Delete(cluster.Nodes.DataOf(lost), recursive: true);

        // As its supervisor does. It says what it needs, and does not have to be started once more: nobody here does that for a node that ends.
        cluster.Start(lost);
        await Eventually.TrueAsync(
            () => !cluster.Nodes.IsRunning(lost) || cluster.Nodes.LogEnd(lost, 60).Contains($"Waiting for 'qs hub repair {lost}'", StringComparison.Ordinal),
            $"{lost} that waits", Stop, Patience);
        await cluster.FollowingAsync([.. cluster.Nodes.Hubs.Where(hub => hub != lost)], Stop);
        await using var administrator = cluster.Administrator;
        var refusal = "";
        await Eventually.TrueAsync(
            async () =>
            {
                // A member that needs more than a second to answer counts as one that does not; nothing was begun then.
                refusal = await administrator.RepairAsync(NodeId.Parse(lost), force: false, Patience, Stop);
                return refusal?.Contains("does not respond", StringComparison.Ordinal) != true;
            },
            "two members that answer", Stop, Patience);
        Assert.Null(refusal);
        await administrator.WaitForMemberAsync(NodeId.Parse(lost), Patience, Stop);
        await load.ProgressAsync(Progress, Stop);
        return 0;
    });

    [Fact(Explicit = true)]
    public Task The_leader_is_replaced_by_an_empty_node_while_writes_go_on() => UnderWritersAsync("replace", async (cluster, load) =>
    {
        var old = await cluster.LeaderAsync(Stop);
        var node = NodeId.Parse(old);
        await using var administrator = cluster.Administrator;
        string? refusal = null;
        await Eventually.TrueAsync(
            async () => (refusal = await administrator.RemoveAsync(node, force: true, Patience, Stop))?.Contains("does not respond", StringComparison.Ordinal) != true,
            "two members that answer", Stop, Patience);
        Assert.Null(refusal);
        await Eventually.TrueAsync(() => !cluster.Nodes.IsRunning(old), "the end of the removed member", Stop, Patience);
        await load.ProgressAsync(Progress, Stop);

        // The new node takes the old name and ports, so that the other tests find the cluster as it was.
        Directory.Delete(cluster.Nodes.DataOf(old), recursive: true);
        cluster.Start(old);
        Assert.Null(await administrator.InviteAsync(new(node, cluster.Nodes[old].Raft!), Patience, Stop));
        await administrator.WaitForMemberAsync(node, Patience, Stop);
        Assert.Equal(3, (await administrator.MembersAsync(Patience, Stop)).Members.Count);
        return 0;
    });

    /// <summary>A fault under writers at the hub and in a region. Afterwards every node has what was acknowledged, once, and nothing else.</summary>
    /// <param name="step">First part of the keys that are written meanwhile.</param>
    /// <param name="fault">Returns how many revisions it has made itself.</param>
    private async Task UnderWritersAsync(string step, Func<ProcessCluster, Load, Task<int>> fault)
    {
        var cluster = await shared.ReadyAsync(Stop);

        // What counts is that they go on after a fault. How long the hub is away is the fault's affair.
        await using var hub = cluster.Connect(Patience);
        await using var us = cluster.Connect(Patience, "us-0");
        if (s_acknowledged.IsEmpty)
        {
            await hub.Catalog.CreateAsync(Keyspace, cancellation: Stop);
        }

        var before = s_equalAt ?? await cluster.EqualAsync(Stop);
        s_equalAt = null;
        var known = s_acknowledged.Count;
        await using var load = new Load(Writers, async (writer, number) =>
        {
            // The client goes on with one operation id until the outcome is certain; an uncertain one would throw.
            var key = $"{step}/{writer}/{number:d6}";
            var put = await (writer % 2 == 0 ? hub : us).Keyspace(Keyspace).PutAsync(key, key, cancellation: CancellationToken.None);
            s_acknowledged[key] = new(put.OperationId, put.Revision);
        });
        await load.ProgressAsync(Progress, Stop);
        var own = await fault(cluster, load);
        await load.ProgressAsync(Progress, Stop);
        await load.StopAsync();
        await cluster.ReadyAsync(Stop);
        var after = await cluster.EqualAsync(Stop);
        Assert.Equal(new(before.Value + s_acknowledged.Count - known + own), after);

        // All nodes are equal: what one of them has, all have. Of a step that failed, writes may be there that nobody has waited for.
        var rows = await us.Keyspace(Keyspace).ScanAsync(new() { PageSize = 5_000 }, Stop)
            .Where(row => row.Key.ToString() is var key && (key.StartsWith($"{step}/", StringComparison.Ordinal) || s_acknowledged.ContainsKey(key))).ToListAsync(Stop);
        Assert.Equal(
            s_acknowledged.OrderBy(write => write.Key, StringComparer.Ordinal).Select(write => (write.Key, write.Value.Revision)),
            rows.Select(row => (row.Key.ToString(), row.Entry.Revision)));
        s_equalAt = after;
        TestContext.Current.TestOutputHelper?.WriteLine($"{s_acknowledged.Count - known} writes, {s_acknowledged.Count} in all");
    }
}
