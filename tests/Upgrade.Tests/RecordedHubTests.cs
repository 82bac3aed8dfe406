using Quicksilver.Client;
using Quicksilver.Processes.Tests;
using Quicksilver.Core;
using Quicksilver.Local;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a hub of a release that was killed under load continues with today's build, and loses no acknowledged write. Method: three
/// processes on the data directories that <c>Released/record-hub.sh</c> has recorded.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class RecordedHubTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(ReleasedBuild.Version01, 3)]
    [InlineData("07-626ad589", 8)]
    [InlineData("08-7ce1909a", 9)]
    public async Task A_killed_hub_applies_the_entries_that_its_release_had_not_applied(string release, int level)
    {
        // Opening a store changes its files, so the nodes get another copy.
        using var copy = new TempDirectory();
        ReleasedBuild.Unpack(release, "killed", copy.Path);
        var members = Array.ConvertAll(Directory.GetDirectories(copy.Path), Inspect);
        Assert.Equal([level, level, level], members.Select(member => member.Progress.FeatureLevel));
        var applied = members.MaxBy(member => member.Progress.AppliedIndex).Progress;

        // Every leader that can be elected has an entry that a majority has.
        Assert.True(members.Count(member => member.Last > applied.AppliedIndex) >= 2, "No majority has an unapplied entry. Record again.");
        Assert.Contains(members, member => member.Last < applied.AppliedIndex);

        await using var cluster = await StartAsync(release, "killed");

        var rows = await ReadAcknowledgedAsync(cluster);
        Assert.Contains(rows, row => row.Revision > applied.Position.Revision);
        await AssertEachMemberVotesAsync(cluster);
    }

    /// <param name="files">What shows the stage in the directory of the member.</param>
    [Theory]
    [InlineData("join-snapshot", "joining snapshot/state")]
    [InlineData("join-log", "joining database")]
    [InlineData("join-vote", "joining raft/members")]
    [InlineData("behind", "raft/behind", Explicit = true)]
    [InlineData("catch-up", "raft/behind", Explicit = true)]
    public async Task A_join_or_catch_up_that_version_01_has_begun_is_continued(string scene, string files)
    {
        var member = "";
        await using var cluster = await StartAsync(ReleasedBuild.Version01, scene, data => member = Assert.Single(
            Directory.GetDirectories(data), one => files.Split(' ').All(file => Path.Exists(Path.Combine(one, file)))));

        await ReadAcknowledgedAsync(cluster);
        Assert.False(File.Exists(Path.Combine(member, "joining")) || File.Exists(Path.Combine(member, "raft", "behind")));
        Assert.Empty(Directory.GetDirectories(member, "set-aside-*"));
        await AssertEachMemberVotesAsync(cluster);
    }

    private static (StoreProgress Progress, LogIndex Last) Inspect(string member)
    {
        using var data = DataDirectory.Take(member);
        using var store = NodeStore.Open(data, new() { Node = NodeId.Parse(Path.GetFileName(member)) });
        using var log = RaftLogStore.Open(store, data.RaftPath);
        return (store.Progress, log.ReadAll().Last().Index);
    }

    /// <summary>The Raft logs have the addresses of the recording.</summary>
    internal static ClusterOptions AtRecordedAddresses(ClusterOptions options) =>
        options with { Addresses = ["127.240.0.1", "127.240.0.2", "127.240.0.3"], BasePort = 29_100 };

    /// <summary>Waits until each member has applied the entry that raises an old hub.</summary>
    internal static Task AwaitBaselineAsync(ProcessCluster cluster) => Task.WhenAll(cluster.Nodes.Hubs.Select(hub => Eventually.AnswerAsync(
        () => cluster.StatusAsync(hub, Stop), $"the baseline at {hub}", Stop, status => status.FeatureLevel == FeatureLevels.Baseline)));

    /// <param name="inspect">Gets the folder of the data directories, before a node starts.</param>
    private static Task<ProcessCluster> StartAsync(string release, string scene, Action<string>? inspect = null) =>
        ProcessCluster.StartAsync(
            Stop, regions: [], place: AtRecordedAddresses,
            prepare: nodes =>
            {
                var data = Path.GetDirectoryName(nodes.DataOf("hub-0"))!;
                ReleasedBuild.Unpack(release, scene, data);
                inspect?.Invoke(data);
                return Task.CompletedTask;
            });

    /// <summary>Checks that the members are raised and equal and have each acknowledged write, and returns all entries of the load.</summary>
    private static async Task<IEnumerable<Entry>> ReadAcknowledgedAsync(ProcessCluster cluster)
    {
        await using var client = cluster.Connect(ChildProcess.Limit);
        var rows = await client.Keyspace(Load.Keyspace).ScanAsync(new() { PageSize = 5_000, Read = ReadOptions.Linearizable }, Stop)
            .ToDictionaryAsync(row => row.Key.ToString(), row => row.Entry, cancellationToken: Stop);
        var acknowledged = await File.ReadAllLinesAsync(cluster.Nodes.DataOf("acknowledged"), Stop);
        Assert.NotEmpty(acknowledged);

        // A key is WRITER-NUMBER, and its value is WRITER.
        Assert.All(acknowledged, key => Assert.Equal(key.Split('-')[0], rows.GetValueOrDefault(key)?.Text));
        await AwaitBaselineAsync(cluster);
        await cluster.EqualAsync(Stop);
        return rows.Values;
    }

    /// <summary>Without the leader, a write needs both other members.</summary>
    private static async Task AssertEachMemberVotesAsync(ProcessCluster cluster)
    {
        await cluster.Nodes.KillAsync(await cluster.LeaderAsync(Stop), Stop);
        await using var client = cluster.Connect(ChildProcess.Limit, [.. cluster.Nodes.Hubs.Where(cluster.Nodes.IsRunning)]);
        var put = await client.Keyspace(Load.Keyspace).PutAsync("today", "written", cancellation: Stop);
        Assert.Equal(CommitStatus.Committed, put.Status);
    }
}
