using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>What a child has asked for. It is stored with a checkpoint (docs/internals/snapshot-format.md).</summary>
/// <param name="Held">The keyspaces that the child keeps; null if the snapshot replaces all.</param>
/// <param name="Needs">The first record of the change log that the child will ask for.</param>
internal sealed record SnapshotOrder(
    NodeId Child, RegionName Region, Subscription Wanted, Subscription? Held, bool AcceptsStubs, bool WithKeptRows, Revision Needs)
{
    private const byte Version = 1;
    private const int MaxNameBytes = 64;

    /// <summary>The shard table that the child will follow. Invariant: only a child that has one gets stubs.</summary>
    public ShardMap? TableIn(View view) => AcceptsStubs ? SnapshotStubs.TableOf(view, Region, Child, Wanted) : null;

    public byte[] ToBytes()
    {
        var bytes = new ByteWriter();
        bytes.WriteByte(Version);
        bytes.WriteBytes(Encoding.ASCII.GetBytes(Child.Value));
        bytes.WriteBytes(Encoding.ASCII.GetBytes(Region.Value));
        bytes.WriteByte((byte)((AcceptsStubs ? 1 : 0) | (WithKeptRows ? 2 : 0) | (Held is null ? 0 : 4)));
        bytes.WritePosition(Needs.Value);
        Wanted.Write(bytes);
        Held?.Write(bytes);
        ChainHash.DigestOf(bytes.WrittenSpan).Write(bytes.Reserve(ChainHash.SizeBytes));
        return bytes.ToArray();
    }

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static SnapshotOrder Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(SnapshotBlockReader.Checked(bytes));
        if (reader.ReadByte() != Version
            || !NodeId.TryParse(Encoding.ASCII.GetString(reader.ReadBytes(MaxNameBytes, "the length of the name")), out var child)
            || !RegionName.TryParse(Encoding.ASCII.GetString(reader.ReadBytes(MaxNameBytes, "the length of the region")), out var region))
        {
            throw reader.Malformed("a snapshot session has another version, or invalid names");
        }

        var (flags, needs, wanted) = (reader.ReadByte(), new Revision(reader.ReadPosition()), Subscription.Read(ref reader));
        var held = (flags & 4) == 0 ? null : Subscription.Read(ref reader);
        reader.ExpectEnd();
        return new(child, region, wanted, held, AcceptsStubs: (flags & 1) != 0, WithKeptRows: (flags & 2) != 0, needs);
    }
}
