using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>The store of a hub member with a client, for tests of undo. It can restart, and be replaced by a copy of itself.</summary>
internal sealed class UndoHub : IAsyncDisposable
{
    private const long MinFreeBytes = 1_000;

    private readonly TempDirectory _directory = new();
    private readonly Lock _applying = new();
    private readonly NodeStoreOptions _options;
    private int _copies;

    public UndoHub(int featureLevel = EntryApplier.SupportedFeatureLevel)
    {
        _options = StoreOptions.For(NodeId.Parse("hub-0")) with { Time = Time, MinFreeDiskBytes = MinFreeBytes, FreeBytes = () => IsDiskLow() ? MinFreeBytes - 1 : long.MaxValue };
        Hub = new(_directory.Sub("hub"), options: _options);
        Hub.RaiseTo(featureLevel);
        Commands = Hub.Commands;
        Client = Connect();
    }

    public FakeTimeProvider Time { get; } = new(DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_000));

    public HubStore Hub { get; private set; }

    /// <summary>The same for all copies, so that no operation id is used twice.</summary>
    public Commands Commands { get; }

    public QuicksilverClient Client { get; private set; }

    /// <summary>The node of the client that was connected last.</summary>
    public PastNode Node { get; private set; } = null!;

    public IKeyspace Flags => Client.Keyspace("flags");

    public Revision Revision => Hub.Store.Progress.Position.Revision;

    public Func<bool> IsDiskLow { get; set; } = () => false;

    /// <param name="principal">Null for a client with a certificate.</param>
    public QuicksilverClient Connect(string? principal = null) =>
        (Node = new(Hub.Store, Time, apply: Apply)).Connect(TimeProvider.System, principal);

    /// <summary>The client uploads the parts of a large value at the same time.</summary>
    private CommitOutcome[] Apply(IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        lock (_applying)
        {
            return Hub.Apply(commands);
        }
    }

    public void Put(string key, string value) => Assert.Equal(CommitKind.Committed, Hub.ApplyOne(Commands.Put(HubStore.Flags, key, value)).Kind);

    public void Advance(TimeSpan time)
    {
        Time.Advance(time);
        Commands.IssuedAt = Hub.Now = Hub.Now.Add(time);
    }

    /// <summary>Truncates the whole change log.</summary>
    public void Truncate() => Hub.Store.CutLog(Revision.Next, TestContext.Current.CancellationToken);

    /// <summary>How many rows of keys a column family has, without the catalog.</summary>
    public int CountRows(ColumnFamily family)
    {
        using var view = Hub.Store.AcquireView();
        var start = KeptRows.KeyOf(HubStore.Flags, default);
        using var rows = new DbIterator(view, family, start, StorageKeys.KeyspacesEnd);
        var count = 0;
        for (var more = rows.Seek(start); more; more = rows.Next())
        {
            count++;
        }

        return count;
    }

    public async Task RestartAsync()
    {
        await Client.DisposeAsync();
        Hub.Reopen();
        Client = Connect();
    }

    /// <summary>Continues with a snapshot of the store, as after a repair.</summary>
    public async Task ReplaceByCopyAsync(bool isForMember = true)
    {
        var (path, now) = (_directory.Sub($"copy-{++_copies}"), Hub.Now);
        await Hub.CopyToAsync(path, isForMember, TestContext.Current.CancellationToken);
        await Client.DisposeAsync();
        Hub.Dispose();
        Hub = new(path, options: _options) { Now = now };
        Client = Connect();
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        Hub.Dispose();
        _directory.Dispose();
    }
}
