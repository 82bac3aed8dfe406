using Microsoft.Extensions.Time.Testing;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: a region that cannot ask the hub tells at once who has no right, by what it knows, and asks only others to try again. Method: all that answers
/// clients on a node, over a real store and without a hub.
/// </summary>
public sealed class CutOffRightsTests : IDisposable
{
    private static readonly ReadRequirement Linearizable = new(ReadConsistency.Linearizable, default, default, false);

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;

    public CutOffRightsTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.JudgePrincipals();
        _hub.ApplyOne(_hub.Allow("web", "write flags/shop/\n"));
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private NodeCalls CallsOf(NodeRole role) => CallsOf(role, new HubLogClock(_hub.Store, () => true, TimeProvider.System), TimeProvider.System);

    private NodeCalls CallsOf(NodeRole role, ILogClock clock, TimeProvider time) => new NodeAnswers(
        new(NodeId.Parse("n-0"), role, RegionName.Parse("eu"), "eu:1", [], _hub.Store, clock) { Time = time }, new Nobody(), new Nobody(), new(), time, Stop).Calls;

    [Theory]
    [InlineData(NodeRole.Replica, CommitKind.Denied, CommitKind.KeyspaceNotFound)]
    [InlineData(NodeRole.Hub, CommitKind.Unavailable, CommitKind.Unavailable)]
    internal async Task A_write_without_a_right_is_refused(NodeRole role, CommitKind denied, CommitKind hidden)
    {
        async Task<CommitKind[]> CommitAsync(string? principal)
        {
            var block = CommandBatch.Pack([.. new[] { "shop/a", "pay" }.Select(key => _hub.Commands.Put(HubStore.Flags, key, "v"))]);
            return [.. (await CallsOf(role).CommitAsync(new(HubStore.Flags, 0), new(block) { OnBehalf = principal }, Stop)).Outcomes.Select(outcome => outcome.Kind)];
        }

        Assert.Equal([CommitKind.Unavailable, denied], await CommitAsync("web"));
        Assert.Equal([hidden, hidden], await CommitAsync("nobody"));
        Assert.Equal([CommitKind.Unavailable, CommitKind.Unavailable], await CommitAsync(null));
    }

    /// <summary>A write looks for its keyspace at the hub where the region does not show one.</summary>
    [Theory]
    [InlineData("web", "flags", ReadStatus.Unavailable)]
    [InlineData("web", "nosuch", ReadStatus.KeyspaceNotFound)]
    [InlineData("nobody", "flags", ReadStatus.KeyspaceNotFound)]
    [InlineData(null, "nosuch", ReadStatus.Unavailable)]
    internal async Task Nobody_waits_for_the_hub_to_hear_of_a_keyspace_that_he_may_not_know(string? principal, string keyspace, ReadStatus expected) =>
        Assert.Equal(expected, (await CallsOf(NodeRole.Replica).ResolveAsync(KeyspaceName.Parse(keyspace), Linearizable with { OnBehalf = principal }, Stop)).Status);

    /// <summary>It does not know log time then.</summary>
    [Fact]
    public async Task Rights_end_also_in_a_region_that_has_heard_nothing_since_it_started()
    {
        var (time, block) = (new FakeTimeProvider(DateTimeOffset.FromUnixTimeMilliseconds(_hub.Now.Value)), ReadBlocks.PackKeys([Key.From("k")]));
        _hub.ApplyOne(_hub.Allow("guest", $"read flags\nexpires {_hub.Now.Value + 1_000}\n"));
        var calls = CallsOf(NodeRole.Replica, new ReplicaLogClock(_hub.Store, time), time);
        async Task<ReadStatus> ReadAsync() =>
            (await calls.GetManyAsync(new(HubStore.Flags, 0), new(new(ReadConsistency.Session, default, default, false) { OnBehalf = "guest" }, block), Stop)).Status;

        Assert.Equal(ReadStatus.Ok, await ReadAsync());
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(ReadStatus.KeyspaceNotFound, await ReadAsync());
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
