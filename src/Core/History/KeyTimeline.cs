using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The contents that one copy of a staged keyspace has had for a key, as hashes, up to the present.</summary>
/// <param name="changes">The oldest first. Invariant: none is missing after the first, and nothing is known before it.</param>
internal sealed class KeyTimeline(List<KeyTimeline.Content> changes)
{
    private const int PageSize = 100;

    /// <param name="Hash">A <see cref="ContentHash"/>, which is also defined for a key that does not exist.</param>
    public sealed record Content(Revision Since, ulong Hash);

    public static KeyTimeline Unknown { get; } = new([]);

    /// <summary>Null if it is not known.</summary>
    public ulong? Present => changes.LastOrDefault()?.Hash;

    /// <summary>Reads back to a revision, or as far as the change log, the caller's rights and the number of requests allow.</summary>
    public static async Task<KeyTimeline> ReadAsync(IKeyspace copy, Key key, Revision from, int maxRequests, CancellationToken cancellation)
    {
        var (history, changes) = ((KeyspaceHistory)copy.History, new List<Content>());
        async Task<HistoryAnswer> AskAsync(Revision? upTo, Revision after, int limit)
        {
            var answer = await history.AskAsync(key.Memory, HistoryFlags.ValuesOnly, upTo, after, limit, cancellation)
                .ConfigureAwait(false);
            changes.AddRange(history.Unpack(answer).Select(version => new Content(version.Revision, RolloutReader.HashOf(version.Entry))));
            maxRequests--;
            return answer;
        }

        var newer = await AskAsync(null, from, PageSize).ConfigureAwait(false);
        while (newer.End == HistoryEnd.More && maxRequests > 0)
        {
            newer = await AskAsync(newer.Next, from, PageSize).ConfigureAwait(false);
        }

        if (newer.End != HistoryEnd.More)
        {
            var count = changes.Count;
            var older = await AskAsync(from, Revision.None, 1).ConfigureAwait(false);
            while (older.End == HistoryEnd.More && changes.Count == count && maxRequests > 0)
            {
                older = await AskAsync(older.Next, Revision.None, 1).ConfigureAwait(false);
            }

            // A node always returns a row that still exists. So a key without any change since is absent, however short the log is.
            var isAbsent = IsWhole(older) || from >= older.CompleteFrom || (count == 0 && older.End != HistoryEnd.More);
            if (changes.Count == count && IsWhole(newer) && isAbsent)
            {
                changes.Add(new(from, ContentHash.Absent));
            }
        }

        changes.Reverse();
        return new(changes);
    }

    /// <summary>Reads the timelines of many keys with a prefix back to a revision, and each record once for all of them.</summary>
    /// <param name="heads">Rows that were read before this call, for the keys that have not changed since the revision.</param>
    public static async Task<Dictionary<Key, KeyTimeline>> ReadManyAsync(
        KeyspaceHistory history, ReadOnlyMemory<byte> prefix, Key[] sortedKeys, Revision from, Func<Key, Content?> heads,
        CancellationToken cancellation)
    {
        var (contents, puts) = (sortedKeys.ToDictionary(key => key, _ => new List<Content>()), new List<UndoStep>());
        void Note(Key key, Revision revision, bool isPut)
        {
            if (isPut)
            {
                puts.Add(new(key, revision, IsThere: true, revision));
            }
            else
            {
                contents[key].Add(new(revision, ContentHash.Absent));
            }
        }

        void NoteAll(Revision revision, List<(Key Key, RowState State)> changes)
        {
            // Only the last change of a key in a transaction counts, and that comes first.
            HashSet<Key> seen = [];
            foreach (var (changed, state) in changes)
            {
                foreach (var key in state == RowState.PrefixDeleted ? DeletedPrefixes.Covered(sortedKeys, changed) : [changed])
                {
                    if (contents.ContainsKey(key) && seen.Add(key))
                    {
                        Note(key, revision, state == RowState.Found);
                    }
                }
            }
        }

        if (sortedKeys.Length == 0)
        {
            return [];
        }

        var (plan, steps) = await new UndoPlanner(history, prefix, from) { Includes = contents.ContainsKey, OnNewer = NoteAll }
            .ListChangedAsync(cancellation).ConfigureAwait(false);
        var lost = plan.Lost.Concat(plan.LostPrefixes.SelectMany(deleted => DeletedPrefixes.Covered(sortedKeys, deleted))).ToHashSet();
        foreach (var key in sortedKeys)
        {
            var step = steps.GetValueOrDefault(key);
            if (step?.Version is { } version)
            {
                Note(key, version, isPut: true);
            }
            else if (step is null && heads(key) is { } head && head.Since <= from)
            {
                contents[key].Add(head);
            }
            else if (!lost.Contains(key))
            {
                Note(key, from, isPut: false);
            }
        }

        await foreach (var (put, entry) in new PastValues(history, null, cancellation).ReadAsync(puts).ConfigureAwait(false))
        {
            contents[put.Key].Add(new(put.ChangedAt, RolloutReader.HashOf(entry)));
        }

        return contents.ToDictionary(one => one.Key, one => new KeyTimeline([.. one.Value.OrderBy(content => content.Since)]));
    }

    private static bool IsWhole(HistoryAnswer answer) => answer.End is HistoryEnd.Asked or HistoryEnd.Keyspace;

    /// <summary>Null if it is not known.</summary>
    public Content? At(Revision revision) => changes.FindLast(change => change.Since <= revision);

    /// <summary>
    /// When the content of a revision was written again after another one; null if it was not. From then on, that content in a later
    /// copy is due to the second write.
    /// </summary>
    public Revision? FindRepeat(Revision revision, ulong hash) =>
        changes.SkipWhile(change => change.Since <= revision || change.Hash == hash).FirstOrDefault(change => change.Hash == hash)?.Since;

    /// <summary>The first time in <c>[start, end)</c> that the copy is known to have had a content.</summary>
    /// <param name="end">Null for the present.</param>
    public Content? Find(ulong hash, Revision start, Revision? end)
    {
        var first = At(start)?.Since ?? start;
        return changes.Find(change => change.Hash == hash && change.Since >= first && (end is null || change.Since < end));
    }
}
