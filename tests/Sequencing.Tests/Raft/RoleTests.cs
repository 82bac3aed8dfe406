using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a member that has lost its Raft role gets a new one, or says that it cannot. Method: members over real Raft; one cannot write
/// down the term of the election that it has to begin, or all are left in the library's state without an election timer.
/// </summary>
public sealed class RoleTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("db", "*.log")]
    [InlineData("raft", "mark")]
    public async Task A_member_whose_change_of_role_failed_says_that_it_cannot_go_on(string directory, string file)
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        var leader = await hub.LeaderAsync(Stop);
        var member = hub.Members.First(member => member != leader);
        FailingDisk.RefuseWrites(Directory.GetFiles(Path.Combine(member.Path, directory), file).Max()!);
        await hub.StopAsync(leader, Stop);

        // Without it there is no majority for the third, so its turn comes whoever begins.
        var fault = await member.Engine!.Fault.WaitAsync(Eventually.Deadline, Stop);
        Assert.False(member.Engine.Sequencer.Leadership.IsLeader);
        Assert.NotNull(fault);
    }

    [Fact]
    public async Task Members_whose_election_timer_ended_elect_a_leader()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        var leader = hub.Members[0];
        var ended = new HashSet<HubMembers.Member>();
        await Eventually.TrueAsync(
            async () =>
            {
                // Another may have come to lead meanwhile, and whoever leads has no such timer.
                leader = await hub.LeaderAsync(Stop);
                foreach (var member in hub.Members.Where(member => member != leader && !ended.Contains(member)))
                {
                    if (await member.Engine!.Raft.Session!.Cluster.EnableStandbyModeAsync(Stop))
                    {
                        ended.Add(member);
                    }
                }

                return ended.Count == 2 && !ended.Contains(leader);
            },
            "two members without a timer", Stop);
        await hub.StopAsync(leader, Stop);
        await hub.LeaderAsync(Stop);
    }

    public void Dispose() => _directory.Dispose();
}
