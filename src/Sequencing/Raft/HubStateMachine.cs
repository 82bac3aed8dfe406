using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>This member cannot go on by its own log and must be rebuilt. Its process ends with an exit code of its own.</summary>
internal sealed class NeedsRepairException(string message) : Exception(message)
{
    /// <summary>
    /// The Raft entry that the leader's log begins behind, if that is what the member lacks and it has no peers to copy from. It keeps its vote then, and copies
    /// the state of another member at its next start; null if more is wrong.
    /// </summary>
    public LogIndex? Behind => Missing?.Index;

    /// <summary><see cref="Behind"/>, with its term.</summary>
    internal RaftFloor? Missing { get; private init; }

    internal static NeedsRepairException BehindLeader(LogIndex applied, RaftFloor oldest) => new(
        $"This member has applied Raft entry {applied}, but the leader's log was truncated up to {oldest.Index}. Restart this node: it catches up from another member.")
    {
        Missing = oldest,
    };

    internal static NeedsRepairException VotesLost(NodeId node, LogIndex applied) => new(
        $"This member has data (Raft entry {applied}) but no Raft membership file: its Raft directory was lost, or joining was interrupted. Its votes are lost, so it must not vote. Run 'qs hub repair {node}' against another hub node.");

    internal static NeedsRepairException LogLost(LogIndex applied, LogIndex last) => new(
        $"The Raft log ends at entry {last}, but entry {applied} was applied: the log was lost or replaced, and its votes with it. This member must not vote. Run 'qs hub repair' against another hub node.");
}

/// <summary>
/// What committed entries are applied to. It hands them to <see cref="EntryApplier"/> and decides how far the log may be cut. Its first failure is
/// final: the library would go on with a member that no longer applies, so whoever owns this must watch <see cref="Fault"/> and stop the process.
/// </summary>
internal sealed class HubStateMachine
{
    /// <summary>Tells our entries from the library's own.</summary>
    public const int CommandKind = 1;

    /// <summary>Members of an older version grant no vote to, and take no entries from, one of a newer.</summary>
    public const int ProtocolVersion = 1;

    private readonly NodeStore _store;
    private readonly EntryApplier _applier;

    /// <summary>Where the callers of an entry get their outcomes: <see cref="Sequencer"/>.</summary>
    private readonly Action<AppliedEntry> _onApplied;
    private readonly RaftLogTruncation _cutter;
    private readonly Lock _cutting = new();
    private readonly TaskCompletionSource<Exception> _fault = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile LogFloor? _floor;

    public HubStateMachine(NodeStore store, EntryApplier applier, RaftLogOptions options, Action<AppliedEntry> onApplied)
    {
        _store = store;
        _applier = applier;
        _onApplied = onApplied;
        _cutter = new(options);

        // The stored floor, not the applied index: peers that lag a little must still find their entries here after a restart.
        _floor = store.ReadRaftFloor() is { } floor ? new(floor) : null;
    }

    /// <summary>Completes with the first failure of apply.</summary>
    public Task<Exception> Fault => _fault.Task;

    /// <summary>The entry that the log begins behind.</summary>
    public LogIndex FloorIndex => new(_floor?.Index ?? 0);

    /// <summary>This member cannot go on; the first failure counts.</summary>
    public void Fail(Exception e) => _fault.TrySetResult(e);

    /// <summary>
    /// Applies an entry; returns the new floor where it is time for one. Durable in the store then: the log may be cut up to it.
    /// </summary>
    public RaftFloor? Apply(RaftLogEntry entry) =>
        entry.CommandId == CommandKind ? ApplyCommand(entry.Index, entry.Term, entry.Payload.Span) : null;

    /// <summary>An entry whose effects the store has; as <see cref="Apply(RaftLogEntry)"/>, without its payload.</summary>
    /// <param name="bytes">Size of the payload.</param>
    public RaftFloor? Pass(LogIndex index, Term term, int? commandId, int bytes) => commandId == CommandKind ? CutWhereDue(index, term, bytes) : null;

    /// <summary>
    /// The leader has cut its log up to here, and sends nothing before. Throws <see cref="NeedsRepairException"/> where the store is
    /// behind.
    /// </summary>
    public void RequireReaches(RaftFloor floor)
    {
        if (floor.Index > _store.Progress.AppliedIndex)
        {
            throw NeedsRepairException.BehindLeader(_store.Progress.AppliedIndex, floor);
        }
    }

    /// <summary>Takes the floor of a leader; throws as <see cref="RequireReaches"/>.</summary>
    public void InstallFloor(RaftFloor floor)
    {
        RequireReaches(floor);
        Cut(floor);
    }

    private RaftFloor? ApplyCommand(LogIndex index, Term term, ReadOnlySpan<byte> payload)
    {
        if (_applier.Apply(index, payload) is { } applied)
        {
            _onApplied(applied);
        }

        return CutWhereDue(index, term, payload.Length);
    }

    private RaftFloor? CutWhereDue(LogIndex index, Term term, long bytes)
    {
        var floor = _cutter.OnApplied(new(index, term), bytes);
        if (floor is { } cut)
        {
            Cut(cut);
        }

        return floor;
    }

    /// <summary>Invariant: the log is cut only up to what the store has durably, so that is first. The floor never falls.</summary>
    private void Cut(RaftFloor floor)
    {
        lock (_cutting)
        {
            if (_floor is { } current && floor.Index.Value <= current.Index)
            {
                return;
            }

            _store.SaveRaftFloor(floor);
            _floor = new(floor);
        }
    }
}

/// <summary>
/// Decides when the Raft log is cut and where. Rarely, because each cut stalls replication for a moment, and never close to the
/// end, because a follower one round behind would then need repair.
/// </summary>
internal sealed class RaftLogTruncation(RaftLogOptions options)
{
    private readonly Queue<(RaftFloor Entry, long Bytes)> _above = new();
    private long _bytesAbove;

    /// <summary>Notes an applied entry; returns the new floor where it is time for one.</summary>
    public RaftFloor? OnApplied(RaftFloor entry, long bytes)
    {
        _above.Enqueue((entry, bytes));
        _bytesAbove += bytes;
        if (_above.Count < options.CutAfterEntries && _bytesAbove < options.CutAfterBytes)
        {
            return null;
        }

        RaftFloor? floor = null;
        while (_above.Count > options.CutAfterEntries * options.KeepShare || _bytesAbove > options.CutAfterBytes * options.KeepShare)
        {
            if (_above.Count <= 1)
            {
                break;
            }

            var (cut, size) = _above.Dequeue();
            _bytesAbove -= size;
            floor = cut;
        }

        return floor;
    }
}
