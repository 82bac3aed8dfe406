using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: what was deleted costs those nothing who look beside it. Method: thousands of rows are put and deleted on a real store, and
/// RocksDB counts how many of them a look passes. The soak tests have the sizes at which this stopped a hub.
/// </summary>
public sealed class DeletedRowsTests : IDisposable
{
    private const int Deleted = 4_000;

    /// <summary>More than any look passes for reasons of its own.</summary>
    private const int Few = 50;

    private static readonly KeyspaceId Busy = new(2);

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;

    public DeletedRowsTests()
    {
        _hub = new(_directory.Sub("hub"));
        _hub.ApplyOne(_hub.Commands.Create("busy"));
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private void Put(KeyspaceId keyspace, int count, Func<int, string> key) =>
        _hub.Apply([.. Enumerable.Range(0, count).Select(i => _hub.Commands.Put(keyspace, key(i), "v"))]);

    private void CutWholeLog() => _hub.Store.CutLog(_hub.Store.Progress.Position.Revision.Next, Stop);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_look_of_a_watch_at_a_quiet_keyspace_does_not_pass_the_log_that_was_cut(bool flushed)
    {
        Put(HubStore.Flags, Deleted, i => $"k{i}");
        if (flushed)
        {
            _hub.Store.Flush();
        }

        CutWholeLog();
        var end = _hub.Store.Progress.Position.Revision;
        Put(Busy, 1, _ => "k");
        using var view = _hub.Store.AcquireView();
        Assert.InRange(PassedRows.During(() => Look(view, HubStore.Flags, end.Next, 0)), 0, Few);
        Assert.InRange(PassedRows.During(() => Look(view, Busy, end.Next, 1)), 0, Few);
    }

    private static void Look(View view, KeyspaceId keyspace, Revision from, int expected)
    {
        using var changes = view.OpenChanges(keyspace);
        var count = 0;
        for (var more = changes.Seek(from); more; more = changes.Next())
        {
            count++;
        }

        Assert.Equal(expected, count);
    }

    [Fact]
    public void A_condition_does_not_pass_the_log_that_was_cut()
    {
        Put(HubStore.Flags, Deleted, i => $"k{i}");
        CutWholeLog();
        var end = _hub.Store.Progress.Position.Revision;
        var outcomes = new List<CommitOutcome>();
        foreach (var condition in new[] { Condition.UnchangedSince("never", end), Condition.PrefixUnchangedSince("never", end) })
        {
            var command = _hub.Commands.Put(Busy, "k", "v", condition);
            Assert.InRange(PassedRows.During(() => outcomes.Add(_hub.ApplyOne(command))), 0, Few);
            command = _hub.Commands.Transaction(HubStore.Flags, [Mutation.Delete("k")], [condition]);
            Assert.InRange(PassedRows.During(() => outcomes.Add(_hub.ApplyOne(command))), 0, Few);
        }

        Assert.All(outcomes, outcome => Assert.Equal(CommitKind.Committed, outcome.Kind));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_scan_and_a_prefix_delete_do_not_pass_what_was_deleted_beside_their_keys(bool isInAnotherKeyspace)
    {
        Put(HubStore.Flags, 3, i => $"m{i}");
        foreach (var beside in isInAnotherKeyspace ? new[] { "a" } : ["a", "z"])
        {
            var keyspace = isInAnotherKeyspace ? Busy : HubStore.Flags;
            Put(keyspace, Deleted, i => $"{beside}{i}");
            _hub.Apply([.. Enumerable.Range(0, Deleted).Select(i => _hub.Commands.Delete(keyspace, $"{beside}{i}"))]);
        }

        using (var view = _hub.Store.AcquireView())
        {
            Assert.InRange(PassedRows.During(() => Assert.Equal(["m0", "m1", "m2"], Scan(view, "m", "", ""))), 0, Few);
            Assert.InRange(PassedRows.During(() => Assert.Equal(["m1"], Scan(view, "", "m1", "m2"))), 0, Few);
            Assert.InRange(PassedRows.During(() => Assert.Empty(Scan(view, "m", "m3", "m1"))), 0, Few);

            // The count counts.
            Assert.InRange(PassedRows.During(() => Assert.Equal(3, Scan(view, "", "", "").Count)), isInAnotherKeyspace ? 0 : Deleted, long.MaxValue);
        }

        var command = _hub.Commands.DeletePrefix(HubStore.Flags, "m");
        Assert.InRange(PassedRows.During(() => Assert.Equal(CommitKind.Committed, _hub.ApplyOne(command).Kind)), 0, Few);
        Assert.Null(_hub.Get("m1"));
    }

    /// <summary>Keys in the order of time, whose beginning has expired: each count of the keys that are left passed all that were there.</summary>
    [Fact]
    public void A_count_of_keys_passes_what_was_deleted_before_them_only_once()
    {
        _hub.RaiseTo(FeatureLevels.Guards);
        _hub.Apply(_hub.Commands.Create(GuardPolicy.Keyspace.Value), _hub.Commands.Put(new(3), "flags", "deletes 50%\n"));
        Put(HubStore.Flags, 20, i => $"m{i:00}");
        Put(HubStore.Flags, Deleted, i => $"a{i}");
        _hub.Apply([.. Enumerable.Range(0, Deleted).Select(i => _hub.Commands.Delete(HubStore.Flags, $"a{i}"))]);
        CommitKind DeleteTwo(int from) => _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [Mutation.Delete($"m{from:00}"), Mutation.Delete($"m{from + 1:00}")])).Kind;
        CommitKind DeletePrefix() => _hub.ApplyOne(_hub.Commands.DeletePrefix(HubStore.Flags, "a")).Kind;
        Assert.InRange(PassedRows.During(() => Assert.Equal(CommitKind.Committed, DeleteTwo(0))), Deleted, long.MaxValue);
        Assert.InRange(PassedRows.During(() => Assert.Equal(CommitKind.Committed, DeleteTwo(2))), 0, Few);
        Assert.InRange(PassedRows.During(() => Assert.Equal(CommitKind.Committed, DeletePrefix())), 0, Few);

        // What is put there is counted: 16 of 32 may go.
        Put(HubStore.Flags, 16, i => $"a{i}");
        Assert.Equal(CommitKind.Committed, _hub.ApplyOne(_hub.Commands.DeletePrefix(HubStore.Flags, "m")).Kind);
    }

    /// <summary>Forwards and backwards alike.</summary>
    private static List<string> Scan(View view, string prefix, string from, string to)
    {
        var (keys, backwards) = (new List<string>(), new List<string>());
        using var rows = view.OpenRows(HubStore.Flags, Bytes(prefix), Bytes(from), Bytes(to));
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            keys.Add(System.Text.Encoding.UTF8.GetString(rows.Key));
        }

        for (var more = rows.SeekLast([]); more; more = rows.Previous())
        {
            backwards.Insert(0, System.Text.Encoding.UTF8.GetString(rows.Key));
        }

        Assert.Equal(keys, backwards);
        return keys;
    }

    private static byte[] Bytes(string text) => System.Text.Encoding.UTF8.GetBytes(text);

    [Fact]
    public async Task A_round_of_expiry_does_not_pass_what_the_rounds_before_it_deleted()
    {
        var ttl = TimeSpan.FromMinutes(1);
        _hub.Apply([.. Enumerable.Range(0, Deleted).Select(i => _hub.Commands.PutFor(HubStore.Flags, $"k{i}", "v", ttl))]);
        _hub.Now = _hub.Now.Add(ttl);
        _hub.Commands.IssuedAt = _hub.Now;
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "stays", "v"));
        var numbers = 0UL;
        await using var sweeper = new ExpirySweeper(_hub.Store, new DirectSequencer(_hub), new DirectSequencer.Clock(_hub), () => ++numbers, TimeProvider.System, NullLogger<ExpirySweeper>.Instance);
        var passed = PassedRows.During(() =>
        {
            while (sweeper.SweepOnceAsync(Stop) is var round && round.IsCompletedSuccessfully && round.Result)
            {
                // Until nothing is left.
            }
        });
        Assert.Equal(Deleted, sweeper.Swept);
        Assert.Null(_hub.Get("k0"));

        // Each of them once, when it was found, and few in each round.
        Assert.InRange(passed, Deleted, 2 * Deleted);
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
