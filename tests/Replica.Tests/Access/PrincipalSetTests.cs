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
/// Goal: a caller has what each of its principals has now, and a right that is added takes nothing away. Method: the handlers of a
/// region that has never heard from the hub, over the store that also applies its writes.
/// </summary>
public sealed class PrincipalSetTests : IDisposable, ICommitRouter
{
    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private readonly NodeContext _node;
    private readonly NodeCalls _calls;
    private Action? _beforeApply;

    public PrincipalSetTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.JudgePrincipals();
        _hub.RaiseTo(FeatureLevels.Trust);
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Access, "issuer/idp", "url https://127.0.0.1:1\naudience qs\n"));
        var time = new FakeTimeProvider(DateTimeOffset.FromUnixTimeMilliseconds(_hub.Now.Value));
        var clock = new ReplicaLogClock(_hub.Store, time);
        _node = new(NodeId.Parse("eu-0"), NodeRole.Replica, RegionName.Parse("eu"), "eu:1", [], _hub.Store, clock) { Time = time };
        _calls = new NodeAnswers(_node, new Nobody(), new Nobody(), new(), time, Stop).Calls;
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private AccessPolicy Policy => new AccessGate(_node).Current()!;

    [Theory]
    [InlineData("", ReadStatus.Ok, null)]
    [InlineData("expires 1", ReadStatus.Denied, QuicksilverErrorCode.AccessDenied)]
    [InlineData("fresh 1000", ReadStatus.NotYet, QuicksilverErrorCode.NotYet)]
    [InlineData(null, ReadStatus.Denied, QuicksilverErrorCode.AccessDenied)]
    internal async Task A_member_that_ends_takes_only_its_own_rights(string? line, ReadStatus read, QuicksilverErrorCode? admin)
    {
        var ada = Trust("read flags/a", $"read flags/b\noperate\n{line}");
        if (line is null)
        {
            _hub.ApplyOne(_hub.Commands.Delete(HubStore.Access, "trust/b"));
        }

        Assert.Equal((ReadStatus.Ok, read), (await ReadAsync(ada, "a"), await ReadAsync(ada, "b")));
        var refusal = Record.Exception(() => Assert.Equal("b/ada", new AdminGate(_node).Require(ada, AdminOperation.SeeCluster)));
        Assert.Equal(admin, ((QuicksilverException?)refusal)?.Code);
        _hub.ApplyOne(_hub.Commands.DeletePrefix(HubStore.Access, "trust/"));
        Assert.Equal(ReadStatus.CredentialRefused, await ReadAsync(ada, "a"));
    }

    [Theory]
    [InlineData("read flags", 5, null)]
    [InlineData("write x\nwrites 9\ncalls 2", 9, 7)]
    [InlineData("write x", null, null)]
    [InlineData("write x\nexpires 1", 5, 7)]
    public void Limits_are_the_widest_of_the_members_that_can_use_them(string other, int? writes, int? calls)
    {
        var ada = Trust("write flags\nwrites 5\ncalls 7", other);
        var limits = Policy.FindRule(ada.Principal, _hub.Now)!;
        Assert.Equal((writes, calls), (limits.MaxWrites, limits.MaxCalls));
    }

    [Fact]
    public async Task Write_is_committed_once_while_its_right_moves_between_members()
    {
        var (ada, put) = (Trust("write flags", "read flags"), _hub.Commands.Put(HubStore.Flags, "k", "v"));
        _beforeApply = () => Trust("read flags", "write flags");
        var first = await CommitAsync(ada, put);
        Assert.Equal(CommitKind.Committed, first.Kind);
        Trust("write flags", "read flags");
        Assert.Equal(first, await CommitAsync(ada, put));
    }

    [Fact]
    public async Task Write_that_needs_two_members_needs_level_6_and_both_rules_at_apply()
    {
        var ada = Trust("write flags/a", "write flags/b");
        ReadOnlyMemory<byte> Both() => _hub.Commands.Transaction(HubStore.Flags, [Mutation.Delete("a"), Mutation.Delete("b")]);
        Assert.Contains("qs hub upgrade", (await CommitAsync(ada, Both())).Problem, StringComparison.Ordinal);
        _hub.RaiseTo(FeatureLevels.PrincipalSets);
        Assert.Equal(CommitKind.Committed, (await CommitAsync(ada, Both())).Kind);
        _beforeApply = () => _hub.ApplyOne(_hub.Commands.Delete(HubStore.Access, "trust/b"));
        Assert.Equal(CommitKind.Denied, (await CommitAsync(ada, Both())).Kind);
    }

    [Fact]
    public async Task Reader_keeps_its_name_when_it_gains_a_principal()
    {
        var (ada, progress) = (Trust("read flags", "read flags"), _hub.Store.Progress);
        var cursor = default(WatchCursor) with { Cluster = progress.Cluster, Keyspace = HubStore.Flags, Position = progress.Position };
        foreach (var principal in new[] { "b", ada.Principal })
        {
            await new ReaderIntake(_node, _calls)
                .TakeAsync(KeyspaceName.Parse("flags"), new("id", "web", cursor, true, "", false), principal, null, Stop);
        }

        Assert.Equal((false, true), (_node.Readers.Has("a", "id"), _node.Readers.Has("b", "id")));
    }

    [Fact]
    public void Maintain_changes_no_outcome_below_level_6_and_then_only_writes_the_shard_tables()
    {
        var (grant, tables) = (_hub.Allow("ops", "role quicksilver.right.maintain\n"), ShardTable.Keyspace.Value);
        CommitKind AsOps(ReadOnlyMemory<byte> command) => _hub.ApplyOne(Commands.As("ops", command)).Kind;
        Assert.Equal(CommitKind.Committed, _hub.ApplyOne(grant).Kind);
        Assert.Equal(CommitKind.Denied, AsOps(_hub.Commands.Create(tables)));
        _hub.RaiseTo(FeatureLevels.AdminRights);
        Assert.Equal(CommitKind.Committed, AsOps(_hub.Commands.Create(tables)));
        Assert.Equal(CommitKind.Committed, AsOps(_hub.Commands.Put(new(3), "eu", "table")));
        Assert.Equal(CommitKind.Denied, AsOps(_hub.Commands.Drop(tables)));

        var narrowed = Policy.NarrowedBy(Policy.WithPut("principal/ops"u8, "operate\n"u8)).Of("ops", _hub.Now);
        Assert.Equal((true, false), (narrowed.May(AccessRight.Read, tables, []), narrowed.May(AccessRight.Write, tables, [])));
    }

    [Fact]
    public async Task A_grant_hides_no_history_if_the_earlier_rights_are_older_than_the_log()
    {
        // At its feature level this store keeps no rows from before its log, like that of a region.
        using var region = new HubStore(_directory.Sub("eu"));
        region.JudgePrincipals();
        region.ApplyOne(region.Allow("in-place-of-the-issuer", ""));
        foreach (var store in new[] { _hub, region })
        {
            store.ApplyOne(store.Allow("team", "read flags/own"));
            store.Store.CutLog(store.Store.Progress.Position.Revision.Next, Stop);
            store.Apply([.. new[] { "own", "own", "new", "new" }.Select(key => store.Commands.Put(HubStore.Flags, key, "v"))]);
            store.ApplyOne(store.Allow("team", "read flags"));
        }

        var node = new PastNode(region.Store, TimeProvider.System, new(_hub.Store, TimeProvider.System));
        await using var client = node.Connect(TimeProvider.System, "team");
        var history = client.Keyspace("flags").History;
        Assert.Equal(2, await history.ListAsync("own", Stop).CountAsync(Stop));
        Assert.Equal(1, await history.ListAsync("new", Stop).CountAsync(Stop));
        node.IsCutOff = true;
        Assert.Equal(1, await history.ListAsync("own", Stop).CountAsync(Stop));
    }

    ValueTask<CommitManyAnswer> ICommitRouter.CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation)
    {
        Interlocked.Exchange(ref _beforeApply, null)?.Invoke();
        return new(new CommitManyAnswer(_hub.Apply(commands), _node.Answer(_hub.Store.Progress)));
    }

    /// <summary>The user of the principals a and b, with these rows.</summary>
    private CallerIdentity Trust(string a, string b)
    {
        string[] names = ["a", "b"];
        var rules = names.Select(name => _hub.Commands.Put(HubStore.Access, $"trust/{name}", $"idp roles={name}"));
        _hub.Apply([_hub.Allow("a", a), _hub.Allow("b", b), .. rules]);
        return CallerIdentity.OfUser([.. names.Select(name => (name, Policy.Trust.CredentialsOf(name).Single()))], "ada");
    }

    private async Task<ReadStatus> ReadAsync(CallerIdentity caller, string key)
    {
        var asked = new ReadRequirement(ReadConsistency.Eventual, default, default, false)
        {
            OnBehalf = caller.Principal, Credential = caller.Credential,
        };
        return (await _calls.GetManyAsync(new(HubStore.Flags, 0), new(asked, ReadBlocks.PackKeys([Key.From(key)])), Stop)).Status;
    }

    private async Task<CommitOutcome> CommitAsync(CallerIdentity caller, ReadOnlyMemory<byte> command) =>
        (await new CommitHandler(_node, this)
            .CommitAsync(new(CommandBatch.Pack([command])) { OnBehalf = caller.Principal }, _ => null, Stop)).Outcomes[0];

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
