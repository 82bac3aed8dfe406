using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: a replica that does not apply enforces what its upstream has removed, and grants nothing new. Method: real stores, of
/// which the test decides what they apply; source and follower call each other directly, with one row per page and a fast
/// clock.
/// </summary>
public sealed class AccessFollowerTests : IDisposable
{
    private const string Certificate = "0123456789abcdef";

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private ReplicaStore _replica;

    public AccessFollowerTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.JudgePrincipals();
        _hub.RaiseTo(4);
        _hub.Apply(_hub.Allow("web", "key a\nkey b\nread flags\n"), _hub.Allow("gone", "key c\nread flags\n"));
        _replica = new(_directory.Sub("eu"));
        CatchUp(_replica.Store);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string FilePath => Path.Combine(_replica.Store.Path, AccessCopyFile.FileName);

    private sealed class FastClock : TimeProvider
    {
        private const int Factor = 100;

        public override long GetTimestamp() => System.GetTimestamp() * Factor;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            System.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? dueTime / Factor : dueTime, period);
    }

    private sealed class Upstream(NodeStore store) : IAccessGrain
    {
        private readonly AccessSource _source = new(store, new FastClock(), Stop) { PageBytes = 1 };

        public int Pages { get; private set; }

        public ValueTask<AccessVersion> Wait(AccessVersion seen) => _source.WaitAsync(seen);

        public ValueTask<AccessPage> Read(Payload start)
        {
            Pages++;
            return new(_source.Read(start));
        }
    }

    private void CatchUp(NodeStore store, long? upTo = null) => new PageApplier(store).Apply(
        Pages.Of(_hub, store.Progress.Position.Revision.Value + 1, (upTo ?? _hub.Store.Progress.Position.Revision.Value) + 1));

    private static AccessFollower FollowerOf(NodeStore store) =>
        new(store, () => null, new FastClock(), NullLogger<AccessFollower>.Instance);

    /// <summary>Returns the number of pages that were copied.</summary>
    private static async Task<int> FollowAsync(NodeStore store, NodeStore upstream)
    {
        var source = new Upstream(upstream);
        await using var follower = FollowerOf(store);
        await follower.FollowAsync(source, Stop);
        follower.Persist();
        return source.Pages;
    }

    /// <summary>Keys and rights in force; null if the principal is not known.</summary>
    private static string? RuleOf(NodeStore store, string principal)
    {
        using var view = store.AcquireView();
        var policy = store.Access.Of(view)!;
        return policy.FindRule(principal) is { } rule ? string.Join(", ", [.. rule.Keys, .. policy.Of(principal, default).Lines]) : null;
    }

    private void Remove() => Assert.All(
        _hub.Apply(
            _hub.Allow("web", "key b\nkey d\nread flags/shop/\nread other\n"), _hub.Commands.Delete(HubStore.Access, "principal/gone"),
            _hub.Allow("new", "key e\nread flags\n"), _hub.Commands.Put(HubStore.Access, RevocationRows.Prefix + Certificate, "shop")),
        outcome => Assert.Equal(CommitKind.Committed, outcome.Kind));

    private static void AssertRemoved(NodeStore store)
    {
        Assert.Equal("b, read flags/shop/", RuleOf(store, "web"));
        Assert.Null(RuleOf(store, "gone"));
        Assert.Null(RuleOf(store, "new"));
        Assert.Equal([Certificate], store.Access.Upstream.AheadOf(store.Progress)!.Revoked);
    }

    private void Restart()
    {
        _replica.Dispose();
        _replica = new(_directory.Sub("eu"));
    }

    [Fact]
    public void A_replica_that_enforces_rows_which_it_has_not_applied_does_not_adopt_a_restored_history()
    {
        var store = _replica.Store;
        Assert.True(store.MayAdopt());
        var later = store.Progress.Position with { Revision = store.Progress.Position.Revision.Next };
        store.Access.Upstream.Set(AccessCopy.Of(new(store.Progress.Cluster, later, default), default));
        Assert.False(store.MayAdopt());
    }

    [Fact]
    public async Task Removals_are_in_force_over_relays_and_restarts_until_the_store_has_them()
    {
        using var edge = new ReplicaStore(_directory.Sub("edge"));
        using var stale = new ReplicaStore(_directory.Sub("stale"));
        CatchUp(edge.Store);
        _hub.ApplyOne(_hub.Allow("web", "key a\nkey b\nread flags\nwrite flags\n"));
        CatchUp(stale.Store);
        Remove();
        _replica.FreeBytes = 0;
        await FollowAsync(_replica.Store, _hub.Store);
        await FollowAsync(edge.Store, _replica.Store);
        AssertRemoved(edge.Store);
        Assert.Equal(_hub.Store.Progress.Position, edge.Store.Access.EnforcedAt(edge.Store.Progress));

        // Neither an upstream that lags nor a part of the log takes them back.
        Restart();
        Assert.Equal(0, await FollowAsync(_replica.Store, stale.Store));
        CatchUp(_replica.Store, stale.Store.Progress.Position.Revision.Value);
        AssertRemoved(_replica.Store);

        CatchUp(_replica.Store);
        Assert.Equal("e, read flags", RuleOf(_replica.Store, "new"));
        await FollowAsync(_replica.Store, _hub.Store);
        Assert.False(File.Exists(FilePath));
    }

    [Fact]
    public async Task Nothing_is_copied_while_the_rights_are_unchanged()
    {
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        Assert.Equal(0, await FollowAsync(_replica.Store, _hub.Store));
        Remove();
        Assert.Equal(3, await FollowAsync(_replica.Store, _hub.Store));
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "w"));
        Assert.Equal(0, await FollowAsync(_replica.Store, _hub.Store));
    }

    [Fact]
    public async Task Rights_of_a_restored_hub_replace_later_ones_of_the_old_history()
    {
        using var old = new ReplicaStore(_directory.Sub("old"));
        using var restored = new HubStore(_directory.Sub("restored"));
        restored.JudgePrincipals();
        restored.ApplyOne(restored.Allow("gone", "key c\nread flags\n"));
        restored.PretendRestore();
        Remove();
        CatchUp(old.Store);
        await FollowAsync(_replica.Store, _hub.Store);

        // As the link does when it connects.
        _replica.Store.Fence.HearFromUpstream(restored.Store.Progress.Cluster, restored.Store.Progress.Position.History);
        await FollowAsync(_replica.Store, restored.Store);
        await FollowAsync(_replica.Store, old.Store);
        Assert.Null(RuleOf(_replica.Store, "web"));
        Assert.Equal("c, read flags", RuleOf(_replica.Store, "gone"));

        // If the restore was a mistake, the old history counts again, also at a node that has the restored data.
        foreach (var store in new[] { _replica.Store, restored.Store })
        {
            store.Fence.Dismiss(restored.Store.Progress.Position.History);
            await FollowAsync(store, _hub.Store);
            Assert.Null(RuleOf(store, "gone"));
        }
    }

    [Fact]
    public async Task A_copy_that_cannot_be_saved_is_in_force_and_is_saved_later()
    {
        Remove();
        var obstacle = Directory.CreateDirectory(FilePath + ".partial");
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => FollowAsync(_replica.Store, _hub.Store));
        AssertRemoved(_replica.Store);
        Assert.False(File.Exists(FilePath));

        obstacle.Delete();
        await FollowAsync(_replica.Store, _hub.Store);
        Restart();
        AssertRemoved(_replica.Store);
    }

    [Fact]
    public void File_has_its_golden_bytes_and_every_changed_byte_is_found()
    {
        var rows = new ByteWriter();
        AccessRowBlock.WriteRow(rows, "certificate/0123456789abcdef"u8, "shop"u8);
        AccessRowBlock.WriteRow(rows, "principal/web"u8, "key a\nread flags\n"u8);
        var version = new AccessVersion(new(1, 2), new(LogId.Main, new(3, 4), new(5)), new(6, 7));
        var golden = Golden.Check("access-copy", AccessCopy.Of(version, rows.WrittenMemory).ToFile().Span);
        Assert.Equal(version, AccessCopy.FromFile(golden).Version);
        for (var i = 0; i < golden.Length; i++)
        {
            golden[i] ^= 1;
            Assert.Throws<MalformedDataException>(() => AccessCopy.FromFile(golden));
            golden[i] ^= 1;
        }
    }

    [Theory]
    [InlineData("role r", "read flags", "read flags", "", "read flags")]
    [InlineData("role r", "read flags", "role r", "read flags/a/", "read flags/a/")]
    [InlineData("read flags", "", "evaluate flags", "", "evaluate flags")]
    [InlineData("read f*", "", "read flags\nwrite flags\noperate", "", "read flags")]
    [InlineData("read flags\nexpires 20", "", "read flags\nexpires 5", "", "")]
    [InlineData("read flags\nexpires 5", "", "read flags", "", "")]
    public void A_narrowed_policy_has_the_rights_that_both_give(
        string rule, string role, string laterRule, string laterRole, string expected)
    {
        static AccessPolicy Of(string rule, string role) =>
            AccessPolicy.Empty.WithPut("principal/p"u8, Encoding.ASCII.GetBytes(rule)).WithPut("role/r"u8, Encoding.ASCII.GetBytes(role));
        Assert.Equal(expected, string.Join(", ", Of(rule, role).NarrowedBy(Of(laterRule, laterRole)).Of("p", new(10)).Lines));
    }

    public void Dispose()
    {
        _replica.Dispose();
        _hub.Dispose();
        _directory.Dispose();
    }
}
