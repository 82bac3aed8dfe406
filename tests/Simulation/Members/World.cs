using Quicksilver.Sequencing;

namespace Quicksilver.Simulation.Members;

/// <summary>The nodes and the network of one history, what is true in it, and what must not happen.</summary>
internal sealed class World
{
    private readonly Dictionary<long, SimulatedNode> _leaders = [];
    private readonly Dictionary<(SimulatedDisk Disk, long Term), SimulatedNode> _votes = [];

    // By index: the committed entries, and the revision after each.
    private readonly List<(Entry Entry, long Revision, long InTerm)> _committed = [(new(0), 0, 0)];
    private readonly bool[,] _cut = new bool[HubSize.Max, HubSize.Max];

    public World(Simulator simulator, Plant plant)
    {
        (Simulator, Plant) = (simulator, plant);
        Nodes = [.. Enumerable.Range(0, HubSize.Max).Select(number => new SimulatedNode(this, number))];
        KeptEntries = Pick([4, 8, 1_000]);
        EntriesPerRequest = Pick([1, 3, 100]);
        SnapshotMilliseconds = Pick([10, 10, 1_500]);
        CrashChance = Pick([0, 0.05, 0.25]);
    }

    public Simulator Simulator { get; }

    public Plant Plant { get; }

    public SimulatedNode[] Nodes { get; }

    public int KeptEntries { get; }

    public int EntriesPerRequest { get; }

    public int SnapshotMilliseconds { get; }

    /// <summary>Of a crash after each durable action, while there are faults.</summary>
    public double CrashChance { get; }

    public bool HasFaults { get; set; } = true;

    public IReadOnlyList<HubMember> Configured { get; set; } = [];

    /// <summary>The newest membership that is committed.</summary>
    public HubConfiguration Members { get; set; } = SimulatedDisk.NoMembers;

    /// <summary>The highest revision that was acknowledged to the client.</summary>
    public long Acknowledged { get; private set; }

    public int LastAcknowledgedWrite { get; private set; }

    /// <summary>Is called when a node has appended a configuration entry.</summary>
    public Action<SimulatedNode> AppendedMembers { get; set; } = static _ => { };

    /// <summary>Is called with the source when a node has copied a page of its change log.</summary>
    public Action<SimulatedNode> CopiedPage { get; set; } = static _ => { };

    public List<string> Wrong { get; } = [];

    public Dictionary<string, int> Counts { get; } = [];

    public T Pick<T>(IReadOnlyList<T> choices) => choices[Simulator.Random.Next(choices.Count)];

    public void Count(string what) => Counts[what] = Counts.GetValueOrDefault(what) + 1;

    public void Fail(string what)
    {
        Simulator.Note($"WRONG: {what}");
        Wrong.Add(what);
    }

    public SimulatedNode NodeOf(HubMember member) => Nodes[member.Endpoint.Port - 1];

    public bool Reaches(SimulatedNode from, SimulatedNode to) => !_cut[from.Number, to.Number];

    public void SetCut(SimulatedNode from, SimulatedNode to, bool isCut) => _cut[from.Number, to.Number] = isCut;

    public void Heal() => Array.Clear(_cut);

    /// <summary>A request and its answer. Either can be lost or late, and the request can arrive twice.</summary>
    /// <param name="handle">Runs in the process of the receiver, and returns what the sender does with the answer; null for no answer.</param>
    public void Call(SimulatedNode from, SimulatedNode to, string what, Func<Action?> handle)
    {
        var sender = from.Process;
        void Deliver() => Send(from, to, what, () =>
        {
            if (handle() is { } answer)
            {
                Send(to, from, "answer", () => (from.Process == sender ? answer : null)?.Invoke());
            }
        });
        Deliver();
        if (HasFaults && Simulator.Chance(0.005))
        {
            Deliver();
        }
    }

    public void Send(SimulatedNode from, SimulatedNode to, string what, Action arrive)
    {
        if (Reaches(from, to) && !(HasFaults && Simulator.Chance(0.01)))
        {
            to.Process?.After(Simulator.Between(0.2, HasFaults && Simulator.Chance(0.005) ? 3_000 : 20), what, arrive);
        }
    }

    public void OnVote(SimulatedNode voter, SimulatedNode candidate)
    {
        if (!_votes.TryAdd((voter.Disk, voter.Disk.Term), candidate) && _votes[(voter.Disk, voter.Disk.Term)] != candidate)
        {
            Fail($"{voter} voted twice in term {voter.Disk.Term}");
        }
    }

    public void OnElected(SimulatedNode leader)
    {
        var disk = leader.Disk;
        Simulator.Note($"{leader} leads term {disk.Term}");
        if (!_leaders.TryAdd(disk.Term, leader))
        {
            Fail($"{leader} and {_leaders[disk.Term]} both lead term {disk.Term}");
        }

        // A candidate can get its last vote late, when a later term has committed more.
        var last = _committed.FindLastIndex(committed => committed.InTerm < disk.Term);
        if (last > 0 && !disk.Has(last, _committed[last].Entry.Term))
        {
            Fail($"{leader} leads term {disk.Term} without the committed entry {last}");
        }
    }

    /// <summary>A node takes an entry of its log as committed.</summary>
    public void OnCommitted(SimulatedNode node, long index)
    {
        var entry = node.Disk[index];
        if (index == _committed.Count)
        {
            _committed.Add((entry, _committed[^1].Revision + (entry.Write > 0 ? 1 : 0), node.Disk.Term));
            Members = entry.Members ?? Members;
            Count($"members {Members.Members.Count}");
        }
        else if (index > _committed.Count || !ReferenceEquals(_committed[(int)index].Entry, entry))
        {
            Fail($"{node} commits another entry {index} than was committed before");
        }
    }

    public void OnApplied(SimulatedNode node)
    {
        var store = node.Disk.Store;
        if (store.Applied >= _committed.Count || _committed[(int)store.Applied].Revision != store.Revision)
        {
            Fail($"{node} has revision {store.Revision} after entry {store.Applied}, unlike the others");
        }
    }

    public void OnAcknowledged(int write, long revision) =>
        (LastAcknowledgedWrite, Acknowledged) = (Math.Max(LastAcknowledgedWrite, write), Math.Max(Acknowledged, revision));
}
