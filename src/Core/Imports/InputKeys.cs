using System.Runtime.CompilerServices;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Remembers the keys of a replacement's input, and finds the stored keys that must still change.</summary>
internal sealed class InputKeys(IKeyspace keyspace, StoredRows stored, ReadOnlyMemory<byte> prefix)
{
    /// <summary>If more keys are missing, they are listed a second time in place of being kept.</summary>
    private const int MaxKept = 100_000;

    // False for a key that the input has, but whose value the import leaves as it is.
    private readonly KeyDigests<bool> _isImported = new();
    private readonly PrefixNeighbours _neighbours = new(prefix);
    private byte[]? _folder;

    public int Count => _isImported.Count;

    /// <summary>The start that all keys of the input share, up to its last '/'.</summary>
    public string Folder => Encoding.UTF8.GetString(_folder ?? []);

    /// <summary>How many of the keys that <see cref="FindMissingAsync"/> has found are outside of <see cref="Folder"/>.</summary>
    public long MissingOutside { get; private set; }

    /// <summary>Returns false if the input has had the key before.</summary>
    public bool Add(Key key, bool isImported)
    {
        _neighbours.AddInput(key);
        if (_folder is null || !key.Span.StartsWith(_folder))
        {
            var shared = _folder is null ? key.Span : key.Span[..key.Span.CommonPrefixLength(_folder)];
            _folder = shared[..(shared.LastIndexOf((byte)'/') + 1)].ToArray();
        }

        return _isImported.TryAdd(key.Span, isImported, out _);
    }

    /// <summary>Counts the stored keys and those of them that the input lacks, and returns the latter.</summary>
    /// <exception cref="ArgumentException">A missing key is one of the <see cref="PrefixNeighbours"/>.</exception>
    public async Task<(long Stored, long Missing, IAsyncEnumerable<Key> Keys)> FindMissingAsync(CancellationToken cancellation)
    {
        var (all, missing, kept) = (0L, 0L, new List<Key>());
        MissingOutside = 0;
        await foreach (var page in stored.ListAsync(prefix, cancellation).ConfigureAwait(false))
        {
            all += page.Count;
            foreach (var key in MissingOf(page))
            {
                _neighbours.ThrowIfIncluded(key);
                MissingOutside += key.Span.StartsWith(_folder) ? 0 : 1;
                if (missing++ < MaxKept)
                {
                    kept.Add(key);
                }
            }
        }

        var listedAgain = stored.ListAsync(prefix, cancellation).SelectMany(MissingOf).Where(key => !_neighbours.Include(key));
        return (all, missing, missing <= MaxKept ? kept.ToAsyncEnumerable() : listedAgain);
    }

    /// <summary>
    /// Returns the rows that take back what other writers have done since the start of a replacement. A row that was skipped is not in
    /// memory any more, but it is equal to what its key had at that start.
    /// </summary>
    /// <param name="before">Keys that were changed at this revision or later stay as they are.</param>
    /// <param name="isWritten">True for the keys that the replacement writes anyway.</param>
    public async IAsyncEnumerable<ImportRow> RepairAsync(
        Revision start, Revision before, Func<Key, bool> isWritten, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var plan = await KeyspaceHistory.PlanAsWrittenAsync(keyspace.History, prefix, start, cancellation).ConfigureAwait(false);
        if (plan.LostPrefixes is [var lost, ..])
        {
            throw new QuicksilverException(QuicksilverErrorCode.TooOld, $"The earlier keys of the prefix '{lost}' cannot be read.");
        }

        var steps = plan.Steps.Concat(plan.Lost.Select(key => new UndoStep(key, start, IsThere: true, null)));
        var (own, restored) = (keyspace.History as KeyspaceHistory, new List<UndoStep>());
        foreach (var step in steps.Where(step => step.ChangedAt < before && !isWritten(step.Key)))
        {
            var isKnown = _isImported.TryGet(step.Key.Span, out var isImported);
            if (!isKnown && step.IsThere && !_neighbours.Include(step.Key))
            {
                yield return ImportRow.DeletionOf(step.Key);
            }
            else if (isImported && own is not null && step.Version is not null)
            {
                restored.Add(step);
            }
            else if (isImported && await keyspace.History.GetAsync(step.Key, step.Version ?? start, cancellation).ConfigureAwait(false) is { } entry)
            {
                yield return RowOf(step, entry);
            }
        }

        if (own is not null)
        {
            await foreach (var (step, entry) in new PastValues(own, null, cancellation).ReadAsync(restored).ConfigureAwait(false))
            {
                yield return RowOf(step, await entry.LoadAsync(cancellation).ConfigureAwait(false));
            }
        }

        static ImportRow RowOf(UndoStep step, Entry entry) => new(Mutation.Put(step.Key, entry.Value, entry.Metadata), long.MaxValue - 1)
        {
            Expires = entry.ExpiresAt, Outcome = step.IsThere ? RowOutcome.Changed : RowOutcome.Added,
        };
    }

    /// <summary>False if no key with the prefix has changed after one revision and before another.</summary>
    public async Task<bool> MayHaveChangedAsync(Revision after, Revision before, CancellationToken cancellation)
    {
        if (after.Next >= before)
        {
            return false;
        }

        if (keyspace.History is not KeyspaceHistory history)
        {
            return true;
        }

        const HistoryFlags Keys = HistoryFlags.Prefix | HistoryFlags.KeysOnly;
        var answer = await history.ListChangesAsync(prefix, Keys, new(before.Value - 1), after, 1, cancellation, ReadOptions.Linearizable)
            .FirstAsync(cancellation).ConfigureAwait(false);
        return answer.Changes.Length > 0 || answer.End is not (HistoryEnd.Asked or HistoryEnd.Keyspace);
    }

    private IEnumerable<Key> MissingOf(List<Key> page) => page.Where(key => !_isImported.TryGet(key.Span, out _));
}
