using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>All that the changes in the answer of a watch depend on, beside the View.</summary>
internal readonly record struct ChangeQuery(KeyspaceId Keyspace, Revision After, WatchPrefixes Prefixes, int MaxBytes, bool WithAuthors);

/// <summary>The changes that a watch follows, as the blocks of its answer.</summary>
/// <param name="To">All changes up to this revision are in them.</param>
internal sealed record ChangePage(Payload Changes, Payload Authors, Payload Guards, Revision To);

/// <summary>Makes a page from the records of a keyspace, in their order.</summary>
/// <param name="maxRecords">As <see cref="WatchHandlerOptions.MaxRecords"/>.</param>
internal sealed class ChangePageWriter(ChangeQuery query, View view, int maxRecords)
{
    private readonly ByteWriter _changes = new(0);
    private readonly ByteWriter _authors = new(0);
    private readonly ByteWriter _guards = new(0);
    private Revision _to = view.Position.Revision;
    private int _records;
    private long _readBytes;

    /// <summary>Of the large values that the changes refer to.</summary>
    private long _elsewhereBytes;

    public ChangePage Page => new(new(_changes.WrittenMemory), new(_authors.WrittenMemory), new(_guards.WrittenMemory), _to);

    /// <summary>False if the page ends with this record.</summary>
    public bool Add(in RecordView record)
    {
        if (ChangeBlock.TryPackBelow(view, record, query.Prefixes.All, withValues: true, _changes, ref _elsewhereBytes)
            && query.WithAuthors)
        {
            _authors.WriteVarint(view.ToWall(record.Header.LogTime).Value);
            _authors.WriteBytes(record.Principal);
            if (!record.OverriddenGuards.IsEmpty)
            {
                _guards.WriteVarint(record.Header.Revision.Value);
                _guards.WriteBytes(record.OverriddenGuards);
            }
        }

        _readBytes += record.MutationBytes.Length;
        if (_changes.Length + _elsewhereBytes < query.MaxBytes && _readBytes < Limits.MaxReadBytes && ++_records < maxRecords)
        {
            return true;
        }

        _to = record.Header.Revision;
        return false;
    }
}
