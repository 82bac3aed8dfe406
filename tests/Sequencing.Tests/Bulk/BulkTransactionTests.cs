using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a bulk transaction changes all of its keys at one revision, or none, and passes no check that an ordinary one would fail.
/// Method: small uploads on a real store, with changes of the state between the parts and the commit.
/// </summary>
public sealed class BulkTransactionTests : IDisposable
{
    private static readonly KeyspaceId s_guards = new(3);

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;

    public BulkTransactionTests()
    {
        _hub = new(_directory.Path);
        _hub.JudgePrincipals();
        _hub.RaiseTo(FeatureLevels.BulkTransactions);
        _hub.ApplyOne(_hub.Commands.Create(GuardPolicy.Keyspace.Value));
        Apply(_hub.Commands.Transaction(HubStore.Flags, [Put("a", "1"), Put("b", "1"), Put("c", "1")]));
    }

    /// <summary>Changes a, deletes b and c, and adds d.</summary>
    private BulkUpload List => new(_hub, [Put("a", "2"), Mutation.Delete("b")], [Mutation.Delete("c"), Put("d", "2")]);

    private string State => string.Concat("abcd".Select(key => _hub.Get($"{key}") ?? "-"));

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private static Mutation Put(string key, string value) => Mutation.Put(key, value);

    private CommitKind Apply(ReadOnlyMemory<byte> command) => _hub.ApplyOne(command).Kind;

    private void Guard(string rule) => Assert.Equal(CommitKind.Committed, Apply(_hub.Commands.Put(s_guards, "flags", rule)));

    private int StoredParts()
    {
        using var view = _hub.Store.AcquireView();
        using var rows = view.OpenRows(HubStore.Flags, BulkKeys.Parts, default, default);
        var count = 0;
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            count++;
        }

        return count;
    }

    [Fact]
    public void The_parts_change_nothing_and_the_commit_changes_all_once()
    {
        var commit = List.Send().Commit();
        Assert.Equal(("111-", 2), (State, StoredParts()));

        var outcome = _hub.ApplyOne(commit);
        Assert.Equal((CommitKind.Committed, "2--2", 0), (outcome.Kind, State, StoredParts()));
        _hub.Reopen();
        Assert.Equal(outcome, _hub.ApplyOne(commit));
        Assert.Equal(
            CommitKind.Committed,
            Apply(_hub.Commands.Put(
                HubStore.Flags, "e", "1", Condition.RevisionIs("a", outcome.Revision), Condition.RevisionIs("d", outcome.Revision))));
    }

    [Fact]
    public void The_formats_do_not_change()
    {
        var list = List with { Secret = new(5, 6), Conditions = [Condition.Absent("d")] };
        Golden.Check("bulk-part", list.Part(1).Span);
        Assert.Equal(CommitKind.Committed, Apply(Golden.Check("bulk-commit", list.Send().Commit().Span)));
        Golden.Check("bulk-record", _hub.Records()[^1]);
    }

    [Fact]
    public void Parts_may_share_the_entry_of_their_commit_but_later_commands_must_come_again()
    {
        var list = List;
        var outcomes = _hub.Apply(list.Part(0), list.Part(1), list.Commit(), _hub.Commands.Put(HubStore.Flags, "b", "3"));
        Assert.Equal([CommitKind.Committed, CommitKind.Committed, CommitKind.Committed, CommitKind.Overloaded], outcomes.Select(one => one.Kind));
        Assert.Equal("2--2", State);
    }

    [Fact]
    public void A_commit_that_does_not_fit_its_parts_changes_nothing()
    {
        var list = List.Send();
        Assert.Equal(CommitKind.UploadAgain, Apply(list.Commit(list.Totals with { Parts = 3 })));
        Assert.Equal(CommitKind.UploadAgain, Apply(list.Commit(list.Totals with { Secret = BulkCommit.UploadOf(list.Secret) })));
        Assert.Equal(CommitKind.Invalid, Apply(list.Commit(list.Totals with { Parts = 1 })));
        Assert.Equal(CommitKind.Invalid, Apply(list.Commit(list.Totals with { Deletes = 1 })));
        Assert.Equal(CommitKind.Invalid, Apply((list with { Parts = [[Put("x", "")]] }).Commit(list.Totals)));
        Assert.Equal(CommitKind.Invalid, new BulkUpload(_hub, [Put("a", "2"), Put("b", "2")], [Put("b", "3")]).Run().Kind);
        Assert.Equal("111-", State);
    }

    [Fact]
    public void A_part_must_be_sorted_and_is_never_replaced()
    {
        Mutation[][] wrong = [[Put("b", ""), Put("a", "")], [Put("a", ""), Put("a", "")], [Mutation.DeletePrefix("a")]];
        foreach (var part in wrong.Select(mutations => new BulkUpload(_hub, mutations).Part(0)))
        {
            Assert.NotNull(CommandView.Validate(part.Span));
            Assert.Equal(CommitKind.Invalid, Apply(part));
        }

        var list = List.Send();
        Assert.Null(CommandView.Validate(list.Part(0).Span));
        Assert.Equal(CommitKind.Unchanged, Apply(list.Part(0)));
        Assert.Equal(CommitKind.UploadAgain, Apply((list with { Parts = [[Put("a", "other")]] }).Part(0)));
    }

    [Fact]
    public void Conditions_are_judged_at_the_commit_and_counted_across_the_parts()
    {
        var list = (List with { Conditions = [Condition.Absent("x"), Condition.Absent("d")] }).Send();
        var written = _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "d", "9")).Revision;
        Assert.Equal(CommitOutcome.ConditionFailed(2, written), _hub.ApplyOne(list.Commit(null, Condition.Absent("y"))));
        Assert.Equal(CommitOutcome.ConditionFailed(0, written), _hub.ApplyOne(list.Commit(null, Condition.Absent("d"))));
        Assert.Equal("1119", State);
    }

    [Theory]
    [InlineData("b", false, false)]
    [InlineData("b", true, false)]
    [InlineData("a", true, false)]
    [InlineData("e", false, true)]
    [InlineData("e", true, true)]
    public void A_later_condition_knows_which_keys_the_transaction_spans(string key, bool isPrefix, bool holds)
    {
        var list = List.Send();
        var before = _hub.Store.Progress.Position.Revision;
        Apply(list.Commit());
        var condition = isPrefix ? Condition.PrefixUnchangedSince(key, before) : Condition.UnchangedSince(key, before);
        Assert.Equal(holds, _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "z", "", condition)).IsSuccess);
    }

    [Fact]
    public void Rights_are_judged_for_each_part_and_again_for_all_keys_at_the_commit()
    {
        var list = List with { Principal = "job" };
        Apply(_hub.Allow("job", "write flags/a\nwrite flags/b\n"));
        Assert.Equal(CommitKind.Denied, Apply(list.Part(1)));
        Apply(_hub.Allow("job", "write flags\n"));
        list.Send();

        // The first and the last key are still permitted.
        Apply(_hub.Allow("job", "write flags/a\nwrite flags/d\n"));
        Assert.Equal((CommitKind.Denied, "111-"), (Apply(list.Commit()), State));
        Apply(_hub.Allow("job", "write flags\n"));
        Assert.Equal((CommitKind.Committed, "2--2"), (Apply(list.Commit()), State));
    }

    [Theory]
    [InlineData("deletes 1\n", "2 keys would be deleted at once")]
    [InlineData("deletes 50%\n", "more than 50%")]
    [InlineData("size-change 2\n", "the value of 'a'")]
    public void A_guard_judges_the_whole_list_although_each_part_would_pass(string rule, string refusal)
    {
        Guard(rule);
        var list = List with { Parts = [[Put("a", new('2', 300)), Mutation.Delete("b")], [Mutation.Delete("c")]] };
        var outcome = list.Run();
        Assert.True(outcome.IsGuarded);
        Assert.Contains(refusal, outcome.Problem, StringComparison.Ordinal);
        Assert.Equal("111-", State);

        Assert.Equal(CommitKind.Committed, Apply((list with { Options = CommandOptions.OverrideGuard }).Commit()));
        Assert.Equal(rule.Split(' ')[0], System.Text.Encoding.ASCII.GetString(Storage.RecordView.Parse(_hub.Records()[^1]).OverriddenGuards));
    }

    [Fact]
    public void Values_are_judged_with_their_parts_and_again_if_the_guards_change()
    {
        var list = (List with { Parts = [[Put("a", "not JSON")]] }).Send();
        Guard("json\n");
        Assert.Equal(CommitKind.UploadAgain, Apply(list.Commit()));
        Assert.True(_hub.ApplyOne(list.Part(0)).IsGuarded);

        var insisting = (list with { Secret = ValueId.New(), Options = CommandOptions.OverrideGuard }).Send();
        Assert.True(_hub.ApplyOne((insisting with { Options = default }).Commit()).IsGuarded);
        Guard("not-empty\n");
        Assert.Equal(CommitKind.Committed, list.Run().Kind);
    }

    [Fact]
    public void A_list_that_changes_nothing_may_be_skipped()
    {
        var same = new BulkUpload(_hub, [Put("a", "1")], [Put("c", "1"), Mutation.Delete("d")]) { Options = CommandOptions.SkipUnchanged };
        Assert.Equal(CommitKind.Unchanged, same.Run().Kind);
        Assert.Equal(CommitKind.Committed, (same with { Secret = ValueId.New(), Parts = [[Put("a", "1")], [Put("c", "2")]] }).Run().Kind);
    }

    [Fact]
    public void A_large_value_needs_its_parts_at_the_commit()
    {
        var value = LargeValues.New();
        var list = new BulkUpload(_hub, [Mutation.PutReference("a", value)]).Send();
        Assert.Equal(CommitKind.UploadAgain, Apply(list.Commit()));
        value.Upload("a").ForEach(step => Apply(_hub.Commands.Transaction(HubStore.Flags, step)));
        Assert.Equal(CommitKind.Committed, Apply(list.Commit()));
    }

    [Fact]
    public void A_time_to_live_counts_from_the_start_of_the_upload()
    {
        var start = _hub.Now;
        var list = new BulkUpload(_hub, [Mutation.Put("a", "2", timeToLive: TimeSpan.FromHours(1))]).Send();
        _hub.Commands.IssuedAt = _hub.Now = start.Add(TimeSpan.FromMinutes(4));
        Apply(list.Commit());

        using var view = _hub.Store.AcquireView();
        using var row = view.Get(HubStore.Flags, "a"u8);
        Assert.Equal(start.Add(TimeSpan.FromHours(1)), row.Row.ExpiresAt);
    }

    [Fact]
    public void A_system_keyspace_and_a_lower_level_take_no_bulk_transaction()
    {
        var part = new ByteWriter();
        new BulkPart(default, 0).Write(part, s_guards, _hub.Commands.NextId(), [], [Put("flags", "json\n")], default);
        Assert.Equal(CommitKind.Invalid, Apply(part.WrittenMemory));

        using var old = new HubStore(_directory.Sub("old"));
        old.RaiseTo(FeatureLevels.Baseline);
        var list = List with { Hub = old };
        ReadOnlyMemory<byte>[] commands = [list.Part(0), (list with { Principal = "job" }).Commit()];
        Assert.Equal([BulkCommit.NeedsLevel, BulkCommit.NeedsLevel], FeatureGate.Judge(commands, FeatureLevels.Baseline, null)!);
        Assert.Equal(BulkCommit.NeedsLevel, old.ApplyOne(list.Part(0)));
    }

    [Fact]
    public void The_leader_refuses_a_commit_whose_rows_may_not_fit_its_disk()
    {
        var options = StoreOptions.For(NodeId.Parse("hub-0"), () => 200 << 20) with { MinFreeDiskBytes = 64 << 20 };
        using var hub = new HubStore(_directory.Sub("small"), options: options);
        var list = List with { Hub = hub };
        var refused = DiskGate.Judge([list.Part(0), list.Commit(), list.Commit(list.Totals with { Parts = 400 })], hub.Store)!;
        Assert.Equal([false, false, true], refused.Select(outcome => outcome is not null));
        Assert.Contains("a bulk transaction needs 332 MiB", refused[2]!.Value.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_abandoned_upload_is_swept_and_one_that_goes_on_is_not()
    {
        var (time, number) = (new FakeTimeProvider(), 1_000_000UL);
        await using var sweeper = new ValueSweeper(
            _hub.Store, new DirectSequencer(_hub), new DirectSequencer.Clock(_hub), () => ++number, time, NullLogger<ValueSweeper>.Instance);
        var (abandoned, slow) = (List.Send(), List);
        Apply(slow.Part(0));
        await sweeper.SweepOnceAsync(TestContext.Current.CancellationToken);
        time.Advance(ValueSweeper.Grace);
        Apply(slow.Part(1));
        await sweeper.SweepOnceAsync(TestContext.Current.CancellationToken);

        Assert.Equal((2, CommitKind.UploadAgain, "111-"), (StoredParts(), Apply(abandoned.Commit()), State));
        Assert.Equal((CommitKind.Committed, "2--2"), (Apply(slow.Commit()), State));
    }
}
