using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Reads the access rows through an upstream of version 0.2 or earlier, which has no <see cref="IAccessGrain"/>: by a scan at
/// the hub.
/// </summary>
internal static class ScannedAccess
{
    /// <summary>Null if the hub does not answer, or has no such keyspace.</summary>
    public static async Task<AccessCopy?> ReadAsync(INodeCalls upstream, ClusterUuid cluster, CancellationToken cancellation)
    {
        var newest = new ReadRequirement(ReadConsistency.Linearizable, cluster, default, false);
        var resolving = upstream.ResolveAsync(AccessPolicy.Keyspace, newest, cancellation).AsTask();
        if (await resolving.WaitAsync(cancellation).ConfigureAwait(false) is not { Keyspace: { } keyspace } resolved)
        {
            return null;
        }

        var rows = new ByteWriter();
        var request = new ScanRequest(newest, default, default, default, Limits.MaxScanRows, default);
        do
        {
            var page = await upstream.ScanAsync(keyspace.Id, request, cancellation).AsTask().WaitAsync(cancellation).ConfigureAwait(false);
            if (page.Status != ReadStatus.Ok || page.Context.Position.History != resolved.Context.Position.History)
            {
                return null;
            }

            Add(page.Rows, rows);
            request = request with { Cursor = page.Cursor };
        }
        while (request.Cursor.Length > 0);

        // A scan does not tell the chain of the keyspace. A hash of the rows changes with them too.
        var version = new AccessVersion(resolved.Context.Cluster, resolved.Context.Position, ChainHash.DigestOf(rows.WrittenSpan));
        return AccessCopy.Of(version, rows.WrittenMemory);
    }

    private static void Add(Payload page, ByteWriter rows)
    {
        AccessRowBlock.ThrowIfTooLarge(rows.Length + page.Length);
        var reader = new ByteReader(page.Span);
        for (var left = reader.ReadCount(Limits.MaxScanRows, "the number of rows"); left > 0; left--)
        {
            var key = ReadBlocks.ReadScanned(ref reader, out var row);
            AccessRowBlock.WriteRow(rows, key, row.Value);
        }
    }
}
