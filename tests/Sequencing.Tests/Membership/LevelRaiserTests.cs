using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a leader raises an old hub as soon as that is safe, and until then lets nothing into the log that a member may not apply.
/// Method: real members form a hub at a low level, and restart as newer builds.
/// </summary>
public sealed class LevelRaiserTests : IDisposable
{
    /// <summary>Long enough that a busy machine does not make the old member the leader.</summary>
    private static readonly TimeSpan s_election = TimeSpan.FromSeconds(1);

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(FeatureLevels.LowestWritable - 1, CommitKind.Unavailable)]
    [InlineData(FeatureLevels.LowestWritable, CommitKind.Committed)]
    internal async Task The_level_stays_while_a_member_is_down_or_too_old(int level, CommitKind expected)
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, new() { SupportedFeatureLevel = level }, s_election);
        var (last, commands) = (hub.Members[2], new Commands(hub.LogTime));
        await UpgradeAsync(hub, hub.Members[..2]);
        await AwaitObstacleAsync(hub, "'hub-2' does not respond");
        await hub.RestartAsync(last, Stop);
        var leader = await AwaitObstacleAsync(hub, "'hub-2' runs version");

        var outcome = (await leader.Sequencer.CommitAsync([commands.Create("early")], Stop))[0];
        Assert.Equal(expected, outcome.Kind);
        Assert.Equal(!outcome.IsSuccess, outcome.Problem?.Contains("'hub-2' runs version", StringComparison.Ordinal) == true);
        var joining = new HubMember(NodeId.Parse("hub-3"), new(System.Net.IPAddress.Loopback, Ports.Free()));
        Assert.Equal(outcome.IsSuccess, await leader.InviteAsync(joining, Stop) is null);
        Assert.All(hub.Members, member => Assert.True(member.Store!.Progress.FeatureLevel <= level));

        // The last release is enough.
        await hub.StopAsync(last, Stop);
        last.FeatureLevel = FeatureLevels.Baseline;
        await hub.RestartAsync(last, Stop);
        await AwaitBaselineAsync(hub);
        await hub.WaitForEqualAsync((await hub.CommitAsync([commands.Create("late")], Stop))[0].Revision, Stop);
    }

    [Fact]
    public async Task The_repair_of_a_lost_member_lets_the_others_raise_the_level()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, new() { SupportedFeatureLevel = FeatureLevels.Guards }, s_election);
        var lost = hub.Members[2];
        await UpgradeAsync(hub, hub.Members[..2]);
        var leader = await AwaitObstacleAsync(hub, "qs hub repair hub-2");

        Assert.Null(await leader.RemoveAsync(lost.Node, invite: true, Stop));
        await AwaitBaselineAsync(hub);

        Directory.Delete(lost.Path, recursive: true);
        lost.FeatureLevel = FeatureLevels.Supported;
        await hub.RestartAsync(lost, Stop);
        await AwaitBaselineAsync(hub);
        await hub.WaitForEqualAsync((await hub.CommitAsync([new Commands(hub.LogTime).Create("flags")], Stop))[0].Revision, Stop);
    }

    [Theory]
    [InlineData("""{"description":"$ref","type":"string"}""", false)]
    [InlineData("""{"definitions":{"text":{"type":"string"}},"$ref":"#/definitions/text","maxLength":3}""", true)]
    public async Task A_schema_that_may_accept_more_afterwards_keeps_the_level(string schema, bool isKept)
    {
        await using var hub = await HubMembers.StartAsync(_directory, 1, Stop, new() { SupportedFeatureLevel = FeatureLevels.Guards });
        var (member, commands, batcher) = (await hub.LeaderAsync(Stop), new Commands(hub.LogTime), new ProposalBatcher(new(), 7));

        // As the leader of version 0.1 has written it.
        batcher.Enqueue(new([commands.Create(GuardPolicy.Keyspace.Value), commands.Put(new(1), "shop", $"schema {schema}\n")], 0));
        await member.Engine!.Raft.ProposeAsync(batcher.MakeEntry(member.Store!.Progress, hub.LogTime)!.Entry, Stop);
        await hub.WaitForEqualAsync(new(2), Stop);
        await UpgradeAsync(hub, [member]);

        if (isKept)
        {
            var leader = await AwaitObstacleAsync(hub, "may accept more values afterwards: shop");
            Assert.Equal(FeatureLevels.Guards, member.Store!.Progress.FeatureLevel);

            // As 'qs hub upgrade' does.
            Assert.Null(await LevelRaiser.RaiseAsync(leader.Sequencer, FeatureLevels.Guards, FeatureLevels.Baseline, Stop));
        }

        await AwaitBaselineAsync(hub);
    }

    public void Dispose() => _directory.Dispose();

    /// <summary>Kills all members, and starts some of them as today's build.</summary>
    private static async Task UpgradeAsync(HubMembers hub, List<HubMembers.Member> started)
    {
        await Task.WhenAll(hub.Members.Select(hub.KillAsync));
        started.ForEach(member => member.FeatureLevel = FeatureLevels.Supported);
        await Task.WhenAll(started.Select(member => hub.RestartAsync(member, Stop)));
    }

    private static async Task<HubEngine> AwaitObstacleAsync(HubMembers hub, string text)
    {
        HubEngine? leader = null;
        await Eventually.TrueAsync(
            () => (leader = hub.Leader?.Engine)?.Levels.Obstacle?.Contains(text, StringComparison.Ordinal) == true, text, Stop);
        return leader!;
    }

    private static Task AwaitBaselineAsync(HubMembers hub) => Eventually.TrueAsync(
        () => hub.Members.TrueForAll(member => member.Store is null or { Progress.FeatureLevel: FeatureLevels.Baseline }),
        "the baseline on all members that run", Stop);
}
