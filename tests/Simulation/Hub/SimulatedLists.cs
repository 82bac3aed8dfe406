using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Simulation.Hub;

/// <summary>
/// The bulk transactions of a history: two jobs that write one list, kills at each of their stages, the sweep of abandoned uploads, and
/// the readers of the list. A member is read after each entry that it applies.
/// </summary>
/// <param name="crash">Kills a member, and starts it again later.</param>
internal sealed class SimulatedLists(
    Simulator simulator, SimulatedNetwork network, SimulatedRaft raft, History history, Action<SimulatedMember> crash, Plant plant)
{
    public const string Name = "list";

    public static readonly KeyspaceId Keyspace = new(2);
    public static readonly VersionedList List = new(12, 16);
    public static readonly string[] Victims = ["job", "leader", "follower"];

    /// <summary>Above the numbers of the clients.</summary>
    private const int FirstJob = 20;
    private const int Sweeper = 30;

    private readonly List<SimulatedJob> _jobs = [];
    private readonly List<ListRead> _reads = [];
    private readonly AbandonedUploads _abandoned = new(new HurriedClock(simulator));
    private ulong _sweeps;

    public bool IsDone => _jobs.TrueForAll(job => job.IsDone);

    /// <summary>The grace of an upload passes in two seconds, so that sweeps also hit jobs that are alive.</summary>
    private sealed class HurriedClock(Simulator simulator) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => simulator.Now.Ticks * (long)(ValueSweeper.Grace.TotalSeconds / 2);
    }

    public void Start()
    {
        raft.Members.ForEach(member => member.OnApplied = () => _reads.Add(Scan(member)));
        _jobs.AddRange(
            Enumerable.Range(FirstJob, 2)
                .Select(job => new SimulatedJob(job, simulator, network, raft, history, plant) { OnStage = Strike }));
        _jobs.ForEach(job => job.Start());
        Tick(afterHealing: 0);
    }

    /// <summary>After all members have applied everything.</summary>
    public List<string> Check()
    {
        var wrong = new List<string>();
        foreach (var member in raft.Members)
        {
            using var view = member.AcquireView();
            var (states, last) = (Watch(view, $"the log of {member.Node}"), Scan(member));
            _reads.AddRange(states);
            wrong.AddRange(history.ListWrites
                .Where(write => write.Outcome == WriteOutcome.Committed && !states.Exists(state => state.Version == write.Version))
                .Select(write => $"{ListChecks.Outcome}: the log of {member.Node} lacks {write}"));
            if (states[^1] with { Reader = last.Reader } != last)
            {
                wrong.Add($"the log of {member.Node} leads to {states[^1]}, and its rows are {last}");
            }

            using var parts = new RowCursor(view, Keyspace, BulkKeys.Parts, default, default, fillsCache: false);
            if (parts.Seek(BulkKeys.Parts))
            {
                wrong.Add($"{member.Node} has an upload that was not swept");
            }
        }

        return [.. wrong, .. ListChecks.All(history.ListWrites, _reads)];
    }

    private void Strike(SimulatedJob job, JobStage stage)
    {
        var victim = simulator.Random.Next(12);
        var member = victim == 1 ? raft.Leader : raft.Members.Find(member => member != raft.Leader && member.IsUp);
        if (victim == 0)
        {
            job.Kill();
        }
        else if (victim < Victims.Length && member is { IsUp: true })
        {
            crash(member);
        }
        else
        {
            return;
        }

        history.Count($"{Victims[victim]} killed {stage}");
    }

    /// <summary>A sweep and a linearizable read at the leader. They continue until each late part has arrived, and is due.</summary>
    private void Tick(int afterHealing)
    {
        if (raft.Leader is { IsUp: true } leader)
        {
            Sweep(leader);
            Read(leader);
        }

        if (afterHealing < 20)
        {
            simulator.After(TimeSpan.FromSeconds(1.5), "sweep", () => Tick(network.IsHealed ? afterHealing + 1 : 0));
        }
    }

    private void Sweep(SimulatedMember leader)
    {
        using var view = leader.AcquireView();
        foreach (var (keyspace, deletes) in _abandoned.Find(view, CancellationToken.None))
        {
            var command = new ByteWriter();
            CommandWriter.WriteTransaction(command, keyspace, new(leader.LogTime, Sweeper, ++_sweeps), [], deletes);
            leader.Commit(new(Sweeper, _sweeps), [command.ToArray()], outcomes => history.Count($"sweep {outcomes?[0].Kind}"));
        }
    }

    private void Read(SimulatedMember leader)
    {
        var called = history.Step;
        raft.Barrier(leader, isReached =>
        {
            if (isReached && Scan(leader) is var read)
            {
                history.Operations.Add(
                    new(Sweeper, Name, OperationKind.Get, null, default, OperationResult.Done,
                        read.Value, read.Revision, called, history.Step));
            }
        });
    }

    private static ListRead Scan(SimulatedMember member)
    {
        var found = new Dictionary<string, ListValue>();
        using var view = member.AcquireView();
        using var rows = view.OpenRows(Keyspace);
        for (var more = rows.Seek([]); more && !ValueKeys.Include(rows.Key); more = rows.Next())
        {
            found.Add(Encoding.ASCII.GetString(rows.Key), List.Parse(rows.Row.Value, rows.Row.Revision));
        }

        return List.Identify(member.Node.Value, found);
    }

    /// <summary>The list after each record of its keyspace, as a reader of the log has it.</summary>
    private static List<ListRead> Watch(View view, string reader)
    {
        var rows = new Dictionary<string, ListValue>();
        List<ListRead> states = [List.Identify(reader, rows)];
        using var log = view.OpenLog();
        for (var more = log.Seek(view.Progress.Oldest); more; more = log.Next())
        {
            var record = RecordView.Parse(log.Record);
            using var changes = new MutationCursor(view, record);
            while (record.Header.Keyspace == Keyspace && changes.Next(out var change))
            {
                var key = Encoding.ASCII.GetString(change.Key);
                rows.Remove(key);
                if (change.IsPut && !ValueKeys.Include(change.Key))
                {
                    rows.Add(key, List.Parse(change.Value, record.Header.Revision));
                }
            }

            states.Add(List.Identify(reader, rows));
        }

        return states;
    }
}
