using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Cluster.Tests.Backup;

/// <summary>A node without its silo: answers whoever backs up its store, a little at a time, with the sources that every node has.</summary>
internal sealed class BackupNode : ISnapshotSourceGrain, ILogSourceGrain, IDisposable
{
    private SnapshotSource _state;
    private readonly LogSource _changes;
    private readonly NodeStore _store;
    private readonly TimeProvider _time;
    private readonly SnapshotSourceOptions _options;
    private int _pulls;
    private int _blocks;

    /// <param name="isDurable">Its state counts as large enough for a checkpoint.</param>
    public BackupNode(NodeStore store, TimeProvider time, bool isDurable = false)
    {
        var self = NodeId.Parse("hub-0");
        _options = new() { MaxBlockBytes = 1_000, CheckpointFromBytes = isDurable ? 1 : long.MaxValue };
        _state = new(self, store, null, _options, time);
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

    /// <summary>Calls for the state fail from this block on, until the backup has connected again. The node restarts meanwhile.</summary>
    public int? RestartsAtBlock { get; set; }

    /// <param name="time">Of the tool that makes the backup.</param>
    /// <param name="name">Of the caller, as its certificate has it.</param>
    public async Task<BackupRun> BackUpAsync(
        IBackupPlace place, TimeProvider time, bool full, Action<long>? onBytes, CancellationToken cancellation, string name = "backup-1")
    {
        place.Prepare(time.GetUtcNow());
        var source = new BackupSource(this, this, NodeId.Parse(name), "hub-0") { Node = NodeId.Parse("hub-0") };
        Task<BackupSource> ReconnectAsync(string gateway, NodeId again, CancellationToken stop)
        {
            Restart();
            return Task.FromResult(source with { Name = again, State = Other ?? this, Changes = Other ?? this });
        }

        var first = FirstReached is { } other ? source with { Node = other } : source;
        var chain = await BackupChain.CheckAsync(place, cancellation);
        return await new BackupTransfer(first, _changes.Describe(), place, time, onBytes) { Gateways = new(["hub-0"], ReconnectAsync) }
            .RunAsync(chain, full, cancellation);
    }

    /// <summary>The name of the node that a run finds at its first gateway, if it is not this one.</summary>
    public NodeId? FirstReached { get; set; }

    /// <summary>The node that a run finds when it connects again, if it is not this one.</summary>
    public BackupNode? Other { get; set; }

    public void Restart()
    {
        _state.Dispose();
        (_state, RestartsAtBlock) = (new(NodeId.Parse("hub-0"), _store, null, _options, _time), null);
        _state.Resume();
    }

    /// <summary>Those that it sends a state to.</summary>
    public IReadOnlyList<NodeId> Receivers => _state.Children;

    /// <summary>So many requests for its state are refused, as a relay does during another backup.</summary>
    public int BusyTimes { get; set; }

    public ValueTask<OpenSnapshotAnswer> Open(OpenSnapshotRequest request) => BusyTimes-- > 0
        ? ValueTask.FromException<OpenSnapshotAnswer>(
            new QuicksilverException(QuicksilverErrorCode.Unavailable, $"hub-0 {BackupSource.Busy}.") { Reasons = ErrorReasons.BusyWithBackup })
        : _state.OpenAsync(request, CancellationToken.None);

    public ValueTask<NextBlockAnswer> Next(NextBlockRequest request, CancellationToken cancellation)
    {
        if (Blocks >= RestartsAtBlock)
        {
            return ValueTask.FromException<NextBlockAnswer>(new Orleans.Runtime.OrleansException("The silo is stopping."));
        }

        var answer = AtOnce(_state.NextAsync(request, cancellation));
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

    public ValueTask<LogPage> Next(NextPageRequest request, CancellationToken cancellation) =>
        Fault is { } fault ? ValueTask.FromException<LogPage>(fault) : AtOnce(_changes.NextAsync(request, cancellation));

    /// <summary>So that no call is in flight while a test moves the time.</summary>
    private static ValueTask<T> AtOnce<T>(ValueTask<T> call)
    {
        var answer = call.AsTask();
        SpinWait.SpinUntil(() => answer.IsCompleted);
        return new(answer);
    }

    public void Dispose()
    {
        _changes.Dispose();
        _state.Dispose();
    }
}
