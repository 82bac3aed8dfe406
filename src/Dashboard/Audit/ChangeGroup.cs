using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// One change as a person sees it: a transaction, or the batches of an import. The change log does not mark an import, so its batches
/// are recognised by their author, their size and their pace. An undo therefore also shows what the same author wrote around it.
/// </summary>
internal sealed class ChangeGroup
{
    /// <summary>The longest pause after a full batch. An import may have a limited rate, or wait for a new leader.</summary>
    public static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);

    private const int MinBatchKeys = 10;

    /// <summary>The longest pause at a place where an import has probably ended.</summary>
    private static readonly TimeSpan s_shortPause = TimeSpan.FromSeconds(3);

    private readonly HashSet<Key> _keys = [];

    /// <summary>A small write, which is the last batch unless another batch follows it.</summary>
    private AuditEntry? _tail;

    private ChangeGroup(AuditEntry first) => Entries = [first];

    /// <summary>The newest first. While <see cref="Of"/> runs, the oldest is first.</summary>
    public List<AuditEntry> Entries { get; }

    public AuditEntry Oldest => Entries[^1];

    public static bool IsBatch(AuditEntry entry) => entry.ChangeCount >= MinBatchKeys;

    /// <summary>Returns the groups in the order of their newest entries. Other writes between two batches do not end a group.</summary>
    /// <param name="entries">The newest first, with all their keys.</param>
    public static List<ChangeGroup> Of(IEnumerable<AuditEntry> entries)
    {
        var groups = new List<ChangeGroup>();
        var open = new Dictionary<(string? Keyspace, string? Author), ChangeGroup>();
        foreach (var entry in entries.Reverse())
        {
            var writer = (entry.Keyspace, entry.Principal);
            if (open.TryGetValue(writer, out var group) && group.IsContinuedBy(entry))
            {
                groups.AddRange(group.Add(entry) is { } displaced ? [new(displaced)] : []);
                continue;
            }

            groups.Add(group = new(entry));
            if (IsBatch(entry))
            {
                group._keys.UnionWith(entry.Changes.Select(change => change.Key));
                open[writer] = group;
            }
        }

        foreach (var group in groups)
        {
            group.Entries.AddRange(group._tail is { } tail ? [tail] : []);
            group.Entries.Reverse();
        }

        return [.. groups.OrderByDescending(group => group.Entries[0].Revision.Value)];
    }

    /// <summary>
    /// Whether entries that name only their first keys are too little for <see cref="Of"/>. They are enough for the plain course of an
    /// import, in which each batch follows a full batch at once, and no named key is repeated.
    /// </summary>
    /// <param name="entries">The newest first.</param>
    public static bool NeedsAllKeys(IEnumerable<AuditEntry> entries)
    {
        foreach (var writes in entries.Reverse().GroupBy(entry => (entry.Keyspace, entry.Principal)))
        {
            AuditEntry? batch = null;
            HashSet<Key> named = [];
            foreach (var next in writes)
            {
                var pause = next.CommittedAt - batch?.CommittedAt;
                var keys = next.Changes.Select(change => change.Key);
                if (batch is null || pause > MaxPause)
                {
                    named.Clear();
                }
                else if (!IsFull(batch) || !IsBatch(next) || pause > s_shortPause || named.Overlaps(keys))
                {
                    return true;
                }

                if (IsBatch(next))
                {
                    batch = next;
                    named.UnionWith(keys);
                }
            }
        }

        return false;
    }

    private bool IsContinuedBy(AuditEntry next)
    {
        // A file repeats few keys. A write of mostly the same keys is a correction, an undo or the next import.
        var last = Entries[^1];
        if (next.Changes[0].Kind is not (ChangeKind.Put or ChangeKind.Deleted)
            || 2 * next.Changes.Count(change => _keys.Contains(change.Key)) > Math.Min(next.ChangeCount, _keys.Count))
        {
            return false;
        }

        // Batches of equal size end with one smaller batch. A replacement then searches for the missing keys, and deletes them.
        var hasEnded = _tail is not null || (Entries is [.., var full, _] && IsFull(full) && last.ChangeCount < full.ChangeCount);
        if (!IsBatch(next) && (IsDeletion(next) ? IsDeletion(last) && !IsFull(last) : hasEnded))
        {
            return false;
        }

        // Without names, a small write after an import may be anybody's.
        var mayPause = (IsDeletion(next) || IsFull(last)) && (next.Principal is not null || IsBatch(next));
        return next.CommittedAt - last.CommittedAt <= (mayPause ? MaxPause : s_shortPause);
    }

    /// <summary>Returns a small write that has turned out not to be the last batch, or null.</summary>
    private AuditEntry? Add(AuditEntry next)
    {
        if (!IsBatch(next) && _tail is null)
        {
            _tail = next;
            return null;
        }

        (var displaced, _tail) = (_tail, null);
        if (displaced is not null && IsDeletion(next))
        {
            Entries.Add(displaced);
            displaced = null;
        }

        Entries.Add(next);
        _keys.UnionWith(next.Changes.Select(change => change.Key));
        return displaced;
    }

    private static bool IsFull(AuditEntry entry) => entry.ChangeCount >= ImportSettings.DefaultBatchRows;

    private static bool IsDeletion(AuditEntry entry) => entry.Changes.All(change => change.Kind == ChangeKind.Deleted);
}
