using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// What a snapshot is of: the whole state of one node at one position, and the change log it has; or the state of some of its keyspaces,
/// without their log (docs/internals/snapshot-format.md).
/// </summary>
/// <param name="Source">The node it was taken from.</param>
/// <param name="Progress">That which the receiver will have: of the source, at that position, with the keyspaces that were asked for.</param>
/// <param name="AppliedTerm">Hub: term of the Raft entry that the state belongs to; 0 where the source does not know it.</param>
/// <param name="EstimatedBytes">About how much room it takes; for the check of free space and for people.</param>
/// <param name="Except">For a receiver that holds these keyspaces at that position already: they are left out, and so is the catalog. Else null.</param>
internal sealed record SnapshotHeader(NodeId Source, StoreProgress Progress, Term AppliedTerm, long EstimatedBytes, Subscription? Except = null)
{
    private const byte Version = 3;

    /// <summary>The same fields, of a snapshot with kept rows.</summary>
    private const byte KeptRowsVersion = 4;

    /// <summary>With <see cref="StubsFor"/>.</summary>
    private const byte StubsVersion = 5;

    private const int MaxNameBytes = 64;
    private const int MaxProgressBytes = 1024 + Subscription.MaxBytes;

    /// <summary>True if it has <see cref="SnapshotSection.KeptRows"/>, and the rows of deleted keyspaces.</summary>
    internal bool HasKeptRows { get; init; }

    /// <summary>The region whose shard table has decided which rows are stubs. Invariant: null exactly if <see cref="StoreProgress.HasStubs"/> is false.</summary>
    internal RegionName? StubsFor { get; init; }

    /// <summary>False if it has stubs, and the store follows another shard table or none.</summary>
    internal bool Suits(NodeStoreOptions store) => StubsFor is null || StubsFor == store.Region;

    internal SnapshotSection SectionAfter(SnapshotSection section) => section switch
    {
        SnapshotSection.Expiries when HasKeptRows => SnapshotSection.KeptRows,
        SnapshotSection.KeptRows => SnapshotSection.End,
        _ => section + 1,
    };

    public void Write(ByteWriter writer)
    {
        writer.WriteByte(StubsFor is not null ? StubsVersion : HasKeptRows ? KeptRowsVersion : Version);
        writer.WriteBytes(Encoding.ASCII.GetBytes(Source.Value));
        var progress = new ByteWriter();
        Progress.Write(progress);
        writer.WriteBytes(progress.WrittenSpan);
        writer.WritePosition(AppliedTerm.Value);
        writer.WritePosition(EstimatedBytes);
        writer.WriteByte(Except is null ? (byte)0 : (byte)1);
        Except?.Write(writer);
        if (StubsFor is { } region)
        {
            writer.WriteBytes(Encoding.ASCII.GetBytes(region.Value));
        }
    }

    /// <summary>Reads the bytes from another process. Throws <see cref="MalformedDataException"/>; a version it does not know is one.</summary>
    public static SnapshotHeader Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var version = reader.ReadByte();
        if (version is not (Version or KeptRowsVersion or StubsVersion))
        {
            throw reader.Malformed($"a snapshot has version {version}; this build reads {Version} to {StubsVersion}");
        }

        var name = Encoding.ASCII.GetString(reader.ReadBytes(MaxNameBytes, "the length of the source's name"));
        if (!NodeId.TryParse(name, out var source))
        {
            throw reader.Malformed("the name of the source is none");
        }

        StoreProgress progress;
        try
        {
            progress = StoreProgress.Read(reader.ReadBytes(MaxProgressBytes, "the length of the progress"));
        }
        catch (StorageException e)
        {
            throw new MalformedDataException($"The snapshot comes from another format version: {e.Message}");
        }

        var header = new SnapshotHeader(source, progress, new(reader.ReadPosition()), reader.ReadPosition(), ReadExcept(ref reader))
        {
            HasKeptRows = version == KeptRowsVersion, StubsFor = version == StubsVersion ? ReadRegion(ref reader) : null,
        };
        reader.ExpectEnd();
        if (progress.HasStubs != (version == StubsVersion))
        {
            throw new MalformedDataException($"A snapshot of version {version} has a progress {(progress.HasStubs ? "with" : "without")} stubs.");
        }

        if (progress.Oldest < Revision.None.Next || progress.Oldest > progress.Position.Revision.Next)
        {
            throw new MalformedDataException($"A snapshot of revision {progress.Position.Revision} has a log that starts at {progress.Oldest}.");
        }

        return progress.Cluster.IsNone ? throw new MalformedDataException("The snapshot has no cluster id.") : header;
    }

    private static RegionName ReadRegion(ref ByteReader reader) =>
        RegionName.TryParse(Encoding.ASCII.GetString(reader.ReadBytes(MaxNameBytes, "the length of the region's name")), out var region)
            ? region
            : throw reader.Malformed("the name of the region is invalid");

    private static Subscription? ReadExcept(ref ByteReader reader) => reader.ReadByte() switch
    {
        0 => null,
        1 => Subscription.Read(ref reader),
        _ => throw reader.Malformed("the mark of what is left out is none"),
    };
}
