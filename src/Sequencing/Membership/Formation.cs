using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>"I am this member, and have no data": question and answer alike.</summary>
/// <param name="Level">The highest feature level that it can apply.</param>
/// <param name="Run">Random, and another one after each start; 0 from the first release.</param>
internal readonly record struct EmptyMember(NodeId Node, int Level, UInt128 Run);

/// <summary>
/// What a node without data has learned of the other configured members. A hub is formed once: a node takes part only after every other member has said, while this
/// process runs, that it has no data either. Safe for concurrent use, because others ask while this node does.
/// </summary>
internal sealed class Formation(EmptyMember self, IReadOnlyList<HubMember> members)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, EmptyMember> _empty = [];

    // Have said that they are empty, and may not have received the answer yet.
    private readonly Dictionary<NodeId, EmptyMember> _askers = [];
    private HubMember? _formedWithout;

    public EmptyMember Self => self;

    /// <summary>The members that have not said that they are empty.</summary>
    public IReadOnlyList<HubMember> Missing
    {
        get
        {
            lock (_gate)
            {
                return [.. members.Where(member => member.Node != self.Node && !_empty.ContainsKey(member.Node))];
            }
        }
    }

    /// <summary>A member whose hub was formed without this process; null if none is known.</summary>
    public HubMember? FormedWithout => Volatile.Read(ref _formedWithout);

    /// <summary>The highest feature level that all members that were heard can apply.</summary>
    public int CommonLevel
    {
        get
        {
            lock (_gate)
            {
                return _empty.Values.Append(self).Min(member => member.Level);
            }
        }
    }

    /// <summary>A member asks, and is about to be answered.</summary>
    public void OnAsked(EmptyMember asker) => Note(_askers, asker);

    /// <summary>A member has answered, or the answer to its question was sent.</summary>
    public void OnEmpty(EmptyMember member) => Note(_empty, member);

    private void Note(Dictionary<NodeId, EmptyMember> notes, EmptyMember other)
    {
        lock (_gate)
        {
            if (other.Node != self.Node && members.Any(member => member.Node == other.Node))
            {
                notes[other.Node] = other;
            }
        }
    }

    /// <summary>A member already runs Raft. If it has asked this process before, it formed the hub with it.</summary>
    public void OnFormed(HubMember member)
    {
        lock (_gate)
        {
            if (_askers.TryGetValue(member.Node, out var asker))
            {
                _empty[member.Node] = asker;
            }

            _formedWithout ??= _empty.ContainsKey(member.Node) ? null : member;
        }
    }

    /// <summary>
    /// Whether this node, which runs Raft, still answers an empty member that the hub is new. It does if it formed the hub with the same run of the asker, whose answer
    /// was lost: that process cannot have voted and lost its disk since. It also does if it has never taken part in a term, because then it has no data either.
    /// </summary>
    public bool AnswersAsFormed(EmptyMember asker, bool isBlank)
    {
        lock (_gate)
        {
            return isBlank || (asker.Run != 0 && (_empty.GetValueOrDefault(asker.Node).Run == asker.Run || _askers.GetValueOrDefault(asker.Node).Run == asker.Run));
        }
    }
}
