using Quicksilver.Core;

namespace Quicksilver.Storage;

/// <summary>
/// Where the log of one keyspace was cut: the last record of it that is gone, and the chain of the keyspace after that record, so that
/// whoever stands there can still be judged and served.
/// </summary>
internal readonly record struct KeyspaceCut(KeyspaceSequence Sequence, ChainHash Chain)
{
    private const byte Version = 1;

    /// <summary>Hands on the row that says that the log of a keyspace begins behind its last record; nothing where it never had one.</summary>
    internal static bool TakeWhole(KeyspaceState state, SnapshotBlock.RowTaker take)
    {
        if (state.Sequence == KeyspaceSequence.None)
        {
            return true;
        }

        Span<byte> key = stackalloc byte[StorageKeys.KeyspaceCutBytes];
        StorageKeys.WriteKeyspaceCut(key, state.Id);
        var cut = new ByteWriter(32);
        new KeyspaceCut(state.Sequence, state.Chain).Write(cut);
        return take(key, cut.WrittenSpan);
    }

    internal void Write(ByteWriter writer)
    {
        writer.WriteByte(Version);
        writer.WritePosition(Sequence.Value);
        Chain.Write(writer.Reserve(ChainHash.SizeBytes));
    }

    internal static KeyspaceCut Read(ReadOnlySpan<byte> row)
    {
        var reader = new ByteReader(row);
        if (reader.ReadByte() is var version and not Version)
        {
            throw reader.Malformed($"a keyspace cut has version {version}; this build reads {Version}");
        }

        var cut = new KeyspaceCut(new(reader.ReadPosition()), ChainHash.Read(reader.Take(ChainHash.SizeBytes)));
        reader.ExpectEnd();
        return cut;
    }
}
