using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Applies changes to the pages of <see cref="CachedRows"/>, once. It decompresses only the pages that they touch.</summary>
internal sealed class PageMerge
{
    /// <summary>A page of this size is quick to rewrite for one change, and still compresses well.</summary>
    private const int PageBytes = 64 * 1024;

    /// <summary>The last change of each key, in key order. The row of a deleted key is null.</summary>
    private readonly Queue<(Key Key, byte[]? Row)> _changes;

    /// <summary>Sorted, and none starts with another.</summary>
    private readonly List<Key> _deletedPrefixes;
    private readonly List<CachedPage> _merged = [];
    private readonly ByteWriter _opened = new();
    private readonly ByteWriter _rows = new();
    private readonly ByteWriter _page = new();
    private int _rowCount;

    public PageMerge(List<RowBlock> blocks)
    {
        var (last, prefixes, writer) = (new Dictionary<Key, byte[]?>(), new HashSet<Key>(), new ByteWriter());

        // The newest block comes first, so a change counts unless a later one has named its key or deleted a prefix of it.
        for (var i = blocks.Count - 1; i >= 0; i--)
        {
            var (changes, deleted) = (new List<(Key Key, byte[]? Row)>(), new List<Key>());
            for (var reader = blocks[i].Read(); reader.Next();)
            {
                writer.Clear();
                if (reader.State == RowState.PrefixDeleted)
                {
                    deleted.Add(Key.From(reader.Key));
                    continue;
                }

                if (reader.State == RowState.Found)
                {
                    ReadBlocks.WriteScanned(writer, reader.Key, reader.Row);
                }

                changes.Add((Key.From(reader.Key), writer.Length == 0 ? null : writer.ToArray()));
            }

            // Within a revision, prefix deletes come before all other changes.
            changes.Reverse();
            changes.ForEach(change => _ = HasPrefixIn(prefixes, change.Key) || last.TryAdd(change.Key, change.Row));
            prefixes.UnionWith(deleted);
        }

        _changes = new(last.Select(change => (change.Key, change.Value)).OrderBy(change => change.Key));
        _deletedPrefixes = [.. WatchPrefixes.Of([.. prefixes.Select(prefix => prefix.Memory)]).All.ToArray().Select(prefix => Key.From(prefix.Span))];
    }

    public List<CachedPage> Run(List<CachedPage> pages)
    {
        for (var i = 0; i < pages.Count; i++)
        {
            // The default stands for the end of all keys.
            var end = i + 1 < pages.Count ? pages[i + 1].First : default;
            var takesRest = _rowCount > 0 && _rows.Length + pages[i].RawLength <= PageBytes;
            if (!takesRest && !HasChangeBefore(end.Span) && !MayHaveDeletedRows(pages[i].First, end))
            {
                EndPage();
                _merged.Add(pages[i]);
                continue;
            }

            for (var reader = pages[i].Open(_opened).Read(); reader.Next();)
            {
                AddChangesBefore(reader.Key);
                if (!(_changes.TryPeek(out var next) && next.Key.Span.SequenceEqual(reader.Key)) && !IsDeleted(reader.Key))
                {
                    ReadBlocks.WriteScanned(_rows, reader.Key, reader.Row);
                    OnRow();
                }
            }

            AddChangesBefore(end.Span);
        }

        AddChangesBefore([]);
        EndPage();
        return _merged;
    }

    private static bool HasPrefixIn(HashSet<Key> prefixes, Key key) =>
        prefixes.Count > 0 && Enumerable.Range(1, key.Span.Length).Any(length => prefixes.Contains(Key.From(key.Span[..length])));

    private bool HasChangeBefore(ReadOnlySpan<byte> end) => _changes.TryPeek(out var next) && (end.IsEmpty || next.Key.Span.SequenceCompareTo(end) < 0);

    private void AddChangesBefore(ReadOnlySpan<byte> end)
    {
        while (HasChangeBefore(end))
        {
            if (_changes.Dequeue().Row is { } row)
            {
                _rows.WriteRaw(row);
                OnRow();
            }
        }
    }

    private bool MayHaveDeletedRows(Key first, Key end) => IsDeleted(first.Span)
        || (~_deletedPrefixes.BinarySearch(first) is var next && next < _deletedPrefixes.Count && (end == default || _deletedPrefixes[next].CompareTo(end) < 0));

    /// <summary>Only the last prefix that is not greater than a key can be a prefix of it.</summary>
    private bool IsDeleted(ReadOnlySpan<byte> key) => _deletedPrefixes.Count > 0
        && _deletedPrefixes.BinarySearch(Key.From(key)) is var found && (found >= 0 || (~found > 0 && key.StartsWith(_deletedPrefixes[~found - 1].Span)));

    private void OnRow()
    {
        _rowCount++;
        if (_rows.Length >= PageBytes)
        {
            EndPage();
        }
    }

    private void EndPage()
    {
        if (_rowCount > 0)
        {
            _page.Clear();
            _page.WriteVarint(_rowCount);
            _page.WriteRaw(_rows.WrittenSpan);
            _merged.Add(CachedPage.Of(new(_page.WrittenMemory, IsPage: true, IsWhole: true)));
            _rows.Clear();
            _rowCount = 0;
        }
    }
}
