using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Supplies a downstream node with the values that its stubs name, also if their keys have changed since: that node may be
/// paused, lag or be low on disk. What this node lacks, it fetches in turn. Rights are not checked, so it is not for reads of
/// principals.
/// </summary>
internal static class DownstreamValues
{
    /// <summary>
    /// The rows of the answer are: found, with the value or, if the row here has the same revision and other bytes, with none;
    /// absent, if no source has the value; to be asked again, if a source may have it soon. Throws
    /// <see cref="MalformedDataException"/>.
    /// </summary>
    /// <param name="view">Is disposed.</param>
    public static async ValueTask<GetManyAnswer> SupplyAsync(
        NodeContext node, View view, KeyspaceId keyspace, GetManyRequest request, CancellationToken cancellation)
    {
        var context = node.Answer(view.Progress);
        ValueFetch fetch;
        List<int> differing;
        using (view)
        {
            var caching = view.Progress.HasStubs && !request.IsBulk ? node.Values : null;
            fetch = new(keyspace, FetchBlocks.ReadWanted(request), view.Position)
            {
                Hops = Math.Max(request.Hops, (byte)1), FillsCache = !request.IsBulk, OnValue = caching is null ? null : caching.OnSupplied,
            };
            try
            {
                differing = LocalValues.Find(node.Store, view, fetch, isHub: node.Role == NodeRole.Hub);
            }
            catch (StorageException e)
            {
                return new(ReadStatus.Damaged, context, default, e.Message);
            }
        }

        node.Reads.Add(fetch.Wanted.Count);
        if (fetch.HasMissing && node.Values is { } resolver)
        {
            await resolver.FetchSharedAsync(fetch).WaitAsync(cancellation).ConfigureAwait(false);
        }

        return fetch.IsOverloaded
            ? new(ReadStatus.Overloaded, context, default, null)
            : new(ReadStatus.Ok, context, Pack(fetch, differing), null);
    }

    private static Payload Pack(ValueFetch fetch, List<int> differing)
    {
        var rows = new ByteWriter(fetch.Values.Sum(value => 24 + (value?.Length ?? 0)) + 8);
        rows.WriteVarint(fetch.Wanted.Count);
        for (var i = 0; i < fetch.Wanted.Count; i++)
        {
            if (!fetch.IsMissing(i) || differing.BinarySearch(i) >= 0)
            {
                ReadBlocks.WriteFound(rows, new(fetch.Wanted[i].Revision, default, default, fetch.Values[i]));
            }
            else
            {
                ReadBlocks.WriteWithout(rows, fetch.IsWorthRetry ? RowState.AskAgain : RowState.Absent);
            }
        }

        return new(rows.WrittenMemory);
    }
}
