using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Reads the versions that the steps of an undo name, without large values. It asks in the order of the change log, so that a node reads
/// each record once. Reads throw <see cref="QuicksilverException"/> with TooOld if a version is no longer retained.
/// </summary>
/// <param name="staged">From <see cref="KeyspaceHistory.FindStagedAsync"/>, if the versions may be those of the stable copy.</param>
internal sealed class PastValues(KeyspaceHistory history, StagedPast? staged, CancellationToken cancellation)
{
    /// <summary>A node of 0.7 needs a request for each version. So many are in flight.</summary>
    private const int SingleReadsAtOnce = 16;

    private bool _readsSingly;

    /// <summary>The values that <see cref="ReadInOrderAsync"/> holds while it waits for those of earlier steps.</summary>
    public long MaxHeldBytes { get; init; } = 128 << 20;

    private readonly record struct Wanted(WantedVersion Version, int Step);

    /// <summary>Returns the steps that have a version, in any order, and holds only one answer in memory.</summary>
    public IAsyncEnumerable<(UndoStep Step, Entry Entry)> ReadAsync(IReadOnlyList<UndoStep> steps) =>
        ReadAsync(steps, Enumerable.Range(0, steps.Count)).Select(found => (steps[found.Step], found.Entry));

    /// <summary>Returns all steps in their order. The entry is null if the step deletes its key.</summary>
    public async IAsyncEnumerable<(UndoStep Step, Entry? Entry)> ReadInOrderAsync(IReadOnlyList<UndoStep> steps)
    {
        var held = new Entry?[steps.Count];
        for (var (start, window) = (0, steps.Count); start < steps.Count;)
        {
            window = Math.Min(window, steps.Count - start);
            var bytes = await FillAsync(steps, held, start, window).ConfigureAwait(false);
            if (bytes > MaxHeldBytes && window > 1)
            {
                Array.Clear(held, start + (window / 2), window - (window / 2));
                window /= 2;
                continue;
            }

            for (var end = start + window; start < end; held[start++] = null)
            {
                yield return (steps[start], held[start]);
            }

            window *= bytes < MaxHeldBytes / 4 ? 2 : 1;
        }
    }

    /// <summary>Reads what a window of steps still lacks, until it has too many bytes. Returns the bytes that it has.</summary>
    private async Task<long> FillAsync(IReadOnlyList<UndoStep> steps, Entry?[] held, int start, int count)
    {
        static long BytesOf(Entry? entry) => entry is null ? 0 : entry.Metadata.Length + (entry.IsLeftOut ? 0 : entry.Value.Length);
        var bytes = held.Skip(start).Take(count).Sum(BytesOf);
        var entries = ReadAsync(steps, Enumerable.Range(start, count).Where(step => held[step] is null));
        await foreach (var (step, entry) in (bytes > MaxHeldBytes ? entries.Take(0) : entries).ConfigureAwait(false))
        {
            held[step] = entry;
            if ((bytes += BytesOf(entry)) > MaxHeldBytes)
            {
                break;
            }
        }

        return bytes;
    }

    private async IAsyncEnumerable<(int Step, Entry Entry)> ReadAsync(IReadOnlyList<UndoStep> steps, IEnumerable<int> indexes)
    {
        var left = indexes.Where(i => steps[i].Version is not null).Select(i => new Wanted(new(steps[i].Version!.Value, steps[i].Key), i))
            .ToList();
        left.Sort(static (one, other) => one.Version.CompareTo(other.Version));

        // A revision belongs to one keyspace. A plan that the caller has made itself may name versions of the writers' keyspace.
        KeyspaceHistory[] sources = staged is null ? [history] : [(KeyspaceHistory)staged.Stable.History, history];
        foreach (var source in sources)
        {
            List<Wanted> missing = [];
            for (var next = 0; next < left.Count;)
            {
                foreach (var (version, entry) in await AskAsync(source, left, next).ConfigureAwait(false))
                {
                    for (; next < left.Count && left[next].Version == version; next++)
                    {
                        if (entry is null)
                        {
                            missing.Add(source == history ? throw Gone(version) : left[next]);
                        }
                        else
                        {
                            yield return (left[next].Step, entry);
                        }
                    }
                }
            }

            left = missing;
        }
    }

    /// <summary>Returns at least the version at <paramref name="start"/>. An entry is null if the source does not have it.</summary>
    private async Task<IEnumerable<(WantedVersion Version, Entry? Entry)>> AskAsync(KeyspaceHistory source, List<Wanted> left, int start)
    {
        var versions = left.Skip(start).Select(wanted => wanted.Version).Distinct();
        if (!_readsSingly)
        {
            try
            {
                return await AskTogetherAsync(source, TakeRequest(versions)).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.InvalidRequest)
            {
                // The node, or one between it and the hub, does not know the flag.
                _readsSingly = true;
            }
        }

        return await Task.WhenAll(versions.Take(SingleReadsAtOnce).Select(version => AskSinglyAsync(source, version)))
            .ConfigureAwait(false);
    }

    /// <summary>A full request ends before its last revision, unless that is its only one.</summary>
    private static List<WantedVersion> TakeRequest(IEnumerable<WantedVersion> versions)
    {
        List<WantedVersion> taken = [];
        var (bytes, revisions, lastStart) = (0, 0, 0);
        foreach (var version in versions)
        {
            if (taken.Count == 0 || taken[^1].Revision != version.Revision)
            {
                (revisions, lastStart) = (revisions + 1, taken.Count);
            }

            bytes += version.Key.Span.Length;
            if (taken.Count == VersionBlock.MaxVersions || revisions > VersionBlock.MaxRevisions || bytes > Limits.MaxRowsBytes)
            {
                return lastStart > 0 ? taken[..lastStart] : taken;
            }

            taken.Add(version);
        }

        return taken;
    }

    private async Task<List<(WantedVersion, Entry?)>> AskTogetherAsync(KeyspaceHistory source, List<WantedVersion> versions)
    {
        var block = new ByteWriter();
        versions.ForEach(version => VersionBlock.Write(block, version));
        var request = new HistoryRequest(
            default, new(versions[0].Key.Memory), HistoryFlags.Versions | HistoryFlags.ValuesOnly,
            versions[^1].Revision, default, versions.Count)
        {
            Versions = new(block.WrittenMemory),
        };
        var answer = await source.AskAsync(request, ReadOptions.Session, cancellation).ConfigureAwait(false);
        List<(WantedVersion, Entry?)> found = [];
        var reader = new ByteReader(answer.Changes.Span);
        do
        {
            var version = found.Count < versions.Count ? versions[found.Count] : throw reader.Malformed("there are too many versions");
            if (reader.ReadVarint() != version.Revision.Value || reader.ReadVarint() != 1
                || !ReadBlocks.ReadKey(ref reader).SequenceEqual(version.Key.Span))
            {
                throw reader.Malformed("a version is not the one that was asked for");
            }

            var isFound = ReadBlocks.ReadChange(ref reader, out var row) == RowState.Found;
            found.Add((version, isFound ? source.Keyspace.ToEntry(version.Key, row, answer.Context.Position) : null));
        }
        while (reader.Remaining > 0);
        return found;
    }

    private async Task<(WantedVersion, Entry?)> AskSinglyAsync(KeyspaceHistory source, WantedVersion version)
    {
        var answer = await source.AskAsync(version.Key.Memory, HistoryFlags.ValuesOnly, version.Revision, Revision.None, 1, cancellation)
            .ConfigureAwait(false);
        return (version, source.Unpack(answer) is [var found, ..] && found.Revision == version.Revision ? found.Entry : null);
    }

    private static QuicksilverException Gone(WantedVersion version) => new(
        QuicksilverErrorCode.TooOld,
        $"What '{version.Key}' was at revision {version.Revision} is no longer retained. Try again, to see which keys are still known.",
        WriteOutcome.NotCommitted);
}
