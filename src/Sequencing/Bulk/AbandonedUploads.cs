using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Finds the uploads of bulk transactions that have had no new part for <see cref="ValueSweeper.Grace"/>. Deleting one is always safe: a
/// commit that lacks a part changes nothing. For one thread.
/// </summary>
internal sealed class AbandonedUploads(TimeProvider time)
{
    private Dictionary<(KeyspaceId Keyspace, ValueId Id), Upload> _open = [];

    /// <summary>The keyspaces that had no upload when their log was so long. They are not read again before it is longer.</summary>
    private Dictionary<KeyspaceId, KeyspaceSequence> _without = [];

    /// <param name="Newest">The revision of its newest part.</param>
    /// <param name="SeenAt">When that part was first seen.</param>
    private sealed record Upload(List<Mutation> Deletes, Revision Newest, long SeenAt);

    /// <summary>Returns the transactions that delete the abandoned uploads. Throws <see cref="StorageException"/>.</summary>
    public List<(KeyspaceId Keyspace, List<Mutation> Deletes)> Find(View view, CancellationToken cancellation)
    {
        var (open, without) = (new Dictionary<(KeyspaceId Keyspace, ValueId Id), Upload>(), new Dictionary<KeyspaceId, KeyspaceSequence>());
        foreach (var keyspace in StoreChecks.States(view))
        {
            if (_without.GetValueOrDefault(keyspace.Id) == keyspace.Sequence || !List(view, keyspace.Id, open, cancellation))
            {
                without.Add(keyspace.Id, keyspace.Sequence);
            }
        }

        _open = open.ToDictionary(one => one.Key, one => _open.TryGetValue(one.Key, out var seen) && seen.Newest == one.Value.Newest
            ? one.Value with { SeenAt = seen.SeenAt }
            : one.Value);
        _without = without;
        var due = _open.Where(one => time.GetElapsedTime(one.Value.SeenAt) >= ValueSweeper.Grace);
        return [.. due.Select(one => (one.Key.Keyspace, one.Value.Deletes))];
    }

    /// <summary>False if the keyspace has no upload.</summary>
    private bool List(View view, KeyspaceId keyspace, Dictionary<(KeyspaceId, ValueId), Upload> open, CancellationToken cancellation)
    {
        using var parts = new RowCursor(view, keyspace, BulkKeys.Parts, default, default, fillsCache: false);
        var any = parts.Seek(BulkKeys.Parts);
        for (var more = any; more; more = parts.Next())
        {
            cancellation.ThrowIfCancellationRequested();

            // An application may have had a key with this prefix before the prefix was reserved.
            if (BulkKeys.IsPart(parts.Key))
            {
                var id = (keyspace, BulkKeys.UploadOf(parts.Key));
                var upload = open.GetValueOrDefault(id) ?? new([], Revision.None, time.GetTimestamp());
                upload.Deletes.Add(Mutation.DeletePart(Key.From(parts.Key)));
                open[id] = parts.Row.Revision > upload.Newest ? upload with { Newest = parts.Row.Revision } : upload;
            }
        }

        return any;
    }
}
