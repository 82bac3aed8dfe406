using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>The rows of the access keyspace as the upstream has them, at a node that has not applied that far. Immutable.</summary>
internal sealed class AccessCopy
{
    private const byte FormatVersion = 1;

    private readonly ReadOnlyMemory<byte> _rows;

    private AccessCopy(AccessVersion version, ReadOnlyMemory<byte> rows, AccessPolicy policy, HashSet<string> revoked) =>
        (Version, _rows, Policy, Revoked) = (version, rows, policy, revoked);

    public AccessVersion Version { get; }

    public AccessPolicy Policy { get; }

    /// <summary>The <see cref="KeyId"/>s of the revoked certificates.</summary>
    public IReadOnlySet<string> Revoked { get; }

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    /// <param name="rows">An <see cref="AccessRowBlock"/>. Not changed afterwards.</param>
    public static AccessCopy Of(AccessVersion version, ReadOnlyMemory<byte> rows)
    {
        var (policy, revoked) = (AccessPolicy.Empty, new HashSet<string>());
        for (var reader = new ByteReader(rows.Span); reader.Remaining > 0;)
        {
            var key = AccessRowBlock.ReadRow(ref reader, out var value);
            policy = policy.WithPut(key, value);
            if (RevocationRows.KeyIdOf(key) is { } id)
            {
                revoked.Add(id);
            }
        }

        return new(version, rows, policy, revoked);
    }

    /// <summary>True if this is newer than what a store knows of access rights.</summary>
    public bool IsAheadOf(StoreProgress store)
    {
        if (store.Cluster != Version.Cluster)
        {
            return store.Cluster.IsNone;
        }

        if (!store.Subscription.Includes(AccessPolicy.Keyspace))
        {
            return true;
        }

        var (own, other) = (Version.Position, store.Position);
        return own.History == other.History ? own.Revision > other.Revision : own.History.Replaces(other.History);
    }

    /// <summary>Writes rows from a key on until the page has so many bytes. Returns the next key; null after the last row.</summary>
    public byte[]? ReadPage(ReadOnlySpan<byte> start, int maxBytes, ByteWriter page)
    {
        for (var reader = new ByteReader(_rows.Span); reader.Remaining > 0;)
        {
            var key = AccessRowBlock.ReadRow(ref reader, out var value);
            if (page.Length >= maxBytes)
            {
                return key.ToArray();
            }

            if (key.SequenceCompareTo(start) >= 0)
            {
                AccessRowBlock.WriteRow(page, key, value);
            }
        }

        return null;
    }

    /// <summary>The content of its file (docs/internals/log-format.md).</summary>
    public ReadOnlyMemory<byte> ToFile()
    {
        var file = new ByteWriter(_rows.Length + 128);
        file.WriteByte(FormatVersion);
        Version.Cluster.Write(file.Reserve(ClusterUuid.SizeBytes));
        file.WriteVarint(Version.Position.Log.Value);
        Version.Position.History.Write(file.Reserve(HistoryId.SizeBytes));
        file.WritePosition(Version.Position.Revision.Value);
        Version.Chain.Write(file.Reserve(ChainHash.SizeBytes));
        file.WriteBytes(_rows.Span);
        ChainHash.DigestOf(file.WrittenSpan).Write(file.Reserve(ChainHash.SizeBytes));
        return file.WrittenMemory;
    }

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static AccessCopy FromFile(ReadOnlySpan<byte> file)
    {
        var reader = new ByteReader(file);
        if (reader.ReadByte() is var format and not FormatVersion)
        {
            throw reader.Malformed($"it has version {format}, and this build reads {FormatVersion}");
        }

        var cluster = ClusterUuid.Read(reader.Take(ClusterUuid.SizeBytes));
        var log = new LogId(reader.ReadCount(int.MaxValue, "the log"));
        var position = new LogPosition(log, HistoryId.Read(reader.Take(HistoryId.SizeBytes)), new(reader.ReadPosition()));
        var chain = ChainHash.Read(reader.Take(ChainHash.SizeBytes));
        var rows = reader.ReadBytes(AccessRowBlock.MaxBytes, "the length of the rows");
        if (ChainHash.DigestOf(file[..reader.Offset]) != ChainHash.Read(reader.Take(ChainHash.SizeBytes)))
        {
            throw reader.Malformed("its hash does not match");
        }

        reader.ExpectEnd();
        return Of(new(cluster, position, chain), rows.ToArray());
    }
}
