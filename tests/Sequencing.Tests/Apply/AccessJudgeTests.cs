using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: apply judges each write by the policies as they are at its place in the log, on every member alike. Method: entries with changes of the policies
/// and writes of principals in every order, and the same entries at a member that was restarted in between.
/// </summary>
public sealed class AccessJudgeTests : IDisposable
{
    private static readonly KeyspaceId Access = HubStore.Access;

    private readonly TempDirectory _directory = new();
    private readonly List<byte[]> _entries = [];
    private readonly HubStore _hub;

    public AccessJudgeTests() => _hub = new(_directory.Sub("hub"), onEntry: _entries.Add);

    private Commands Commands => _hub.Commands;

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private ReadOnlyMemory<byte> Allow(string principal, string rule) => _hub.Allow(principal, rule);

    private static ReadOnlyMemory<byte> As(string principal, ReadOnlyMemory<byte> command) => Commands.As(principal, command);

    private CommitKind[] Apply(params IReadOnlyList<ReadOnlyMemory<byte>> commands) => [.. _hub.Apply(commands).Select(outcome => outcome.Kind)];

    [Fact]
    public void A_change_of_the_policies_counts_for_what_comes_behind_it_in_the_same_entry()
    {
        _hub.JudgePrincipals();
        ReadOnlyMemory<byte> Put(string key) => As("a", Commands.Put(HubStore.Flags, key, "v"));
        Assert.Equal(
            [CommitKind.KeyspaceNotFound, CommitKind.Committed, CommitKind.Committed, CommitKind.Denied, CommitKind.Committed, CommitKind.KeyspaceNotFound],
            Apply(Put("x1"), Allow("a", "write flags/x\n"), Put("x2"), Put("y"), Commands.Delete(Access, "principal/a"), Put("x3")));
        Assert.Equal([null, "v", null, null], new[] { "x1", "x2", "x3", "y" }.Select(key => _hub.Get(key)));

        // By a prefix, by the keyspace, and by a role.
        Assert.Equal(
            [CommitKind.Committed, CommitKind.Committed, CommitKind.Committed, CommitKind.Committed, CommitKind.KeyspaceNotFound],
            Apply(Allow("a", "role r\n"), Commands.Put(Access, "role/r", "write f*\n"), Put("x4"), Commands.DeletePrefix(Access, "role/"), Put("x5")));
        Assert.Equal([CommitKind.Committed, CommitKind.Committed], Apply(Commands.Put(Access, "role/r", "write f*\n"), Put("x6")));
        Assert.Equal(
            [CommitKind.Committed, CommitKind.KeyspaceNotFound, CommitKind.Committed, CommitKind.KeyspaceNotFound],
            Apply(Commands.Drop(AccessPolicy.Keyspace.Value), Put("x7"), Commands.Create(AccessPolicy.Keyspace.Value), Put("x8")));
        SameElsewhere();
    }

    /// <summary>Another member applies the same entries, restarted before each: what the judge remembers is no state of its own.</summary>
    private void SameElsewhere()
    {
        var form = new ByteWriter();
        using var other = new HubStore(_directory.Sub("other"));
        foreach (var entry in _entries.Skip(2))
        {
            other.Reopen();
            other.Applier.Apply(new(other.Index.Value + 1), entry);
        }

        Assert.Equal(_hub.Store.Progress.Chain, other.Store.Progress.Chain);
    }

    [Fact]
    public void A_retry_hears_what_became_of_the_first_try_whatever_happened_to_the_rights()
    {
        _hub.JudgePrincipals();
        Apply(Allow("a", "write flags\n"));
        var put = As("a", Commands.Put(HubStore.Flags, "k", "v"));
        var first = _hub.ApplyOne(put);
        Assert.Equal(CommitKind.Committed, first.Kind);
        Apply(Commands.Delete(Access, "principal/a"));
        Assert.Equal(first, _hub.ApplyOne(put));
        Assert.Equal(CommitKind.OperationIdReused, _hub.ApplyOne(As("b", put[(26 + 2)..])).Kind);
        Assert.Equal("a", Encoding.ASCII.GetString(RecordView.Parse(_hub.Records()[^2]).Principal));
        SameElsewhere();
    }

    [Fact]
    public void A_writer_who_cannot_read_learns_nothing_of_the_value()
    {
        _hub.JudgePrincipals();
        Apply(Commands.Put(HubStore.Flags, "k", "v"), Allow("w", "write flags\n"), Allow("rw", "read flags\nwrite flags\n"));
        ReadOnlyMemory<byte> Same() => Commands.Transaction(HubStore.Flags, [Mutation.Put("k", "v"u8.ToArray())], options: CommandOptions.SkipUnchanged);
        Assert.Equal([CommitKind.Committed, CommitKind.Unchanged, CommitKind.Unchanged], Apply(As("w", Same()), As("rw", Same()), Same()));
    }

    [Fact]
    public void Rights_end_with_their_time_by_the_clock_of_the_log()
    {
        _hub.JudgePrincipals();
        Apply(Allow("a", $"write flags\nexpires {_hub.Now.Value + 1_000}\n"));
        Assert.Equal([CommitKind.Committed], Apply(As("a", Commands.Put(HubStore.Flags, "k", "1"))));
        _hub.Now = new(_hub.Now.Value + 1_000);
        Assert.Equal([CommitKind.KeyspaceNotFound], Apply(As("a", Commands.Put(HubStore.Flags, "k", "2"))));
    }

    [Fact]
    public void A_role_does_not_grow_past_what_its_principals_can_have()
    {
        _hub.JudgePrincipals();
        static string Grants(int from, int count) => string.Concat(Enumerable.Range(from, count).Select(i => $"write k{i}\n"));
        CommitKind Grow(int count) => _hub.ApplyOne(Commands.Put(Access, "role/r", Grants(1_000, count))).Kind;
        Apply(Allow("a", $"role r\n{Grants(0, 150)}"), Allow("b", "role r\n"));
        Assert.Equal(CommitKind.Committed, Grow(60));
        _hub.RaiseTo(FeatureLevels.StrictApply);
        var outcome = _hub.ApplyOne(Commands.Put(Access, "role/r", Grants(1_000, 61)));
        Assert.Equal((CommitKind.Denied, "principal/a would have more than 200 rights with those of its roles."), (outcome.Kind, outcome.Problem));

        // What is smaller, and still too large, takes nothing from anybody.
        Assert.Equal([CommitKind.Committed, CommitKind.Committed, CommitKind.Denied], [Grow(55), Grow(50), Grow(51)]);
        SameElsewhere();
    }

    [Fact]
    public void Policies_that_cannot_be_read_are_refused()
    {
        _hub.JudgePrincipals();
        Apply(Allow("a", "key AAAA\nread flags\n"));
        foreach (var (key, rule) in new[]
        {
            ("principal/b", "red flags\n"), ("principal/b", "read\n"), ("principal/b", "read Flags\n"), ("principal/b", "read flags/%\n"), ("principal/b", "operate all\n"), ("principal/b", "key AAAA\n"), ("principal/b", "calls 0\n"), ("principal/b", "fresh 1h\n"),
            ("principal/B", "read flags\n"), ("somebody", "read flags\n"), ("principal/b", new string('x', AccessRule.MaxBytes + 1)),
        })
        {
            Assert.Equal([CommitKind.Denied], Apply(Commands.Put(Access, key, rule)));
        }

        Assert.Equal([CommitKind.Committed], Apply(Allow("b", "read fl*g/%20%FFx\nmanage *\noperate\naccess\nrole r\nkey BBBB\nexpires 5\ncalls 7\nwrites 8\nfresh 9\n")));
        using var view = _hub.Store.AcquireView();
        using var row = view.Get(Access, "principal/b"u8);
        Assert.True(AccessRule.TryParse(row.Row.Value, out var parsed, out _));
        Assert.Equal("key BBBB\nrole r\nread fl*g/%20%FFx\nmanage *\noperate\naccess\nexpires 5\ncalls 7\nwrites 8\nfresh 9\n", parsed.ToString());
    }

    [Fact]
    public void Before_the_feature_level_a_principal_can_do_nothing() =>
        Assert.Equal([CommitKind.Denied], Apply(As("a", Commands.Put(HubStore.Flags, "k", "v"))));
}
