using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;

namespace Quicksilver.Testing;

/// <summary>
/// A hub's store without Raft: applies entries that a test makes, one after the other, on a real database. The cluster is formed
/// and has the keyspace <c>flags</c> (id 1, revision 1).
/// </summary>
public sealed class HubStore : IDisposable
{
    public static readonly KeyspaceId Flags = new(1);

    /// <summary>The keyspace of the policies, after <see cref="JudgePrincipals"/>.</summary>
    public static readonly KeyspaceId Access = new(2);

    private readonly string _path;
    private readonly OperationWindow _window;
    private readonly Action<byte[]>? _onEntry;
    private readonly NodeStoreOptions _options;
    private DataDirectory _directory;
    private ulong _proposal;

    /// <param name="onEntry">Hears of every entry that is applied, as bytes.</param>
    /// <param name="hotRows">Rows in memory; null for a few.</param>
    /// <param name="options">Of the store; null for one with little in memory.</param>
    internal HubStore(string path, OperationWindow? window = null, Action<byte[]>? onEntry = null, int? hotRows = null, NodeStoreOptions? options = null)
    {
        _options = options ?? StoreOptions.For(NodeId.Parse("hub-0"));
        _options = _options with { HotRows = hotRows ?? _options.HotRows };
        _onEntry = onEntry;
        _path = path;
        _window = window ?? OperationWindow.Default;
        _directory = DataDirectory.Take(path);
        Store = NodeStore.Open(_directory, _options);
        Applier = new(Store, _window);
        Commands = new(Now);
        if (Store.Progress.Cluster.IsNone)
        {
            var form = new ByteWriter();
            CommandWriter.WriteFormCluster(form, default, new(1, 2), new(3, 4));
            ApplyOne(form.ToArray());
            ApplyOne(Commands.Create("flags"));
        }
    }

    internal NodeStore Store { get; private set; }

    internal EntryApplier Applier { get; private set; }

    public Commands Commands { get; }

    /// <summary>The leader's clock, which the test moves.</summary>
    public LogTime Now { get; set; } = new(1_700_000_000_000);

    internal LogIndex Index => Store.Progress.AppliedIndex;

    /// <summary>The last entry that was applied, as bytes.</summary>
    public byte[] LastEntry { get; private set; } = [];

    internal CommitOutcome ApplyOne(ReadOnlyMemory<byte> command) => Apply(command)[0];

    /// <summary>Applies commands as one Raft entry.</summary>
    internal CommitOutcome[] Apply(params IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        LastEntry = Entry(Store.Progress, commands);
        _onEntry?.Invoke(LastEntry);
        return Applier.Apply(new(Index.Value + 1), LastEntry)!.Outcomes;
    }

    /// <summary>As <c>qs hub upgrade</c> does.</summary>
    public void RaiseTo(int level)
    {
        while (Store.Progress.FeatureLevel < level)
        {
            var raise = new ByteWriter();
            CommandWriter.WriteRaiseFeatureLevel(raise, default, Store.Progress.FeatureLevel + 1);
            ApplyOne(raise.ToArray());
        }
    }

    /// <summary>From here on principals may do what they have a right to.</summary>
    public void JudgePrincipals()
    {
        RaiseTo(EntryApplier.AccessFeatureLevel);
        ApplyOne(Commands.Create(AccessPolicy.Keyspace.Value));
    }

    /// <summary>Gives a principal the rights of a policy, and no others.</summary>
    public ReadOnlyMemory<byte> Allow(string principal, string policy) => Commands.Put(Access, $"principal/{principal}", policy);

    internal byte[] Entry(StoreProgress progress, IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        var writer = new ByteWriter();
        EntryFormat.WriteHeader(writer, new(new(1, ++_proposal), Now, progress.Position.Revision, progress.Chain), commands.Count);
        foreach (var command in commands)
        {
            EntryFormat.WriteCommand(writer, default, command.Span);
        }

        return writer.ToArray();
    }

    public string? Get(string key, KeyspaceId? keyspace = null)
    {
        using var view = Store.AcquireView();
        using var row = view.Get(keyspace ?? Flags, Encoding.UTF8.GetBytes(key));
        return row.Found ? Encoding.UTF8.GetString(row.Row.Value) : null;
    }

    /// <summary>From here on the database has something for a key of <see cref="Flags"/> that is no row, until the result is called.</summary>
    public Action Damage(string key)
    {
        var name = Encoding.UTF8.GetBytes(key);
        var at = new byte[StorageKeys.KeyspaceBytes + name.Length];
        StorageKeys.WriteData(at, Flags, name);
        byte[] sound;
        using (var view = Store.AcquireView())
        {
            using var pinned = Pinned.Get(Store.Database, view.ReadOptions, ColumnFamily.Data, at);
            sound = pinned.Bytes.ToArray();
        }

        Write([0xff]);
        return () => Write(sound);

        void Write(byte[] row)
        {
            var batch = new WriteBatchBuilder();
            batch.Put(Store.Database.FamilyId(ColumnFamily.Data), at, row);
            Store.Database.Write(batch);

            // The View that is there was made before.
            Store.Publish(Store.Progress);
        }
    }

    /// <summary>From here on, reads see a history that replaces the one before, as after a restore. Only in memory: apply nothing afterwards.</summary>
    public void PretendRestore()
    {
        var position = Store.Progress.Position;
        Store.Publish(Store.Progress with { Position = position with { History = position.History.Restored(DateTimeOffset.UnixEpoch.AddYears(50), 1) } });
    }

    internal StateHashes Hashes()
    {
        using var view = Store.AcquireView();
        return StateHash.Compute(view, view, view.Position.Revision, CancellationToken.None);
    }

    /// <summary>Every record of the log, from revision 1, read back and checked against the chain.</summary>
    public List<byte[]> Records()
    {
        using var view = Store.AcquireView();
        var chain = view.FindChain(Revision.None)!.Value;
        var writer = new ByteWriter();
        var from = new Revision(1);
        while (from <= view.Position.Revision)
        {
            from = ChangeLog.ReadPage(view, from, ref chain, 64 * 1024, writer);
        }

        var records = new List<byte[]>();
        var reader = new ByteReader(writer.WrittenSpan);
        while (reader.Remaining > 0)
        {
            records.Add(reader.ReadBytes(RecordFormat.MaxBytes, "the record's length").ToArray());
        }

        return records;
    }

    /// <summary>Fills a new data directory with a snapshot of this store, as a hub member that joins or a replica does.</summary>
    public async Task CopyToAsync(string path, bool isForMember, CancellationToken cancellation)
    {
        var node = NodeId.Parse("hub-0");
        using var directory = DataDirectory.Take(path);
        using var store = NodeStore.Open(directory, _options);
        using var source = new SnapshotSource(node, Store, null, new() { MaxBlockBytes = 100 }, TimeProvider.System);
        var download = new SnapshotDownload(new(NodeId.Parse("hub-1"), RegionName.Parse("hub"), "hub:1"), store, NullLogger.Instance) { WithKeptRows = isForMember };
        using var snapshot = await download.ReceiveAsync(source, node, isOfUse: null, cancellation);
        store.Install(snapshot, joins: true);
    }

    /// <summary>Closes and opens the store, as a restart does.</summary>
    public void Reopen()
    {
        Dispose();
        _directory = DataDirectory.Take(_path);
        Store = NodeStore.Open(_directory, _options);
        Applier = new(Store, _window);
    }

    public void Dispose()
    {
        Store.Dispose();
        _directory.Dispose();
    }
}
