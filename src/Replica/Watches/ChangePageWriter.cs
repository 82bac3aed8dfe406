using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>All that the changes in the answer of a watch depend on, beside the View.</summary>
internal readonly record struct ChangeQuery(KeyspaceId Keyspace, Revision After, WatchPrefixes Prefixes, int MaxBytes, bool WithAuthors)
{
    /// <inheritdoc cref="WatchRequest.Start"/>
    public Key Start { get; init; }
}

/// <summary>The changes that a watch follows, as the blocks of its answer.</summary>
/// <param name="To">All changes up to this revision are in them.</param>
internal sealed record ChangePage(Payload Changes, Payload Authors, Payload Guards, Revision To)
{
    /// <inheritdoc cref="WatchAnswer.Rest"/>
    public Key Rest { get; init; }

    /// <summary>The revision of a bulk transaction that comes next and cannot be delivered; none if there is none.</summary>
    public Revision Refused { get; init; }

    /// <summary>The key of the mark that starts a load at <see cref="To"/>; null if the page does not end with one.</summary>
    public byte[]? LoadMark { get; init; }
}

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
    private Key _rest;
    private Revision _refused;
    private byte[]? _loadMark;

    /// <summary>Of the large values that the changes refer to.</summary>
    private long _elsewhereBytes;

    public ChangePage Page => new(new(_changes.WrittenMemory), new(_authors.WrittenMemory), new(_guards.WrittenMemory), _to)
    {
        Rest = _rest, Refused = _refused, LoadMark = _loadMark,
    };

    /// <summary>False if the page ends with this record.</summary>
    public bool Add(in RecordView record)
    {
        if (record.IsBulk)
        {
            return AddBulk(record);
        }

        if (LoadMarks.TryRead(record.MutationBytes, out var mark) && mark.IsPut)
        {
            // The changes before it get an answer of their own, because the watch may end here.
            _loadMark = _changes.Length == 0 ? mark.Key.ToArray() : null;
            _to = new(record.Header.Revision.Value - (_loadMark is null ? 1 : 0));
            return false;
        }

        if (ChangeBlock.TryPackBelow(view, record, query.Prefixes.All, withValues: true, _changes, ref _elsewhereBytes))
        {
            AddAuthor(record);
        }

        _readBytes += record.MutationBytes.Length;
        return GoesOnAfter(record);
    }

    /// <summary>Invariant: only a watch that has asked for pages gets a part of a revision.</summary>
    private bool AddBulk(in RecordView record)
    {
        var (revision, manifest) = (record.Header.Revision, BulkManifest.Read(record.Manifest));
        if (!query.Prefixes.All.ToArray().Any(prefix => manifest.Overlaps(prefix.Span)))
        {
            return GoesOnAfter(record);
        }

        // It gets an answer of its own, so that a refusal or a page is about this revision alone.
        _to = new(revision.Value - 1);
        if (_changes.Length > 0)
        {
            return false;
        }

        var page = view.HasChangesOf(record) ? BulkPage.Read(view, record, query.Prefixes, query.Start.Span) : null;
        if (page is null || (page.NextKey is not [] && query.Start.Span.IsEmpty))
        {
            (_refused, _rest) = (revision, page is null ? default : Key.From(page.FirstKey));
            return false;
        }

        (_to, _rest) = (view.Position.Revision, page.NextKey is [] ? default : Key.From(page.NextKey));
        _readBytes += page.ReadBytes;
        _elsewhereBytes += page.ElsewhereBytes;
        if (page.Count == 0)
        {
            return GoesOnAfter(record);
        }

        page.WriteTo(_changes, revision);
        AddAuthor(record);
        _to = revision;
        return false;
    }

    private void AddAuthor(in RecordView record)
    {
        if (query.WithAuthors)
        {
            _authors.WriteVarint(view.ToWall(record.Header.LogTime).Value);
            _authors.WriteBytes(record.Principal);
            if (!record.OverriddenGuards.IsEmpty)
            {
                _guards.WriteVarint(record.Header.Revision.Value);
                _guards.WriteBytes(record.OverriddenGuards);
            }
        }
    }

    private bool GoesOnAfter(in RecordView record)
    {
        if (_changes.Length + _elsewhereBytes < query.MaxBytes && _readBytes < Limits.MaxReadBytes && ++_records < maxRecords)
        {
            return true;
        }

        _to = record.Header.Revision;
        return false;
    }
}
