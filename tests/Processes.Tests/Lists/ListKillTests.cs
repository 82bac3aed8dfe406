using Quicksilver.Cluster;
using Quicksilver.Local;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: no get, scan, watch or table sees a mixture of two lists, and the outcome that a job reports is true, whichever process dies
/// at whichever stage of a bulk transaction. Method: real processes, and SIGKILL of each at each stage. Job and reader use a region.
/// </summary>
[Collection(SharedProcessCluster.Collection)]
public sealed class ListKillTests(SharedProcessCluster shared)
{
    private const string Keyspace = "killed-list";
    private const string Region = "eu-0";

    private enum Stage
    {
        DuringUpload = 0,
        BeforeCommit = 1,
        DuringCommit = 2,
        AfterCommit = 3,
    }

    private enum Victim
    {
        Leader = 0,
        Job = 1,
        Reader = 2,
        Region = 3,
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_list_changes_as_a_whole_if_any_process_is_killed_at_any_stage()
    {
        var cluster = await shared.ReadyAsync(Stop);
        await using var hub = cluster.Connect(ChildProcess.Limit);
        await hub.Catalog.CreateAsync(Keyspace, cancellation: Stop);
        await using var link = new TcpProxy(ClusterLayout.Port(cluster.Nodes[Region].Gateway));
        await using var story = new ListStory(cluster, Keyspace, new(Limits.MaxMutations + 1, 40)) { JobGateway = link.Address };
        story.StartReader(Region);
        await story.ReachAsync((await story.WriteAsync()).Version);
        foreach (var stage in Enum.GetValues<Stage>())
        {
            foreach (var victim in Enum.GetValues<Victim>())
            {
                var start = TimeProvider.System.GetTimestamp();
                await StrikeAsync(cluster, story, link, stage, victim);
                var (write, read) = (story.Writes[^1], await story.ReadAsync());
                var took = TimeProvider.System.GetElapsedTime(start);
                TestContext.Current.TestOutputHelper?.WriteLine($"{victim} killed {stage}: {write}, {read}, {took.TotalSeconds:0.0} s");

                // A job that lives gets through. The commit of a dead one may still apply, so its readers are not waited for.
                Assert.True(victim == Victim.Job || write.Outcome == WriteOutcome.Committed, $"{victim} killed {stage}: {write}");
                if (write.Outcome == WriteOutcome.Committed)
                {
                    Assert.Equal((write.Version, write.Revision), (read.Version, read.Revision));
                    await story.ReachAsync(write.Version);
                }
            }
        }

        await story.ReachAsync((await story.WriteAsync()).Version);
        Assert.Empty(ListChecks.All(story.Writes, story.Reads));
        await cluster.ReadyAsync(Stop);
        await cluster.EqualAsync(Stop);
        await hub.Catalog.DeleteAsync(Keyspace, Stop);
    }

    private static async Task StrikeAsync(ProcessCluster cluster, ListStory story, TcpProxy link, Stage stage, Victim victim)
    {
        var node = victim == Victim.Leader ? await LeaderOfAllAsync(cluster) : Region;
        await story.BeginAsync(stage == Stage.DuringUpload ? ListStory.FirstPart : ListStory.LastPart);
        if (stage == Stage.DuringCommit)
        {
            // The commit passes and its answer does not, so the kill is not too late for the job.
            var sent = link.BytesToServers;
            link.Set(ProxyMode.Open, ProxyMode.Hole);
            await story.ReleaseAsync();
            await Eventually.TrueAsync(() => link.BytesToServers > sent, "the commit", Stop);
        }
        else if (stage == Stage.AfterCommit)
        {
            await story.ReleaseAsync();
            await story.EndAsync();
        }

        await (victim switch
        {
            Victim.Job => story.KillJobAsync(
                stage switch { < Stage.DuringCommit => WriteOutcome.NotCommitted, Stage.DuringCommit => WriteOutcome.Unknown, _ => null }),
            Victim.Reader => story.KillReaderAsync(Region),
            _ => cluster.Nodes.KillAsync(node, Stop),
        });
        link.Heal();
        cluster.StartEnded();
        if (victim != Victim.Job && stage != Stage.AfterCommit)
        {
            await (stage == Stage.DuringCommit ? Task.CompletedTask : story.ReleaseAsync());
            await story.EndAsync();
        }
    }

    /// <summary>Waits for the member that was killed last, so that a majority survives the leader.</summary>
    private static async Task<string> LeaderOfAllAsync(ProcessCluster cluster)
    {
        await cluster.ReadyAsync(Stop);
        return await cluster.LeaderAsync(Stop);
    }
}
