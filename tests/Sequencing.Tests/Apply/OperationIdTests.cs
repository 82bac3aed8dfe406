using CsCheck;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: one operation id is one write, and every member says the same of it however often it restarted. Method: a hub's store
/// with a small window, reopened where a case says so; random histories on a member that restarts and on one that does not.
/// </summary>
public sealed class OperationIdTests : IDisposable
{
    private static readonly OperationWindow Window = new(4, TimeSpan.FromSeconds(60), TimeSpan.FromSeconds(10));

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;

    public OperationIdTests() => _hub = new(_directory.Sub("hub"), Window);

    private LogTime Start { get; } = new(1_700_000_000_000);

    private ReadOnlyMemory<byte> Put(OperationId id, string key, string value = "v") =>
        _hub.Commands.Transaction(HubStore.Flags, [Mutation.Put(key, System.Text.Encoding.UTF8.GetBytes(value))], id: id);

    /// <summary>A command that is judged and never has an effect: its outcome says only what the id is worth.</summary>
    private ReadOnlyMemory<byte> Probe(OperationId id) =>
        _hub.Commands.Transaction(HubStore.Flags, [Mutation.Delete("x")], [Condition.RevisionIs("never", new(1))], id: id);

    private void Restart(bool restart)
    {
        if (restart)
        {
            _hub.Reopen();
        }
    }

    [Fact]
    public void An_id_twice_in_one_entry_has_one_effect_and_the_same_answer()
    {
        var put = Put(_hub.Commands.NextId(), "a");
        Assert.Equal([CommitOutcome.Committed(new(2)), CommitOutcome.Committed(new(2))], _hub.Apply(put, put));
        Assert.Equal(new Revision(2), _hub.Store.Progress.Position.Revision);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_id_again_in_a_later_entry_has_no_effect_and_the_same_answer(bool restart)
    {
        var put = Put(_hub.Commands.NextId(), "a", "1");
        _hub.ApplyOne(put);
        _hub.ApplyOne(Put(_hub.Commands.NextId(), "a", "2"));
        Restart(restart);

        Assert.Equal(CommitOutcome.Committed(new(2)), _hub.ApplyOne(put));
        Assert.Equal("2", _hub.Get("a"));
        Assert.Equal(new Revision(3), _hub.Store.Progress.Position.Revision);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_id_with_another_body_is_refused(bool restart)
    {
        var id = _hub.Commands.NextId();
        _hub.ApplyOne(Put(id, "a", "1"));
        Restart(restart);

        Assert.Equal([CommitOutcome.OperationIdReused], _hub.Apply(Put(id, "a", "2")));
        Assert.Equal("1", _hub.Get("a"));
    }

    /// <summary>The values are in them: whoever takes long to start is behind what the other members keep of the Raft log.</summary>
    [Fact]
    public void A_start_reads_each_record_of_the_window_once()
    {
        const int Records = 100;
        using var hub = new HubStore(_directory.Sub("many"));
        hub.Apply([.. Enumerable.Range(0, Records).Select(i => hub.Commands.Put(HubStore.Flags, $"k{i}", "v"))]);
        using var view = hub.Store.AcquireView();
        var table = new IdempotencyTable(Window with { MaxCount = Records });
        Assert.InRange(PassedRows.During(() => table.Rebuild(view)), 0, Records + 10);
        Assert.Equal(Records, table.Count);
    }

    [Fact]
    public void An_id_with_another_body_in_one_entry_is_refused()
    {
        var id = _hub.Commands.NextId();
        Assert.Equal([CommitOutcome.Committed(new(2)), CommitOutcome.OperationIdReused], _hub.Apply(Put(id, "a", "1"), Put(id, "b", "1")));
        Assert.Null(_hub.Get("b"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_id_of_a_keyspace_command_is_remembered_like_any_other(bool restart)
    {
        var create = _hub.Commands.Create("other");
        var drop = _hub.Commands.Drop("other");
        Assert.Equal([CommitOutcome.Committed(new(2)), CommitOutcome.Committed(new(3))], _hub.Apply(create, drop));
        Restart(restart);

        Assert.Equal([CommitOutcome.Committed(new(2)), CommitOutcome.Committed(new(3))], _hub.Apply(create, drop));
        Assert.Equal(new Revision(3), _hub.Store.Progress.Position.Revision);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_id_may_lead_the_entry_by_max_lead_and_not_a_millisecond_more(bool restart)
    {
        Restart(restart);
        var edge = _hub.Now.Add(Window.MaxLead);
        Assert.Equal(CommitKind.ConditionFailed, _hub.ApplyOne(Probe(new(edge, 1, 1))).Kind);
        Assert.Equal(CommitOutcome.FromFuture, _hub.ApplyOne(Probe(new(new(edge.Value + 1), 1, 1))));
        _hub.Now = _hub.Now.Add(TimeSpan.FromMilliseconds(1));
        Assert.Equal(CommitKind.ConditionFailed, _hub.ApplyOne(Probe(new(new(edge.Value + 1), 1, 1))).Kind);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_id_expires_by_age_at_an_exact_millisecond(bool restart)
    {
        _hub.Now = Start.Add(TimeSpan.FromHours(1));
        _hub.ApplyOne(Probe(new(_hub.Now, 1, 1)));
        Restart(restart);

        // Everything before was forgotten by age: the one record at Start.
        var floor = _hub.Now.Add(-Window.MaxAge).Add(Window.MaxLead);
        Assert.Equal(0, _hub.Applier.RememberedOperations);
        Assert.Equal(CommitKind.ConditionFailed, _hub.ApplyOne(Probe(new(floor, 1, 1))).Kind);
        Assert.Equal(CommitOutcome.Expired, _hub.ApplyOne(Probe(new(new(floor.Value - 1), 1, 1))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_record_is_remembered_until_it_is_older_than_max_age_and_its_id_is_expired_then(bool restart)
    {
        var put = Put(new(_hub.Now.Add(Window.MaxLead), 1, 1), "a");
        Assert.Equal(CommitOutcome.Committed(new(2)), _hub.ApplyOne(put));

        _hub.Now = Start.Add(Window.MaxAge);
        Assert.Equal(CommitOutcome.Committed(new(2)), _hub.ApplyOne(put));
        Restart(restart);
        Assert.Equal(CommitOutcome.Committed(new(2)), _hub.ApplyOne(put));

        _hub.Now = _hub.Now.Add(TimeSpan.FromMilliseconds(1));
        Assert.Equal(CommitOutcome.Expired, _hub.ApplyOne(put));
        Restart(restart);
        Assert.Equal(CommitOutcome.Expired, _hub.ApplyOne(put));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Beyond_max_count_the_oldest_record_is_forgotten_and_ids_of_its_time_expire(bool restart)
    {
        // Revision 1 (the keyspace) is at Start; 2 to 4 are a second apart: four records, the window is full.
        var first = Put(new(Start.Add(TimeSpan.FromSeconds(1)), 1, 1), "a");
        for (var i = 1; i <= 3; i++)
        {
            _hub.Now = Start.Add(TimeSpan.FromSeconds(i));
            _hub.ApplyOne(i == 1 ? first : Put(new(_hub.Now, 1, (ulong)i), "a"));
        }

        _hub.Now = Start.Add(TimeSpan.FromSeconds(20));
        Restart(restart);
        Assert.Equal(4, _hub.Applier.RememberedOperations);
        Assert.Equal(CommitKind.ConditionFailed, _hub.ApplyOne(Probe(new(Start, 9, 9))).Kind);

        // The fifth evicts revision 1, and with it all ids issued up to that of revision 1.
        Assert.Equal(CommitKind.Committed, _hub.ApplyOne(Put(new(_hub.Now, 1, 4), "a")).Kind);
        Restart(restart);
        Assert.Equal(4, _hub.Applier.RememberedOperations);
        Assert.Equal(CommitKind.ConditionFailed, _hub.ApplyOne(Probe(new(new(Start.Value + 1), 9, 9))).Kind);
        Assert.Equal(CommitOutcome.Expired, _hub.ApplyOne(Probe(new(Start, 9, 9))));
        Assert.Equal(CommitOutcome.Committed(new(2)), _hub.ApplyOne(first));

        // The sixth evicts the first write: a retry of it is not done again.
        _hub.ApplyOne(Put(new(_hub.Now, 1, 5), "a", "last"));
        Restart(restart);
        Assert.Equal(CommitOutcome.Expired, _hub.ApplyOne(first));
        Assert.Equal("last", _hub.Get("a"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_floor_by_count_stays_when_what_it_came_from_has_long_gone_from_the_window(bool restart)
    {
        // One id from the future, then so many that it is forgotten by count; then all of these are forgotten by age.
        var future = Put(new(Start.Add(Window.MaxLead), 1, 1), "a", "once");
        Assert.Equal(CommitKind.Committed, _hub.ApplyOne(future).Kind);
        _hub.ApplyOne(Put(new(Start.Add(Window.MaxLead), 1, 2), "b"));
        _hub.Apply([.. Enumerable.Range(3, 4).Select(i => Put(new(Start.Add(Window.MaxLead), 1, (ulong)i), "b"))]);
        Restart(restart);
        Assert.Equal(CommitOutcome.Expired, _hub.ApplyOne(future));
        _hub.Now = Start.Add(TimeSpan.FromSeconds(5));
        Restart(restart);
        Assert.Equal(CommitOutcome.Expired, _hub.ApplyOne(future));
        Assert.Equal(CommitOutcome.Expired, _hub.ApplyOne(Probe(new(Start.Add(Window.MaxLead), 9, 9))));
        Assert.Equal(CommitKind.ConditionFailed, _hub.ApplyOne(Probe(new(new(Start.Add(Window.MaxLead).Value + 1), 9, 9))).Kind);
        Assert.Equal("once", _hub.Get("a"));
    }

    [Fact]
    public void Records_of_one_entry_evict_each_other_alike_before_and_after_a_restart()
    {
        var puts = Enumerable.Range(0, 7).Select(i => Put(_hub.Commands.NextId(), $"k{i}")).ToArray();
        var first = _hub.Apply(puts).Select(outcome => outcome.Kind).ToArray();
        var again = _hub.Apply(puts);
        _hub.Reopen();
        Assert.Equal(again, _hub.Apply(puts));

        // The window takes four; then the floor passes the ids of this very millisecond.
        Assert.Equal(CommitKind.Committed, first[0]);
        Assert.Equal(CommitKind.Expired, first[^1]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_refused_command_is_not_remembered_and_may_be_tried_again_under_its_id(bool restart)
    {
        var put = _hub.Commands.Put(HubStore.Flags, "a", "1", Condition.RevisionIs("b", new(2)));
        Assert.Equal(CommitKind.ConditionFailed, _hub.ApplyOne(put).Kind);
        Restart(restart);
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "b", "1"));
        Assert.Equal(CommitOutcome.Committed(new(3)), _hub.ApplyOne(put));
    }

    [Fact]
    public void Apply_judges_alike_on_a_member_that_restarted()
    {
        // The one that was found: the settings of a keyspace decide whether staged rows are looked at, and a member that had
        // just restarted did not have them in memory.
        using var restarted = new HubStore(_directory.Sub("restarted"), Window);
        var commands = _hub.Commands;
        var entries = new List<ReadOnlyMemory<byte>[]>
        {
            new[] { commands.Create("quiet", new() { SkipUnchanged = true }) },
            new[] { commands.Put(new(2), "a", "1"), commands.Put(new(2), "a", "1") },
            new[] { commands.Delete(new(2), "a"), commands.Put(new(2), "a", "1"), commands.Put(new(2), "a", "1") },
        };
        foreach (var entry in entries)
        {
            restarted.Reopen();
            Assert.Equal(_hub.Apply(entry), restarted.Apply(entry));
        }

        Assert.Equal(_hub.Hashes(), restarted.Hashes());
        Assert.Equal(new Revision(5), _hub.Store.Progress.Position.Revision);
    }

    [Fact]
    public void Apply_judges_random_histories_alike_on_a_member_that_restarts_after_every_entry() => Compare(12);

    [Fact(Explicit = true)]
    public void Apply_judges_many_random_histories_alike_on_a_member_that_restarts_after_every_entry() => Compare(40 * Soak.Rounds(25));

    private void Compare(int histories)
    {
        var number = 0;
        var outcomes = new HashSet<CommitKind>();
        History.Array[4, 8].Sample(
            history =>
            {
                using var directory = new TempDirectory();
                using var steady = new HubStore(directory.Sub($"steady{++number}"), Window);
                using var restarting = new HubStore(directory.Sub("restarting"), Window);
                var made = new List<ReadOnlyMemory<byte>>();
                foreach (var entry in history)
                {
                    steady.Now = restarting.Now = steady.Now.Add(TimeSpan.FromMilliseconds(entry.Milliseconds));
                    var commands = entry.Steps.Select(step => step.Encode(steady.Now, made)).ToArray();
                    restarting.Reopen();
                    var expected = steady.Apply(commands);
                    Assert.Equal(expected, restarting.Apply(commands));
                    Assert.Equal(steady.Applier.RememberedOperations, restarting.Applier.RememberedOperations);
                    outcomes.UnionWith(expected.Select(outcome => outcome.Kind));
                }

                // The floor shows in what becomes of ids of every age.
                restarting.Reopen();
                var probes = Enumerable.Range(0, 90)
                    .Select(age => Probe(new(steady.Now.Add(TimeSpan.FromSeconds(15 - age)), 9, (ulong)age))).ToArray();
                Assert.Equal(steady.Apply(probes), restarting.Apply(probes));
                Assert.Equal(steady.Hashes(), restarting.Hashes());
                Assert.Equal(steady.Store.Progress, restarting.Store.Progress);
            },
            iter: histories, threads: 1);

        // Else the histories are too tame to show anything. Only what a dozen histories as good as always reach: the rarer outcomes
        // have tests of their own.
        Assert.Superset(
            new HashSet<CommitKind>
            {
                CommitKind.Committed, CommitKind.ConditionFailed, CommitKind.Expired, CommitKind.FromFuture, CommitKind.KeyspaceNotFound,
            },
            outcomes);
    }

    private static Gen<Entry> History { get; } = Gen.Select(
        Gen.OneOf(Gen.Int[0, 100], Gen.Int[0, 30_000], Gen.Int[0, 90_000]),
        Gen.Select(Gen.Int[0, 11], Gen.Int[0, 2], Gen.Int[0, 3], Gen.Int[0, 12], Gen.Int[0, 20], (what, key, keyspace, revision, id) =>
            new Step(what, key, keyspace, revision, id)).Array[1, 6],
        (milliseconds, steps) => new Entry(milliseconds, steps));

    private sealed record Entry(int Milliseconds, Step[] Steps);

    /// <summary>One command, decided by small numbers so that it shrinks well.</summary>
    private sealed record Step(int What, int Key, int Keyspace, int Revision, int Id)
    {
        public ReadOnlyMemory<byte> Encode(LogTime now, List<ReadOnlyMemory<byte>> made)
        {
            if (What == 0 && made.Count > 0)
            {
                return made[Id % made.Count];
            }

            var issuedAt = Id switch
            {
                0 => now.Add(TimeSpan.FromSeconds(10)),
                1 => now.Add(TimeSpan.FromMilliseconds(10_001)),
                2 => now.Add(TimeSpan.FromSeconds(-50)),
                3 => now.Add(TimeSpan.FromMilliseconds(-50_001)),
                4 => now.Add(TimeSpan.FromSeconds(-20)),
                _ => now.Add(TimeSpan.FromSeconds(9)),
            };
            var id = What == 1 && made.Count > 0
                ? CommandView.Parse(made[Id % made.Count].Span).OperationId
                : new OperationId(issuedAt, 5, (ulong)made.Count);
            var writer = new ByteWriter();
            var name = KeyspaceName.Parse($"n{Keyspace}");
            Key key = $"k{Key}";
            var revision = new Revision(Revision);
            Condition[] conditions = What switch
            {
                3 => [Condition.Absent(key)],
                4 => [Condition.RevisionIs(key, revision)],
                5 => [Condition.UnchangedSince(key, revision)],
                6 => [Condition.PrefixUnchangedSince("k", revision)],
                _ => [],
            };
            switch (What)
            {
                case 7:
                    CommandWriter.WriteCreateKeyspace(writer, id, name, new() { SkipUnchanged = Key > 0 });
                    break;
                case 8:
                    CommandWriter.WriteUpdateKeyspace(writer, id, name, new() { SkipUnchanged = Key == 1, ShardCount = 1 + Key });
                    break;
                case 9:
                    CommandWriter.WriteDeleteKeyspace(writer, id, name);
                    break;
                default:
                    var mutation = What == 11 ? Mutation.DeletePrefix("k") : What % 3 == 2 ? Mutation.Delete(key) : Mutation.Put(key, new byte[] { (byte)(Revision % 2) });
                    CommandWriter.WriteTransaction(
                        writer, new((uint)(1 + Keyspace)), id, conditions, [mutation], What == 10 ? CommandOptions.SkipUnchanged : CommandOptions.None);
                    break;
            }

            made.Add(writer.ToArray());
            return made[^1];
        }
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
