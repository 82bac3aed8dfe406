using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: members that are far apart commit what near ones commit, and one that was away catches up. Method: hub engines in one
/// process, and before each a proxy that delays, and carries so little that the largest transaction takes longer than an election timeout.
/// </summary>
public sealed class DistanceTests : IDisposable
{
    private const int BytesPerSecond = 4 << 20;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    [Fact]
    public Task Members_that_are_far_apart_commit_the_largest_transactions_and_catch_up() => CommitApartAsync(200);

    [Theory(Explicit = true)]
    [InlineData(20)]
    [InlineData(80)]
    public Task Members_at_other_distances_do_so_too(int roundTripMilliseconds) => CommitApartAsync(roundTripMilliseconds);

    private async Task CommitApartAsync(int roundTripMilliseconds)
    {
        await using var hub = await HubMembers.StartApartAsync(_directory, 3, TimeSpan.FromMilliseconds(roundTripMilliseconds), BytesPerSecond, Stop);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        var follower = hub.Members.First(member => member != hub.Leader);
        await hub.StopAsync(follower, Stop);

        var value = new byte[Limits.MaxValueBytes];
        new Random(roundTripMilliseconds).NextBytes(value);
        Assert.Equal(CommitOutcome.Committed(new(2)), (await hub.CommitAsync([commands.Transaction(new(1), [Mutation.Put("value", value)])], Stop))[0]);
        var four = Enumerable.Range(0, 4).Select(i => Mutation.Put($"k{i}", value.AsMemory(0, value.Length - 100)));
        Assert.Equal(CommitOutcome.Committed(new(3)), (await hub.CommitAsync([commands.Transaction(new(1), [.. four])], Stop))[0]);

        await hub.RestartAsync(follower, Stop);
        await hub.WaitForEqualAsync(new(3), Stop);
    }

    public void Dispose() => _directory.Dispose();
}
