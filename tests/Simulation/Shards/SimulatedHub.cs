using System.Collections.Immutable;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Shards;

/// <summary>A hub of one member on a real store, with backups and restores. It remembers the true rows of <c>flags</c> at every position there has been.</summary>
internal sealed class SimulatedHub : IDisposable
{
    private static readonly KeyspaceId Regions = new(2);
    private static readonly NodeStoreOptions Options = StoreOptions.For(NodeId.Parse("hub-0")) with { HasRaftLog = false, HotRows = 0 };

    // By revision.
    private readonly Dictionary<HistoryId, List<ImmutableSortedDictionary<string, Row>>> _truth = [];
    private readonly string _path;
    private readonly TimeProvider _time;
    private HubStore _hub;
    private ulong _values;

    public SimulatedHub(string path, TimeProvider time)
    {
        (_path, _time, _hub) = (path, time, new(path, options: Options));
        _hub.ApplyOne(_hub.Commands.Create(ShardTable.Keyspace.Value));
        _truth[Position.History] = [.. Enumerable.Repeat(ImmutableSortedDictionary.Create<string, Row>(StringComparer.Ordinal), (int)Position.Revision.Value + 1)];
        Reads = new(Store, resolver: null, time);
    }

    internal sealed record Backup(LogPosition Position, Payload Header, Payload[] Blocks);

    public NodeStore Store => _hub.Store;

    public Reads Reads { get; private set; }

    public LogPosition Position => Store.Progress.Position;

    public ShardMap Map
    {
        get
        {
            using var view = Store.AcquireView();
            return ShardMap.Read(view, SimulatedRegion.Name, Options.Node);
        }
    }

    public ImmutableSortedDictionary<string, Row> TruthAt(LogPosition position) => _truth[position.History][(int)position.Revision.Value];

    /// <summary>Writes a value that no other write has, and returns it.</summary>
    public string Put(string key, int bytes = 100) => Put(key, NewValue(key, bytes));

    public string NewValue(string key, int bytes) => $"{key}={++_values}".PadRight(bytes, '.');

    public void AllowBulk() => _hub.RaiseTo(FeatureLevels.BulkTransactions);

    /// <summary>A part changes no row.</summary>
    public void Send(Upload upload, int part, bool asBatch) =>
        Commit(asBatch ? upload.Batch(part, _hub.Commands.NextId()) : upload.Part(part, _hub.Commands.NextId()), rows => rows);

    /// <summary>False if a part was lost, by a sweep or a restore.</summary>
    public bool Commit(Upload upload)
    {
        var outcome = _hub.ApplyOne(upload.Commit(_hub.Commands.NextId()));
        if (outcome.Kind == CommitKind.UploadAgain)
        {
            return false;
        }

        Record(outcome, before => upload.Changes.Aggregate(before, (rows, change) => change.Kind == MutationKind.Delete
            ? rows.Remove($"{change.Key}")
            : rows.SetItem(
                $"{change.Key}", new($"{change.Key}", RowState.Found, outcome.Revision, Encoding.UTF8.GetString(change.Value.Span)))));
        return true;
    }

    /// <summary>Deletes all uploads, as if their grace had passed.</summary>
    public void Sweep()
    {
        var clock = new FakeTimeProvider();
        var uploads = new AbandonedUploads(clock);
        using var view = Store.AcquireView();
        uploads.Find(view, CancellationToken.None);
        clock.Advance(ValueSweeper.Grace);
        uploads.Find(view, CancellationToken.None)
            .ForEach(one => Commit(_hub.Commands.Transaction(one.Keyspace, [.. one.Deletes]), rows => rows));
    }

    public string Put(string key, string value)
    {
        Commit(_hub.Commands.Put(HubStore.Flags, key, value), rows => rows.SetItem(key, new(key, RowState.Found, Position.Revision, value)));
        return value;
    }

    public void Delete(string key) => Commit(_hub.Commands.Delete(HubStore.Flags, key), rows => rows.Remove(key));

    /// <param name="table">Without a row if nothing is sharded or about to be.</param>
    public void Write(ShardTable table) => WriteTable(table is { Current.ShardCount: 0, Next: null } ? null : Encoding.UTF8.GetString(table.ToBytes()));

    public void WriteTable(string? row) =>
        Commit(row is null ? _hub.Commands.Delete(Regions, SimulatedRegion.Name.Value) : _hub.Commands.Put(Regions, SimulatedRegion.Name.Value, row), rows => rows);

    private void Commit(ReadOnlyMemory<byte> command, Func<ImmutableSortedDictionary<string, Row>, ImmutableSortedDictionary<string, Row>> change)
        => Record(_hub.ApplyOne(command), change);

    private void Record(CommitOutcome outcome, Func<ImmutableSortedDictionary<string, Row>, ImmutableSortedDictionary<string, Row>> change)
    {
        Assert.True(outcome.IsSuccess, $"The hub has answered {outcome.Kind}.");
        var states = _truth[Position.History];
        if (states.Count == Position.Revision.Value)
        {
            states.Add(change(states[^1]));
        }
    }

    public async Task<Backup> BackUpAsync()
    {
        using var source = new SnapshotSource(Options.Node, Store, null, new(), _time);
        var opened = await source.OpenAsync(new(NodeId.Parse("backup"), RegionName.Parse("hub"), default, null, null, false, default), CancellationToken.None);
        async Task<Payload> BlockAsync(SnapshotSection section) => (await source.NextAsync(new(opened.Session, section, default, 1 << 20), CancellationToken.None)).Block;
        return new(Position, opened.Header, [await BlockAsync(SnapshotSection.Rows), await BlockAsync(SnapshotSection.KeyspaceStates)]);
    }

    /// <summary>A new hub takes the place of this one. Its next writes use the revisions after the backup again.</summary>
    public void Restore(Backup backup)
    {
        var history = Position.History.Restored(DateTimeOffset.UnixEpoch.AddYears(50), (ulong)_truth.Count);
        var (path, now) = ($"{_path}-{_truth.Count}", new LogTime(_hub.Now.Value + 1_000));
        using (var directory = DataDirectory.Take(path))
        {
            using var store = NodeStore.Open(directory, Options);
            using var installer = new BackupInstaller(store, backup.Header.Span);
            Array.ForEach(backup.Blocks, block => installer.AddState(block.Span));
            installer.Complete(history, Store.Progress.FeatureLevel);
        }

        _hub.Dispose();
        _hub = new(path, options: Options) { Now = now, Commands = { IssuedAt = now } };
        _truth[history] = _truth[backup.Position.History][..((int)backup.Position.Revision.Value + 1)];
        Reads = new(Store, resolver: null, _time);
    }

    public void Dispose() => _hub.Dispose();
}
