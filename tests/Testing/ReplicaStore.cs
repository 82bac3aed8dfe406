using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Testing;

/// <summary>An empty store of a replica on a real database.</summary>
public sealed class ReplicaStore : IDisposable
{
    private readonly DataDirectory _directory;

    public ReplicaStore(string path, string node = "eu-0", long snapshotFileBytes = 64L << 20)
    {
        _directory = DataDirectory.Take(path);
        Store = NodeStore.Open(_directory, StoreOptions.For(NodeId.Parse(node)) with
        {
            SnapshotFileBytes = snapshotFileBytes, MinFreeDiskBytes = HubMembers.MinFreeDiskBytes, FreeBytes = () => FreeBytes ?? long.MaxValue,
        });
    }

    internal NodeStore Store { get; }

    /// <summary>Free space of its disk; null for as much as it likes.</summary>
    public long? FreeBytes { get; set; }

    internal StateHashes Hashes()
    {
        using var view = Store.AcquireView();
        return StateHash.Compute(view, view, view.Position.Revision, CancellationToken.None);
    }

    /// <summary>Rows of all keyspaces. A replica without any has no chain to hash, so this is what "untouched" is told by.</summary>
    public int Rows()
    {
        using var view = Store.AcquireView();
        var count = 0;
        for (uint keyspace = 0; keyspace < 16; keyspace++)
        {
            using var rows = view.OpenRows(new(keyspace));
            for (var more = rows.Seek(default); more; more = rows.Next())
            {
                count++;
            }
        }

        return count;
    }

    public void Dispose()
    {
        Store.Dispose();
        _directory.Dispose();
    }
}
