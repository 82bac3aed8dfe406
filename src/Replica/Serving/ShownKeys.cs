using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Counts the changes of one record that a reader of the audit may see, and names as many as it asks for.</summary>
internal sealed class ShownKeys(AuditRequest request)
{
    /// <summary>What a key takes in an answer beside its own bytes, at most.</summary>
    public const int FrameBytes = 50;

    /// <summary>So many keys are named unless the caller asks for all.</summary>
    private const int FirstKeys = 20;

    public List<AuditedKey> Named { get; } = [];

    public int NamedBytes { get; private set; }

    public int Count { get; private set; }

    public int Puts { get; private set; }

    public int Deletes { get; private set; }

    /// <summary>Of the parts of a bulk transaction.</summary>
    public long ReadBytes { get; private set; }

    /// <summary>False if the caller wants all keys of a bulk transaction at once, and they do not fit into an answer.</summary>
    public bool TryRead(View view, in RecordView record, AccessScope scope)
    {
        if (record.IsBulk)
        {
            return TryReadBulk(view, record, scope.Disjoint());
        }

        RecordChanges.Visit(record, (kind, change) =>
        {
            if (kind == ChangeKind.PrefixDeleted ? scope.Overlaps(change.Key) : scope.Include(change.Key))
            {
                Add(kind, change.Key, request.WithAllKeys);
            }
        });
        return true;
    }

    public void Add(ChangeKind kind, ReadOnlySpan<byte> key, bool namesAll = false)
    {
        Puts += kind == ChangeKind.Put ? 1 : 0;
        Deletes += kind == ChangeKind.Deleted ? 1 : 0;
        if (++Count <= FirstKeys || namesAll)
        {
            Named.Add(new(kind, new(key.ToArray())));
            NamedBytes += FrameBytes + key.Length;
        }
    }

    private bool TryReadBulk(View view, in RecordView record, List<ReadOnlyMemory<byte>> prefixes)
    {
        var (isPage, isAtOnce) = (request.KeysAfter.Length > 0, request is { WithAllKeys: true, PagesKeys: false });
        var manifest = BulkManifest.Read(record.Manifest);

        // Invariant: the totals of the manifest are shown only to a caller who may see every key of the record.
        var usesTotals = !isPage && !isAtOnce
            && prefixes.Exists(prefix => manifest.FirstKey.Span.StartsWith(prefix.Span) && manifest.LastKey.Span.StartsWith(prefix.Span));
        RecordChanges.VisitBulk(view, record, prefixes, request.KeysAfter.Span, (kind, change) =>
        {
            Add(kind, change.Key, namesAll: isPage || isAtOnce);
            ReadBytes += change.Key.Length + change.Value.Length;
            return isPage ? NamedBytes < Limits.MaxBatchBytes && ReadBytes < Limits.MaxReadBytes
                : usesTotals ? Count < FirstKeys
                : NamedBytes <= Limits.MaxTransactionBytes;
        });
        if (usesTotals)
        {
            (Puts, Deletes, Count) = (manifest.Puts, manifest.Deletes, manifest.Puts + manifest.Deletes);
        }

        return NamedBytes <= Limits.MaxTransactionBytes;
    }
}
