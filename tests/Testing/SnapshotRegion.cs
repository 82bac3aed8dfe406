using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;

namespace Quicksilver.Testing;

/// <summary>
/// A hub's store and stores of nodes that take snapshots of it and of each other. In the region <c>eu</c> the keyspace <c>flags</c> has two shards, owned by
/// <c>eu-a</c> and <c>eu-b</c>, and <c>plain</c> is not sharded. The table is the last record, and its keyspace the last one of a snapshot.
/// </summary>
public sealed class SnapshotRegion : IDisposable
{
    public const int ValueBytes = 2_000;

    public static readonly KeyspaceId Plain = new(2);

    private readonly TempDirectory _directory = new();
    private readonly Dictionary<NodeStore, DataDirectory> _open = [];

    public SnapshotRegion()
    {
        Hub = new(PathOf("hub"));
        Hub.Apply(Hub.Commands.Create("plain"), Hub.Commands.Create(ShardTable.Keyspace.Value));
        Hub.Apply([.. Keys.Select(key => Hub.Commands.Put(HubStore.Flags, key, ValueOf(key))), Hub.Commands.Put(Plain, "k0", ValueOf("k0"))]);
        Hub.ApplyOne(Hub.Commands.Put(HubStore.Flags, "small", "on"));
        var table = new ShardTable(new(Only("flags"), [[NodeId.Parse("eu-a")], [NodeId.Parse("eu-b")]]));
        Hub.ApplyOne(Hub.Commands.Put(new(3), "eu", Encoding.UTF8.GetString(table.ToBytes())));
    }

    /// <summary>Those of <c>flags</c> that may become stubs, in their order.</summary>
    public static string[] Keys { get; } = [.. Enumerable.Range(10, 40).Select(number => $"k{number}")];

    public HubStore Hub { get; }

    /// <summary>Of every node's disk.</summary>
    public long FreeBytes { get; set; } = long.MaxValue;

    public static string ValueOf(string key) => key.PadRight(ValueBytes, '.');

    internal static Subscription Only(params string[] patterns) =>
        Subscription.TryCreate(patterns, out var subscription, out var problem) ? subscription : throw new ArgumentException(problem);

    public static string[] OwnedBy(string node, KeyspaceId? keyspace = null) =>
        [.. Keys.Where(key => node == (SlotId.Of(keyspace ?? HubStore.Flags, Encoding.UTF8.GetBytes(key)).Value < Limits.SlotCount / 2 ? "eu-a" : "eu-b"))];

    /// <summary>Those of <see cref="Keys"/> whose values a store has. Throws if one has no row, or a row that does not stand for its value.</summary>
    internal static string[] ValuesIn(NodeStore store, KeyspaceId? keyspace = null)
    {
        using var view = store.AcquireView();
        return [.. Keys.Where(key =>
        {
            using var row = view.Get(keyspace ?? HubStore.Flags, Encoding.UTF8.GetBytes(key));
            return row.Found && row.Row.Stub.Matches(Encoding.UTF8.GetBytes(ValueOf(key))) ? !row.Row.IsStub : throw new InvalidOperationException($"The row of '{key}' is wrong.");
        })];
    }

    /// <summary>Replaces the bytes of a row.</summary>
    internal static void Overwrite(NodeStore store, KeyspaceId keyspace, string key, ReadOnlySpan<byte> row)
    {
        var batch = new WriteBatchBuilder();
        batch.Put(store.Database.FamilyId(ColumnFamily.Data), KeptRows.KeyOf(keyspace, Encoding.UTF8.GetBytes(key)), row);
        store.Database.Write(batch);
        store.Publish(store.Progress);
    }

    public static byte[] StubRow(string value)
    {
        var row = new ByteWriter();
        DataRow.WriteStub(row, new(1), LogTime.None, default, Stub.Of(Encoding.UTF8.GetBytes(value)));
        return row.ToArray();
    }

    /// <summary>A store without a region names <c>eu</c> too, as an embedded replica there does.</summary>
    internal static ReplicaIdentity IdentityOf(NodeStore store) => new(store.Options.Node, store.Options.Region ?? RegionName.Parse("eu"), "");

    internal static SnapshotSource SourceOf(NodeStore store, int sampleBytes = 16 << 20) =>
        new(store.Options.Node, store, null, new() { MaxBlockBytes = 5_000, SampleBytes = sampleBytes }, TimeProvider.System);

    internal static Task<IncomingSnapshot> ReceiveAsync(
        NodeStore store, ISnapshotSource source, NodeId from, CancellationToken stop, Subscription? wanted = null, Subscription? held = null) =>
        new SnapshotDownload(IdentityOf(store), store, NullLogger.Instance).ReceiveAsync(source, from, isOfUse: null, stop, wanted, held);

    /// <summary>Installs a snapshot of another store, or adds its keyspaces to <paramref name="held"/>.</summary>
    internal static async Task<SnapshotHeader> CopyAsync(NodeStore from, NodeStore to, CancellationToken stop, Subscription? wanted = null, Subscription? held = null)
    {
        using var source = SourceOf(from);
        using var snapshot = await ReceiveAsync(to, source, from.Options.Node, stop, wanted, held);
        if (held is null)
        {
            to.Install(snapshot);
        }
        else
        {
            to.Add(snapshot);
        }

        return snapshot.Header!;
    }

    public string PathOf(string name) => _directory.Sub(name);

    /// <param name="region">Null for a store that keeps every value.</param>
    /// <param name="directory">Null for the node's name.</param>
    internal NodeStore Open(string node, string? region = "eu", string? directory = null)
    {
        var taken = DataDirectory.Take(PathOf(directory ?? node));
        var store = NodeStore.Open(taken, StoreOptions.For(NodeId.Parse(node)) with
        {
            Region = region is null ? null : RegionName.Parse(region), SnapshotFileBytes = 8_000, MinFreeDiskBytes = 0, FreeBytes = () => FreeBytes,
        });
        _open.Add(store, taken);
        return store;
    }

    /// <summary>A node of <c>eu</c> with a snapshot of the hub.</summary>
    internal async Task<NodeStore> JoinAsync(string node, CancellationToken stop)
    {
        var store = Open(node);
        await CopyAsync(Hub.Store, store, stop);
        return store;
    }

    internal void Close(NodeStore store)
    {
        store.Dispose();
        _open.Remove(store, out var directory);
        directory!.Dispose();
    }

    public void Dispose()
    {
        _open.Keys.ToList().ForEach(Close);
        Hub.Dispose();
        _directory.Dispose();
    }
}
