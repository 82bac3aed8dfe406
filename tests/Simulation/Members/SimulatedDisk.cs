using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Simulation.Members;

/// <param name="IsCommand">True for the entries that change the store: writes, and the one that gives the hub its cluster id.</param>
/// <param name="Write">Number of a client's write; 0 for none.</param>
/// <param name="Members">Of a configuration entry.</param>
internal sealed record Entry(long Term, bool IsCommand = false, int Write = 0, HubConfiguration? Members = null);

/// <summary>The store of a node, without its rows: they follow from the revision.</summary>
/// <param name="Applied">0 also during a copy of the change log.</param>
/// <param name="Oldest">The first revision in the change log.</param>
internal readonly record struct Store(bool HasData, long Applied, long Revision, long Oldest)
{
    public static readonly ClusterUuid Cluster = new(1, 1);

    public StoreProgress Progress => StoreProgress.Empty with
    {
        Cluster = HasData ? Cluster : default, AppliedIndex = new(Applied), Position = StoreProgress.Empty.Position with { Revision = new(Revision) },
    };
}

/// <summary>What outlives the process of a node. Every change is durable at once.</summary>
internal sealed class SimulatedDisk
{
    public static readonly HubConfiguration NoMembers = new([], LogIndex.None);

    private readonly List<Entry> _entries = [];

    public HubConfiguration Members { get; set; } = NoMembers;

    public bool IsJoining { get; set; }

    public LogIndex? Behind { get; set; }

    public RaftFloor? Committed { get; set; }

    public bool IsCorrupted { get; set; }

    public Store Store { get; set; }

    public long Term { get; set; }

    public SimulatedNode? VotedFor { get; set; }

    public RaftFloor Floor { get; private set; }

    public long Last => Floor.Index.Value + _entries.Count;

    /// <summary>Of the last configuration entry in the log.</summary>
    public HubConfiguration? InLog { get; private set; }

    public IEnumerable<HubConfiguration> AllInLog => _entries.Select(entry => entry.Members).OfType<HubConfiguration>();

    /// <summary>True if the node will vote as soon as it runs, or has copied.</summary>
    public bool HasVotes => Members.Members.Count > 0 && !IsCorrupted;

    public Entry this[long index] => _entries[(int)(index - Floor.Index.Value - 1)];

    public long TermAt(long index) => index == Floor.Index.Value ? Floor.Term.Value : this[index].Term;

    public bool Has(long index, long term) => index < Floor.Index.Value || (index <= Last && TermAt(index) == term);

    public void Append(Entry entry)
    {
        _entries.Add(entry);
        InLog = entry.Members ?? InLog;
    }

    public void TruncateFrom(long index)
    {
        var kept = (int)(index - Floor.Index.Value - 1);
        _entries.RemoveRange(kept, _entries.Count - kept);
        InLog = AllInLog.LastOrDefault();
    }

    public void TruncateUpTo(long index)
    {
        var floor = new RaftFloor(new(index), new(TermAt(index)));
        _entries.RemoveRange(0, (int)(index - Floor.Index.Value));
        (Floor, InLog) = (floor, AllInLog.LastOrDefault());
    }

    public void BeginLog(RaftFloor floor)
    {
        _entries.Clear();
        (Floor, InLog) = (floor, null);
    }

    public void LoseRaftDirectory() => (Members, Behind, Committed) = (NoMembers, null, null);
}
