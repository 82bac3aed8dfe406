using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing.Tests.Search;

/// <summary>Watches the appends of all nodes: fires the faults of a round, and notes every membership that gets into a log. Safe for concurrent use.</summary>
internal sealed class Traps(SearchNetwork network, SearchLog log)
{
    private readonly Lock _gate = new();
    private readonly List<(LogIndex Index, HashSet<NodeId> Voters)> _appended = [];
    private readonly List<Armed> _armed = [];
    private readonly List<SearchNode> _crashed = [];
    private HashSet<NodeId> _before = [];

    public bool AllFired
    {
        get
        {
            lock (_gate)
            {
                return _armed.Count == 0;
            }
        }
    }

    /// <param name="cast">The node of each role; a small hub has none for some.</param>
    /// <param name="applied">The membership before the round.</param>
    public void Arm(Round round, IReadOnlyDictionary<Role, SearchNode> cast, HubConfiguration applied)
    {
        lock (_gate)
        {
            _appended.Clear();
            _before = [.. applied.Members.Select(member => member.Node)];
            _armed.AddRange(round.Traps
                .Where(trap => cast.ContainsKey(trap.At) && cast.ContainsKey(trap.Victim))
                .Select(trap => new Armed(trap, cast[trap.At], cast[trap.Victim]) { Voters = _before, After = applied.AsOf }));
        }
    }

    /// <summary>Ends the faults of a round. Returns the nodes that have crashed.</summary>
    public List<SearchNode> Disarm()
    {
        lock (_gate)
        {
            _armed.Clear();
            List<SearchNode> crashed = [.. _crashed];
            _crashed.Clear();
            return crashed;
        }
    }

    /// <summary>The voters of every configuration entry of this round after an index: any of them may still be committed.</summary>
    public List<HashSet<NodeId>> AppendedAfter(LogIndex index)
    {
        lock (_gate)
        {
            return [.. _appended.Where(entry => entry.Index > index).Select(entry => entry.Voters)];
        }
    }

    public void OnAppend(SearchNode node, IReadOnlyList<RaftLogEntry> entries)
    {
        lock (_gate)
        {
            var changes = entries.Where(entry => entry.IsConfiguration).Select(entry => (entry.Index, Voters: VotersOf(entry))).ToList();
            _appended.AddRange(changes);
            var due = _armed.FindAll(armed => armed.At == node && armed.IsDue(changes));
            due.ForEach(Fire);
            if (due.Exists(armed => armed.Trap.Effect == Effect.CrashBeforeWrite))
            {
                throw new CrashAtAppendException();
            }
        }
    }

    private void Fire(Armed armed)
    {
        _armed.Remove(armed);
        var effect = armed.Trap.Effect;
        var victim = effect == Effect.CrashBeforeWrite ? armed.At : armed.Victim;
        log.Note($"{effect} {victim.Name}, as {armed.At.Name} appends {(armed.Trap.AtChange ? $"the voters {string.Join(' ', armed.Voters)}" : "an entry")}");
        network.Cut(victim.Name, bothWays: effect != Effect.Deafen);
        if (effect is Effect.Crash or Effect.CrashBeforeWrite)
        {
            _crashed.Add(victim);
        }
    }

    private static HashSet<NodeId> VotersOf(RaftLogEntry entry) =>
    [
        .. Encoding.ASCII.GetString(entry.Payload.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith("invited ", StringComparison.Ordinal)).Select(line => NodeId.Parse(line.Split('=')[0])),
    ];

    private sealed class Armed(Trap trap, SearchNode at, SearchNode victim)
    {
        private int _seen;

        public Trap Trap => trap;

        public SearchNode At => at;

        public SearchNode Victim => victim;

        public required HashSet<NodeId> Voters { get; set; }

        /// <summary>A joining node also appends entries from before the round.</summary>
        public required LogIndex After { get; init; }

        public bool IsDue(List<(LogIndex Index, HashSet<NodeId> Voters)> configurations)
        {
            _seen += trap.AtChange ? 0 : 1;
            foreach (var (index, voters) in configurations)
            {
                if (trap.AtChange && index > After && !voters.SetEquals(Voters))
                {
                    Voters = voters;
                    _seen++;
                }
            }

            return _seen >= trap.Nth;
        }
    }
}
