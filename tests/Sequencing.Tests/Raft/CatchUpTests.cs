using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a member that was away does not count as back before it has what was written meanwhile. Method: members that are stopped and started again.
/// </summary>
public sealed class CatchUpTests : IDisposable
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task A_member_has_caught_up_when_it_has_what_was_committed_while_it_was_away()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        await Eventually.TrueAsync(() => hub.Members.TrueForAll(member => member.Engine!.HasCaughtUp), "a new hub without arrears", Stop);

        var away = hub.Members.First(member => member != hub.Leader);
        await hub.StopAsync(away, Stop);
        var last = Revision.None;
        for (var i = 0; i < 200; i++)
        {
            last = (await hub.CommitAsync([commands.Put(new(1), $"k{i}", new string('v', 20_000))], Stop))[0].Revision;
        }

        await hub.RestartAsync(away, Stop);
        await Eventually.TrueAsync(() => away.Engine!.HasCaughtUp, "a member that is back", Stop);
        Assert.True(away.Store!.Progress.Position.Revision >= last);
    }

    [Fact]
    public async Task A_member_without_a_leader_has_not_caught_up_until_there_is_one()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        await Task.WhenAll(hub.Members.Select(member => hub.StopAsync(member, Stop)));
        await hub.RestartAsync(hub.Members[0], Stop);
        Assert.False(hub.Members[0].Engine!.HasCaughtUp);
        Assert.Null(hub.Members[0].Engine!.Clock.Age);
        await hub.RestartAsync(hub.Members[1], Stop);
        await Eventually.TrueAsync(() => hub.Members[..2].TrueForAll(member => member.Engine!.HasCaughtUp), "a majority that is back", Stop);

        await Eventually.TrueAsync(() => hub.Members[0].Engine!.Clock.Age == TimeSpan.Zero, "a leader", Stop);

        // What it had it keeps: without a leader it serves on, and says that it gets older.
        await hub.StopAsync(hub.Members[1], Stop);
        await Eventually.TrueAsync(() => hub.Members[0].Engine!.Clock.Age > TimeSpan.FromSeconds(1), "a member that hears from nobody", Stop);
        Assert.True(hub.Members[0].Engine!.HasCaughtUp);
    }

    public void Dispose() => _directory.Dispose();
}
