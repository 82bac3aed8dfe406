using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// A shard table that a node follows before it has applied its row, because its disk is too full to get there
/// (docs/internals/design/shards.md). Immutable.
/// </summary>
internal sealed class EarlyTable(HistoryId history, long fullCopies, Revision revision, ShardTable table, NodeId node)
{
    private readonly ShardMap _before = new(table, node, revision) { IsEarly = true };
    private readonly ShardMap _reached = new(table, node, revision);

    /// <summary>What the node follows in a View; null if the View has a newer table, or is of another database.</summary>
    /// <param name="applied">The table of that View.</param>
    public ShardMap? MapIn(View view, ShardMap applied)
    {
        if (view.Position.History != history || view.Progress.FullCopies != fullCopies)
        {
            return null;
        }

        if (view.Position.Revision < revision)
        {
            return _before;
        }

        return applied.Revision == revision ? _reached : null;
    }

    public byte[] ToBytes()
    {
        var bytes = new ByteWriter();
        history.Write(bytes.Reserve(HistoryId.SizeBytes));
        bytes.WriteVarint(fullCopies);
        bytes.WriteVarint(revision.Value);
        bytes.WriteBytes(table.ToBytes());
        return bytes.ToArray();
    }

    /// <summary>Null for a row that cannot be read: the node then follows the table of its View, and fetches what it has dropped.</summary>
    public static EarlyTable? Read(ReadOnlySpan<byte> row, NodeId node)
    {
        try
        {
            var reader = new ByteReader(row);
            var history = HistoryId.Read(reader.Take(HistoryId.SizeBytes));
            var (fullCopies, revision) = (reader.ReadVarint(), new Revision(reader.ReadVarint()));
            return ShardTable.TryParse(reader.ReadBytes(row.Length, "the table's length"), out var table, out _)
                ? new(history, fullCopies, revision, table, node)
                : null;
        }
        catch (MalformedDataException)
        {
            return null;
        }
    }
}
