using System.IO.Hashing;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <content>The changes of a bulk transaction, which are in the rows of its parts.</content>
internal sealed partial class ApplyBatch
{
    /// <summary>More than a row of the write batch adds to its mutation, without the index of expiries.</summary>
    private const int RowOverheadBytes = 32;

    /// <summary>For the record and the state. Room that is not used takes no memory.</summary>
    private const int SpareBytes = 16 << 20;

    /// <summary>True if a bulk transaction that does not fit the disk throws <see cref="NoRoomException"/>. A voter cannot wait.</summary>
    internal bool WaitsForRoom { get; init; }

    /// <summary>The row of a part, as the batch sees it.</summary>
    internal UploadedPart OpenPart(KeyspaceId keyspace, Key key) =>
        _overlay.TryGet(keyspace, key.Span, out var staged) ? new(staged) : new(Base.GetOnce(keyspace, key.Span));

    private void StageBulk(in RecordHeader header, BulkManifest manifest)
    {
        // Invariant: no command is judged after this in the same batch, so nothing asks for these rows.
        TrackRows = false;
        var bytes = _stubs.KeepsAll ? manifest.Bytes : 0;
        bytes += RowOverheadBytes * (manifest.Puts + manifest.Deletes + manifest.Parts.Count);

        // The rows are in the write-ahead log until they are in a table file too.
        if (WaitsForRoom && _store.Disk.MeasureFor(2L * bytes) is { } problem)
        {
            _store.Disk.Await(2L * bytes);
            throw new NoRoomException(problem);
        }

        _store.ScanViews.Keep(header.Keyspace, header.Revision, Base);
        _batch.Expect(Base.Database, bytes + SpareBytes);
        for (var i = 0; i < manifest.Parts.Count; i++)
        {
            using var part = OpenPart(header.Keyspace, BulkKeys.PartOf(manifest.Upload, i));
            if (!part.Found || XxHash3.HashToUInt64(part.Command) != manifest.Parts[i].Hash)
            {
                throw new StorageException(
                    StorageFault.Corrupt, $"Part {i} of the bulk transaction of revision {header.Revision} is missing or corrupted.");
            }

            StageMutations(header, CommandView.Parse(part.Command).MutationBytes, manifest.Age);
        }
    }
}
