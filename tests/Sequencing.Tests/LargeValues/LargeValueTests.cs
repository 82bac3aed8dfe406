using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a key refers to a large value only while all of its parts are there. Method: entries applied one by one, with each step of an upload left out,
/// repeated, or made for another key; then all steps of many writers in a random order, with deletions and restarts between any two.
/// </summary>
public sealed class LargeValueTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly List<byte[]> _entries = [];
    private readonly HubStore _hub;

    public LargeValueTests()
    {
        _hub = new(_directory.Sub("hub"), onEntry: _entries.Add);
        _hub.RaiseTo(EntryApplier.LargeValuesFeatureLevel);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private CommitKind Apply(params Mutation[] mutations) => _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, mutations)).Kind;

    private ValueReference? Read(string key)
    {
        using var view = _hub.Store.AcquireView();
        using var row = view.Get(HubStore.Flags, Key.From(key).Span);
        return row is { Found: true, Row.IsReference: true } ? ValueReference.Read(row.Row.Value) : null;
    }

    /// <summary>Which rows of a value there are: its head, then its parts.</summary>
    private bool[] RowsOf(ValueReference value)
    {
        using var view = _hub.Store.AcquireView();
        return [.. Enumerable.Range(0, value.PartCount).Select(i => ValueKeys.PartOf(value.Id, i)).Prepend(ValueKeys.HeadOf(value.Id)).Select(key =>
        {
            using var row = view.Get(HubStore.Flags, key.Span);
            return row.Found;
        })];
    }

    [Fact]
    public void A_key_refers_to_a_value_whose_parts_were_uploaded_for_it()
    {
        var value = LargeValues.New(Limits.MinPartBytes);
        Assert.All(value.Upload("a"), mutations => Assert.Equal(CommitKind.Committed, Apply(mutations)));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutReference("b", value)));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutReference("a", value with { Id = ValueId.New() })));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutReference("a", value with { LengthBytes = value.LengthBytes + 1 })));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutReference("a", value with { LengthBytes = value.LengthBytes + value.PartBytes })));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutReference("a", value with { PartBytes = 2 * value.PartBytes })));
        Assert.Null(Read("a"));
        Assert.Equal(CommitKind.Committed, Apply(Mutation.Put("small", default), Mutation.PutReference("a", value)));
        Assert.Equal(value, Read("a"));
    }

    /// <summary>As one that was restored to a revision of the upload.</summary>
    [Fact]
    public void A_hub_with_only_the_beginning_of_an_upload_takes_no_reference_to_it()
    {
        var value = LargeValues.New(Limits.MinPartBytes);
        foreach (var step in value.Upload("a"))
        {
            Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutReference("a", value)));
            Assert.Equal(CommitKind.Committed, Apply(step));
        }

        Assert.Equal(CommitKind.Committed, Apply(Mutation.PutReference("a", value)));
    }

    /// <summary>To see that a part is there takes to read it.</summary>
    [Fact]
    public void One_entry_reads_a_bounded_number_of_parts_and_none_of_a_value_that_the_key_has()
    {
        var value = LargeValues.New();
        Assert.All(value.Upload("a"), mutations => Apply(mutations));
        CommitKind[] PutMany() => [.. _hub.Apply([.. Enumerable.Range(0, 40).Select(i => _hub.Commands.Transaction(HubStore.Flags, [Mutation.PutReference("a", value, new[] { (byte)i })]))]).Select(outcome => outcome.Kind)];
        var fits = Limits.MaxPartWorkBytes / value.PartBytes;
        Assert.Equal([.. Enumerable.Repeat(CommitKind.Committed, fits), .. Enumerable.Repeat(CommitKind.Overloaded, 40 - fits)], PutMany());
        Assert.All(PutMany(), kind => Assert.Equal(CommitKind.Committed, kind));
    }

    [Fact]
    public void A_part_comes_after_its_head_and_is_never_changed()
    {
        var value = LargeValues.New();
        var (first, second) = (Mutation.PutPart(value.Id, 0, "a", value.Bytes(0)), Mutation.PutPart(value.Id, 1, "a", value.Bytes(1)));
        Assert.Equal(CommitKind.UploadAgain, Apply(first));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutHead(value.Id, "b"), first));
        Assert.Equal(CommitKind.Committed, Apply(Mutation.PutHead(value.Id, "a"), first));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutPart(value.Id, 1, "b", value.Bytes(1))));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutPart(value.Id, 0, "a", value.Bytes(1))));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutHead(value.Id, "b")));

        // Sent again by who did not hear of it, under another operation id: that is what it wants.
        Assert.Equal(CommitKind.Unchanged, Apply(Mutation.PutHead(value.Id, "a"), first));

        // Or from a stream, whose length is known only now, or no longer.
        Assert.Equal(CommitKind.Unchanged, Apply(Mutation.PutHead(value.Id, "a", value.LengthBytes), first));
        Assert.Equal(CommitKind.UploadAgain, Apply(first, second));
        Assert.Equal(CommitKind.Committed, Apply(second));
    }

    [Fact]
    public void In_one_entry_each_transaction_is_judged_by_what_was_before_it()
    {
        var value = LargeValues.New();
        var steps = value.Upload("a").Append([Mutation.PutReference("a", value)]).ToList();
        var delete = _hub.Commands.Transaction(HubStore.Flags, [Mutation.DeletePart(ValueKeys.HeadOf(value.Id)), .. Enumerable.Range(0, 2).Select(i => Mutation.DeletePart(ValueKeys.PartOf(value.Id, i)))]);
        ReadOnlyMemory<byte> Step(int i) => _hub.Commands.Transaction(HubStore.Flags, steps[i]);
        Assert.Equal(
            [CommitKind.UploadAgain, CommitKind.Committed, CommitKind.UploadAgain, CommitKind.Committed, CommitKind.Committed, CommitKind.Committed, CommitKind.UploadAgain, CommitKind.UploadAgain],
            _hub.Apply(Step(1), Step(0), Step(2), Step(1), Step(2), delete, Step(2), Step(1)).Select(outcome => outcome.Kind));
    }

    [Fact]
    public void An_equal_value_is_unchanged_where_that_is_asked_for_and_a_small_one_never_equals_a_large_one()
    {
        var (value, again) = (LargeValues.New(), LargeValues.New());
        _hub.Put(value, "a");
        Assert.All(again.Upload("a"), mutations => Apply(mutations));
        CommitKind PutUnlessEqual(Mutation mutation) => _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [mutation], options: CommandOptions.SkipUnchanged)).Kind;
        Assert.Equal(CommitKind.Unchanged, PutUnlessEqual(Mutation.PutReference("a", again)));

        // Then nobody needs its parts.
        Assert.Equal(CommitKind.Unchanged, PutUnlessEqual(Mutation.PutReference("a", LargeValues.New())));
        Assert.Equal(value, Read("a"));
        Assert.Equal(CommitKind.Committed, PutUnlessEqual(Mutation.PutReference("a", again with { Hash = new(3, 4) })));
        Assert.Equal(CommitKind.Committed, PutUnlessEqual(Mutation.Put("a", (again with { Hash = new(3, 4) }).ToArray())));
        Assert.Null(Read("a"));
        Assert.Equal(CommitKind.Committed, PutUnlessEqual(Mutation.PutReference("a", again with { Hash = new(3, 4) })));
    }

    [Fact]
    public void A_prefix_delete_leaves_the_parts_of_other_keys_and_does_not_count_them()
    {
        var value = LargeValues.New();
        _hub.Put(value, "a");
        Apply(Mutation.Put(Key.From([0xff, 1]), default), Mutation.Put(Key.From([0xff, 0xff, 0xff]), default));
        var revision = _hub.Store.Progress.Position.Revision;

        // Nor does a condition on a prefix hear of them.
        Assert.All(LargeValues.New().Upload("b"), mutations => Apply(mutations));
        Assert.Equal(CommitKind.Committed, _hub.ApplyOne(_hub.Commands.Transaction(
            HubStore.Flags, [Mutation.DeletePrefix(Key.From([0xff]))], [Condition.PrefixUnchangedSince(Key.From([0xff]), revision)])).Kind);
        using var view = _hub.Store.AcquireView();
        Assert.False(view.Get(HubStore.Flags, [0xff, 1]).Found);
        Assert.False(view.Get(HubStore.Flags, [0xff, 0xff, 0xff]).Found);
        Assert.Equal([true, true, true], RowsOf(value));
    }

    [Fact]
    public void Before_its_feature_level_a_transaction_with_large_values_has_no_effect_and_says_what_helps()
    {
        using var hub = new HubStore(_directory.Sub("old"));
        foreach (var level in new[] { 1, 2 })
        {
            hub.RaiseTo(level);
            var outcome = hub.ApplyOne(hub.Commands.Transaction(HubStore.Flags, [Mutation.PutHead(ValueId.New(), "a")]));
            Assert.Equal((CommitKind.Denied, "The hub does not take large values yet. Run qs hub upgrade."), (outcome.Kind, outcome.Problem));
        }

        hub.RaiseTo(3);
        Assert.Equal(CommitKind.Committed, hub.ApplyOne(hub.Commands.Transaction(HubStore.Flags, [Mutation.PutHead(ValueId.New(), "a")])).Kind);
    }

    /// <summary>Made so by no client: the option is missing, so nobody would have judged the reference.</summary>
    [Fact]
    public void A_reference_in_a_transaction_that_claims_to_have_none_has_no_effect()
    {
        var value = LargeValues.New();
        Assert.All(value.Upload("a"), mutations => Apply(mutations));
        var command = _hub.Commands.Transaction(HubStore.Flags, [Mutation.PutReference("a", value)]).ToArray();
        command[30] = 0;
        Assert.Equal([CommitKind.Invalid, CommitKind.Committed], _hub.Apply(command, _hub.Commands.Put(HubStore.Flags, "b", "v")).Select(outcome => outcome.Kind));
        Assert.Null(Read("a"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Whatever_comes_between_the_steps_of_writers_every_reference_is_whole_and_nothing_else_stays(int seed)
    {
        var random = new Random(seed);
        var time = new Microsoft.Extensions.Time.Testing.FakeTimeProvider();
        var uploads = new List<(string Key, ValueReference Value, int Next)>();
        var values = new List<ValueReference>();
        var numbers = 0UL;
        var sweeper = NewSweeper();
        for (var i = 0; i < 150; i++)
        {
            var key = $"k{random.Next(4)}";
            switch (random.Next(8))
            {
                case 0 when uploads.Count < 4:
                    uploads.Add((key, LargeValues.New(), 0));
                    values.Add(uploads[^1].Value);
                    break;
                case 1:
                    Apply(random.Next(2) == 0 ? Mutation.Delete(key) : Mutation.DeletePrefix("k"));
                    break;
                case 2:
                    time.Advance(ValueSweeper.Grace * random.NextDouble());
                    await sweeper.SweepOnceAsync(Stop);
                    break;
                case 3 when random.Next(4) == 0:
                    _hub.Reopen();
                    sweeper = NewSweeper();
                    break;
                default:
                    if (uploads.Count == 0)
                    {
                        break;
                    }

                    var at = random.Next(uploads.Count);
                    var (owner, value, next) = uploads[at];
                    var steps = value.Upload(owner).Append([Mutation.PutReference(owner, value)]).ToList();
                    uploads[at] = (owner, value, next + 1);
                    if (Apply(steps[next]) != CommitKind.Committed || next == steps.Count - 1)
                    {
                        uploads.RemoveAt(at);
                    }

                    break;
            }

            Assert.All(Enumerable.Range(0, 4).Select(n => Read($"k{n}")), value => Assert.True(value is null || RowsOf(value.Value).All(found => found), $"step {i}"));
        }

        for (var i = 0; i < 3; i++)
        {
            await sweeper.SweepOnceAsync(Stop);
            time.Advance(ValueSweeper.Grace);
        }

        var referred = Enumerable.Range(0, 4).Select(n => Read($"k{n}")).ToList();
        Assert.All(values, value => Assert.All(RowsOf(value), found => Assert.Equal(referred.Contains(value), found)));

        // Another member, and a replica of the log, come to the same.
        using var other = new HubStore(_directory.Sub("other"));
        foreach (var (entry, index) in _entries.Select((entry, i) => (entry, i + 1L)))
        {
            other.Applier.Apply(new(index), entry);
        }

        Assert.Equal(_hub.Hashes(), other.Hashes());
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        var batch = new ApplyBatch(replica.Store);
        batch.Begin();
        batch.Adopt(_hub.Store.Progress.Cluster, _hub.Store.Progress.Position.History);
        _hub.Records().ForEach(record => batch.AppendVerified(record));
        batch.Commit();
        Assert.Equal(_hub.Hashes().State, replica.Hashes().State);

        ValueSweeper NewSweeper() => new(
            _hub.Store, new DirectSequencer(_hub), new DirectSequencer.Clock(_hub), () => ++numbers, time, Microsoft.Extensions.Logging.Abstractions.NullLogger<ValueSweeper>.Instance);
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
