using System.Buffers.Binary;
using System.Security.Cryptography;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>"I am this member, and have no data": question and answer alike.</summary>
/// <param name="Level">The highest feature level that it can apply.</param>
/// <param name="Run">Random, and another one after each start.</param>
/// <param name="ListHash">Of the names and endpoints of its configured members, in any order. Its <see cref="Formation"/> fills it in.</param>
internal readonly record struct EmptyMember(NodeId Node, int Level, UInt128 Run, ulong ListHash = 0);

/// <summary>
/// What a node without data has learned of the other configured members. A hub is formed once: a node takes part only after every other member has said, while this
/// process runs, that it has no data either, and has the same members.
/// Safe for concurrent use, because others ask while this node does.
/// </summary>
internal sealed class Formation(EmptyMember self, IReadOnlyList<HubMember> members)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, EmptyMember> _empty = [];

    // Have said that they are empty, and may not have received the answer yet.
    private readonly Dictionary<NodeId, EmptyMember> _askers = [];

    // Why the last answer of a missing member did not count.
    private readonly Dictionary<NodeId, string> _objections = [];
    private HubMember? _formedWithout;

    public EmptyMember Self { get; } = self with
    {
        ListHash = BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(MembershipText.Encode(new(members, LogIndex.None)))),
    };

    /// <summary>For people: why each of <see cref="Missing"/> is missing.</summary>
    public string Obstacles
    {
        get
        {
            lock (_gate)
            {
                return string.Join(
                    "; ", Missing.Select(member => $"{member.Node} {_objections.GetValueOrDefault(member.Node, "does not answer")}"));
            }
        }
    }

    /// <summary>The members that have not said that they are empty.</summary>
    public IReadOnlyList<HubMember> Missing
    {
        get
        {
            lock (_gate)
            {
                return [.. members.Where(member => member.Node != Self.Node && !_empty.ContainsKey(member.Node))];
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
                return _empty.Values.Append(Self).Min(member => member.Level);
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
            if (other.Node == Self.Node || !members.Any(member => member.Node == other.Node))
            {
                return;
            }

            if (other.ListHash == Self.ListHash)
            {
                notes[other.Node] = other;
                return;
            }

            // Members with different lists would count different majorities. What an earlier run of it has said is void.
            _empty.Remove(other.Node);
            _askers.Remove(other.Node);
            _objections[other.Node] = "has a different list in Quicksilver:Hub:Members";
        }
    }

    /// <summary>A member was asked, and has not answered.</summary>
    /// <param name="instead">Another node without data that answered at its endpoint; null if none did.</param>
    public void OnUnanswered(NodeId member, NodeId? instead = null)
    {
        lock (_gate)
        {
            _objections.Remove(member);
            if (instead is { } other)
            {
                _objections[member] = $"has an endpoint at which {other} answers";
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
