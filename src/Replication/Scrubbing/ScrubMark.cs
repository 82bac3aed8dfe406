using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>
/// The file <c>scrub</c>: how far the running pass is. Without it, a node that restarts more often than a pass takes would never check its
/// last keys. A file that cannot be read or written only costs that progress.
/// </summary>
internal sealed class ScrubMark(NodeStore store)
{
    private readonly string _path = Path.Combine(store.Path, "scrub");

    /// <summary>As <see cref="ScrubPass.After"/>; empty if there is no mark of this database.</summary>
    public byte[] Read()
    {
        try
        {
            var reader = new ByteReader(SnapshotBlockReader.Checked(File.Exists(_path) ? File.ReadAllBytes(_path) : []));
            return reader.ReadVarint() == store.Progress.FullCopies ? reader.ReadBytes(SnapshotBlock.MaxKeyBytes, "the length of the key").ToArray() : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or MalformedDataException)
        {
            return [];
        }
    }

    /// <param name="copies">As <see cref="StoreProgress.FullCopies"/> at the start of the pass.</param>
    public void Write(long copies, byte[] after)
    {
        var mark = new ByteWriter();
        mark.WriteVarint(copies);
        mark.WriteBytes(after);
        ChainHash.DigestOf(mark.WrittenSpan).Write(mark.Reserve(ChainHash.SizeBytes));
        SnapshotInstaller.Quietly(() => DurableFile.Replace(_path, mark.WrittenSpan));
    }

    public void Delete() => SnapshotInstaller.Quietly(() => File.Delete(_path));
}
