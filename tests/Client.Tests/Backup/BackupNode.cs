using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Client.Tests.Backup;

/// <summary>A node without its silo: answers whoever backs up its store, a little at a time, with the sources that every node has.</summary>
internal sealed class BackupNode : ISnapshotSourceGrain, ILogSourceGrain, IDisposable
{
    private readonly SnapshotSource _state;
    private readonly LogSource _changes;
    private readonly NodeStore _store;
    private readonly TimeProvider _time;
    private int _pulls;
    private int _blocks;

    public BackupNode(NodeStore store, TimeProvider time)
    {
        var self = NodeId.Parse("hub-0");
        _state = new(self, store, null, new() { MaxBlockBytes = 1_000 }, time);
        _changes = new(self, store, new HubLogClock(store, () => true, time), new() { MaxPageBytes = 1_000 }, time) { LastBackup = new(store.Path, time) };
        (_store, _time) = (store, time);
    }

    /// <summary>As the node would report it after a restart.</summary>
    public TimeSpan? BackupAge => new LastBackup(_store.Path, _time).AgeIn(_store.Progress.Position.History);

    /// <summary>How often somebody began to pull changes.</summary>
    public int Pulls => Volatile.Read(ref _pulls);

    /// <summary>Who pulls. A node looks at it all the time, and forgets then who has asked for nothing.</summary>
    public IReadOnlyList<PullChild> Children => _changes.Children;

    /// <summary>What a call for changes ends in; null where it is answered.</summary>
    public Exception? Fault { get; set; }

    /// <summary>How often somebody asked for a part of the state.</summary>
    public int Blocks => Volatile.Read(ref _blocks);

    /// <param name="time">Of the tool that makes the backup.</param>
    /// <param name="name">Of the caller, as its certificate has it.</param>
    public Task<BackupRun> BackUpAsync(
        IBackupPlace place, TimeProvider time, bool full, Action<long>? onBytes, CancellationToken cancellation, string name = "backup-1")
    {
        place.Prepare(time.GetUtcNow());
        var source = new BackupSource(this, this, NodeId.Parse(name), "hub-0", () => null);
        return new BackupTransfer(source, place, time, onBytes).RunAsync(BackupEnds.Find(place, cancellation), full, cancellation);
    }

    public ValueTask<OpenSnapshotAnswer> Open(OpenSnapshotRequest request) => _state.OpenAsync(request, CancellationToken.None);

    public ValueTask<NextBlockAnswer> Next(NextBlockRequest request, CancellationToken cancellation)
    {
        var answer = _state.NextAsync(request, cancellation);
        Interlocked.Increment(ref _blocks);
        return answer;
    }

    public ValueTask Close(long session) => _state.CloseAsync(session, CancellationToken.None);

    public ValueTask<OpenPullAnswer> Open(OpenPullRequest request)
    {
        Interlocked.Increment(ref _pulls);
        return _changes.OpenAsync(request, CancellationToken.None);
    }

    public ValueTask<SourceDescription> Describe() => _changes.DescribeAsync(CancellationToken.None);

    public ValueTask<LogPage> Next(NextPageRequest request, CancellationToken cancellation) => Fault is { } fault ? ValueTask.FromException<LogPage>(fault) : _changes.NextAsync(request, cancellation);

    public void Dispose()
    {
        _changes.Dispose();
        _state.Dispose();
    }
}
