using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds out what keys with a prefix were at a revision, from their changes alone: first those after it, which say what was changed, then those before
/// it, which say what it was, and last the rows that the hub has kept from before its log. Each goes from the newest back, so the first change of a key that it
/// meets is the one that counts.
/// </summary>
internal sealed class UndoPlanner(KeyspaceHistory history, ReadOnlyMemory<byte> prefix, Revision to)
{
    /// <summary>The keys of a plan are in memory, without their values.</summary>
    public const int MaxPlannedKeys = 1_000_000;

    private const int PageSize = 1_000;

    /// <summary>How often the answers may come from a hub member with a longer log than the one before.</summary>
    private const int MaxMemberChanges = 5;

    /// <summary>Keys that changed after the revision.</summary>
    private readonly Dictionary<Key, Touched> _touched = [];

    /// <summary>Deleted after the revision, with keys that are to be found before it.</summary>
    private readonly DeletedPrefixes _deleted = new();

    /// <summary>Deleted at or before the revision: changes that are older than that say nothing of keys with such a prefix.</summary>
    private readonly DeletedPrefixes _closed = new();

    /// <summary>Keys that changed after the revision, in order. Null until an older deletion of a prefix needs them.</summary>
    private Key[]? _changedKeys;

    /// <summary>Prefixes that were deleted after the revision, in order.</summary>
    private Key[] _deletedPrefixes = [];

    /// <summary>Keys of <see cref="_touched"/> that are not known yet.</summary>
    private int _left;

    /// <summary>Of the deleted prefixes those of which older changes may tell of more keys.</summary>
    private HashSet<Key> _open = [];

    /// <summary>Selects the keys of the plan among those with the prefix.</summary>
    public Func<Key, bool> Includes { get; init; } = static _ => true;

    public int MaxKeys { get; init; } = MaxPlannedKeys;

    /// <summary>Gets all changes after the revision, as from <see cref="Unpack"/>.</summary>
    public Action<Revision, List<(Key Key, RowState State)>>? OnNewer { get; init; }

    private sealed record Touched(Revision At, bool IsThere)
    {
        /// <summary>The revision whose value it had; null where it was not there.</summary>
        public Revision? Version { get; set; }

        /// <summary>True once its state at the revision is known.</summary>
        public bool IsKnown { get; set; }
    }

    /// <summary>Throws as <see cref="IKeyspaceHistory.PlanUndoAsync(ReadOnlyMemory{byte}, Revision, CancellationToken)"/>.</summary>
    public async ValueTask<UndoPlan> RunAsync(CancellationToken cancellation)
    {
        var after = await ReadAsync(null, to, TakeNewer, static () => false, cancellation).ConfigureAwait(false);
        if (after.End == HistoryEnd.Rights)
        {
            throw KeyspaceHistory.Denied(history.Name);
        }

        if (after.End == HistoryEnd.Log)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.TooOld, $"What changed after revision {to} is no longer retained: the change log begins at revision {after.Oldest}. Undo to revision {after.Oldest.Value - 1} or a later one.");
        }

        var (end, oldest) = (HistoryEnd.Asked, after.Oldest);
        _left = _touched.Count;
        _deletedPrefixes = [.. _deleted.Prefixes.Order()];
        _open = [.. _deletedPrefixes];
        if (!IsDone())
        {
            (end, oldest) = await ReadOlderAsync(cancellation).ConfigureAwait(false);
        }

        // Where all of the log is there, what has no change in it was not there.
        var isWhole = end is HistoryEnd.Asked or HistoryEnd.Keyspace || IsDone();
        var steps = _touched.Where(key => (isWhole || key.Value.IsKnown) && (key.Value.IsThere || key.Value.Version is not null))
            .Select(key => new UndoStep(key.Key, key.Value.At, key.Value.IsThere, key.Value.Version));
        return new(
            to, after.From, [.. steps.OrderBy(step => step.Key)],
            isWhole ? [] : [.. _touched.Where(key => !key.Value.IsKnown).Select(key => key.Key).Order()],
            isWhole ? [] : [.. _open.Order()], oldest);
    }

    /// <summary>In place of <see cref="RunAsync"/>: its plan, and a step for each key that was put or deleted after the revision.</summary>
    public async ValueTask<(UndoPlan Plan, Dictionary<Key, UndoStep> Changed)> ListChangedAsync(CancellationToken cancellation)
    {
        var plan = await RunAsync(cancellation).ConfigureAwait(false);
        var steps = _touched.Select(key => new UndoStep(key.Key, key.Value.At, key.Value.IsThere, key.Value.Version));
        return (plan, steps.ToDictionary(step => step.Key));
    }

    /// <summary>Ends with <see cref="HistoryEnd.Log"/> only if kept rows do not complete the log.</summary>
    private async ValueTask<(HistoryEnd End, Revision Oldest)> ReadOlderAsync(CancellationToken cancellation)
    {
        for (var (upTo, changes) = (to, 0); ; changes++)
        {
            var log = await ReadAsync(upTo, Revision.None, TakeOlder, IsDone, cancellation).ConfigureAwait(false);
            if (log.End != HistoryEnd.Log || IsDone() || !(to >= log.CompleteFrom) || changes == MaxMemberChanges)
            {
                return (log.End, log.Oldest);
            }

            upTo = new(Math.Min(upTo.Value, log.Oldest.Value - 1));
            if (await ReadKeptAsync(upTo, cancellation).ConfigureAwait(false) is { } end)
            {
                return (end, log.Oldest);
            }
        }
    }

    /// <summary>Null if the member that answers has records at or before <paramref name="unread"/>: they come before its kept rows.</summary>
    private async ValueTask<HistoryEnd?> ReadKeptAsync(Revision unread, CancellationToken cancellation)
    {
        for (byte[] start = []; ;)
        {
            var answer = await history.AskAsync(
                prefix, HistoryFlags.Prefix | HistoryFlags.KeysOnly | HistoryFlags.Kept, unread, Revision.None, PageSize, cancellation, start: start).ConfigureAwait(false);
            if (answer.Oldest <= unread)
            {
                return null;
            }

            if (!(to >= answer.CompleteFrom))
            {
                return HistoryEnd.Log;
            }

            Unpack(answer.Changes, (revision, rows) =>
            {
                TakeOlder(revision, rows);
                start = [.. rows[0].Key.Span, 0];
            });
            if (answer.End != HistoryEnd.More || IsDone())
            {
                return HistoryEnd.Keyspace;
            }
        }
    }

    private async ValueTask<(Revision From, HistoryEnd End, Revision Oldest, Revision? CompleteFrom)> ReadAsync(
        Revision? upTo, Revision after, Action<Revision, List<(Key Key, RowState State)>> take, Func<bool> isEnough, CancellationToken cancellation)
    {
        const HistoryFlags Flags = HistoryFlags.Prefix | HistoryFlags.KeysOnly;
        Revision? from = null;
        HistoryAnswer? last = null;

        // Only the hub knows what is the newest.
        var answers = history.ListChangesAsync(
            prefix, Flags, upTo, after, PageSize, cancellation, upTo is null ? ReadOptions.Linearizable : null);
        await foreach (var answer in answers.ConfigureAwait(false))
        {
            (from, last) = (from ?? answer.From, answer);
            Unpack(answer.Changes, take);
            if (isEnough())
            {
                break;
            }
        }

        return (from!.Value, last!.End, last.Oldest, last.CompleteFrom);
    }

    /// <summary>Hands over the changes of each revision, the last of them first.</summary>
    internal static void Unpack(Payload block, Action<Revision, List<(Key Key, RowState State)>> take)
    {
        var reader = new ByteReader(block.Span);
        var changes = new List<(Key Key, RowState State)>();
        while (reader.Remaining > 0)
        {
            var revision = new Revision(reader.ReadVarint());
            changes.Clear();
            for (var left = reader.ReadCount(Limits.MaxMutations, "the number of changes"); left > 0; left--)
            {
                changes.Add((Key.From(ReadBlocks.ReadKey(ref reader)), ReadBlocks.ReadChange(ref reader, out _)));
            }

            // The last counts here, too.
            changes.Reverse();
            take(revision, changes);
        }
    }

    private void TakeNewer(Revision revision, List<(Key Key, RowState State)> changes)
    {
        OnNewer?.Invoke(revision, changes);
        foreach (var (key, state) in changes)
        {
            if (state == RowState.PrefixDeleted)
            {
                _deleted.Add(key, revision);
            }
            else if (!_touched.ContainsKey(key) && Includes(key))
            {
                // One that was deleted with its prefix since is not there, whatever it was set to before.
                Touch(key, _deleted.Find(key) is { } at ? new(at, false) : new(revision, state == RowState.Found));
            }
        }
    }

    private void Touch(Key key, Touched change)
    {
        _touched.Add(key, change);
        if (_touched.Count > MaxKeys)
        {
            throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"More than {MaxKeys} keys were changed after revision {to}: too many to undo at once. Undo longer prefixes, one after the other.");
        }
    }

    private void TakeOlder(Revision revision, List<(Key Key, RowState State)> changes)
    {
        foreach (var (key, state) in changes)
        {
            var change = _touched.GetValueOrDefault(key);
            if (state == RowState.PrefixDeleted)
            {
                Close(key, revision);
            }
            else if (change is not { IsKnown: true } && _closed.Find(key) is null)
            {
                if (change is null && _deleted.Find(key) is { } at && Includes(key))
                {
                    Touch(key, change = new(at, false));
                    _left++;
                }

                if (change is not null)
                {
                    change.Version = state == RowState.Found ? revision : null;
                    Know(change);
                }
            }
        }
    }

    /// <summary>Nothing with a prefix was there: what is not known by now did not exist, and older changes do not count.</summary>
    private void Close(Key prefix, Revision at)
    {
        if (_closed.Find(prefix) is not null)
        {
            return;
        }

        foreach (var key in DeletedPrefixes.Covered(_changedKeys ??= [.. _touched.Keys.Order()], prefix))
        {
            if (_touched[key] is { IsKnown: false } change)
            {
                Know(change);
            }
        }

        foreach (var deleted in DeletedPrefixes.Covered(_deletedPrefixes, prefix))
        {
            _open.Remove(deleted);
        }

        _closed.Add(prefix, at);
    }

    private void Know(Touched change)
    {
        change.IsKnown = true;
        _left--;
    }

    private bool IsDone() => _left == 0 && _open.Count == 0;
}
