using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;

namespace Quicksilver.Replica;

/// <summary>Answers the history requests that are read from <see cref="KeptRows"/> in key order, not from the change log. Only a hub member has these rows.</summary>
internal static class KeptRowReader
{
    /// <param name="rightsSince">For a principal, since when it may read the keys; else none.</param>
    public static HistoryAnswer ReadKept(NodeContext node, View view, KeyspaceId keyspace, HistoryRequest request, Revision rightsSince) =>
        rightsSince >= view.Progress.Oldest || keyspace == KeyspaceId.Catalog
            ? Answer(node, view, new(0), default, HistoryEnd.Rights)
            : Page(node, view, KeptRows.Family, keyspace, request.Key.Span, request) with { CompleteFrom = KeptRows.CompleteFrom(view) };

    public static HistoryAnswer ReadDeleted(NodeContext node, View view, HistoryRequest request)
    {
        var name = System.Text.Encoding.Latin1.GetString(request.Key.Span);
        var candidates = DeletedKeyspaces.List(view, request.UpTo ?? Revision.None, request.UpTo ?? view.Position.Revision);
        if (candidates.FindLast(deleted => deleted.State.Name.Value == name) is not var (state, deletedAt))
        {
            return Answer(node, view, new(0), default, HistoryEnd.Log);
        }

        if (request.Limit > 0)
        {
            // The parts of a large value are listed by asking for them, as in other reads.
            var prefix = ValueKeys.TryReadPart(request.Start.Span, out _, out _) ? ValueKeys.Prefix : default;
            return Page(node, view, ColumnFamily.Data, state.Id, prefix, request) with { From = deletedAt };
        }

        var changes = new ByteWriter();
        changes.WriteVarint(deletedAt.Value);
        changes.WriteVarint(1);
        changes.WriteBytes(request.Key.Span);
        ReadBlocks.WriteFound(changes, new(deletedAt, default, default, WriteSettings(state.Settings)));
        return Answer(node, view, changes, deletedAt, HistoryEnd.More);
    }

    private static byte[] WriteSettings(KeyspaceSettings settings)
    {
        var bytes = new ByteWriter();
        KeyspaceSettingsFormat.Write(bytes, settings);
        return bytes.ToArray();
    }

    private static HistoryAnswer Page(NodeContext node, View view, ColumnFamily family, KeyspaceId keyspace, ReadOnlySpan<byte> prefix, HistoryRequest request)
    {
        var changes = new ByteWriter(1024);
        var (count, read) = (0, 0L);
        var isWhole = KeptRows.Scan(view, family, keyspace, prefix, request.Start.Span, (key, row) =>
        {
            ChangeBlock.Pack(view, key, row, withValues: (request.Flags & HistoryFlags.KeysOnly) == 0, changes);
            read += row.Value.Length;
            return ++count < request.Limit && changes.Length < Limits.MaxBatchBytes && read < Limits.MaxReadBytes;
        });
        return Answer(node, view, changes, default, isWhole ? HistoryEnd.Asked : HistoryEnd.More);
    }

    private static HistoryAnswer Answer(NodeContext node, View view, ByteWriter changes, Revision from, HistoryEnd end) =>
        new(ReadStatus.Ok, node.Answer(view.Progress), new(changes.WrittenMemory), default, from, default, end, view.Progress.Oldest, null);
}
