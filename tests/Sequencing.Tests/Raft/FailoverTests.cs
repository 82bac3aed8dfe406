using System.Net;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: the end of a leader's process starts an election, without the election timeout. Method: hub engines in one process, of which only the first leader has
/// an election timeout that can end within the test.
/// </summary>
public sealed class FailoverTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_leader_that_ends_is_replaced_before_any_election_timeout(bool isPlanned)
    {
        var addresses = Enumerable.Range(0, 3).Select(i => new HubMember(NodeId.Parse($"hub-{i}"), new(IPAddress.Loopback, Ports.Free()))).ToList();

        // The library counts the start of the machine as a heartbeat, and refuses votes for up to two election timeouts after it.
        var start = TimeProvider.System.GetTimestamp();
        var timeout = TimeSpan.FromTicks(Math.Min(10 * Eventually.Deadline.Ticks, TimeProvider.System.GetElapsedTime(0, start).Ticks / 2));
        await using var hub = HubMembers.Empty(new(), timeout);
        hub.Members.AddRange(addresses.Select(address => new HubMembers.Member(address.Node, _directory.Sub(address.Node.Value))));
        var first = hub.Members[0];
        first.ElectionTimeout = HubMembers.Patient;
        await Task.WhenAll(hub.Members.Select(member => hub.RestartAsync(member, Stop, addresses)));
        await Eventually.TrueAsync(() => hub.Members.TrueForAll(member => member.Engine!.HasCaughtUp), "members that follow", Stop);
        Assert.Same(first, await hub.LeaderAsync(Stop));

        await (isPlanned ? hub.StopAsync(first, Stop) : hub.KillAsync(first));

        Assert.NotSame(first, await hub.LeaderAsync(Stop));
        Assert.InRange(TimeProvider.System.GetElapsedTime(start), TimeSpan.Zero, timeout);
    }

    public void Dispose() => _directory.Dispose();
}
