using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>Limits of a source.</summary>
internal sealed record LogSourceOptions
{
    /// <summary>Most children with an open session. Default 1,000.</summary>
    public int MaxChildren { get; init; } = 1_000;

    /// <summary>Largest page a child can get, bytes of records. Default 1 MiB.</summary>
    public int MaxPageBytes { get; init; } = 1024 * 1024;

    /// <summary>Longest wait for something to send. Default 3 s.</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Longest time between two pages that a child may ask for. Default 250 ms.</summary>
    public TimeSpan MaxPace { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>With more records than this waiting, pages are sent as fast as they are asked for. Default 1,000.</summary>
    public long PaceRecords { get; init; } = 1_000;

    /// <summary>
    /// With more records than this ahead, the source looks for those of a child's keyspaces one by one, and not at all of them. Default 8,192.
    /// </summary>
    public long FarRecords { get; init; } = LogSelection.Far;

    /// <summary>A session that asks for nothing for this long is forgotten. Default 15 s.</summary>
    public TimeSpan SessionIdle { get; init; } = TimeSpan.FromSeconds(15);
}

/// <summary>A child with an open session.</summary>
internal sealed record PullChild(NodeId Node, RegionName Region, string Gateway, Revision Applied)
{
    /// <inheritdoc cref="OpenPullRequest.SupportedFeatureLevel"/>
    internal int SupportedFeatureLevel { get; init; }
}

/// <summary>
/// Serves this node's change log to children. Every record is checked against the chain before it leaves; a damaged one ends
/// in <see cref="PageStatus.SourceDamaged"/> and is never sent.
/// </summary>
/// <param name="upstream">The node that this one pulls from, that one's, and so on up to the hub; empty where it pulls from nobody.</param>
internal sealed class LogSource(
    NodeId self, NodeStore store, ILogClock clock, LogSourceOptions options, TimeProvider time, Func<NodeId[]>? upstream = null)
    : ILogSource, IDisposable
{
    /// <summary>A link of 2 Mbit/s carries this much in the time that a <see cref="StandbyRace"/> gives a relay.</summary>
    private const int NearBytes = 32 * 1024;

    private readonly TimeSpan _maxWait = options.MaxWait;
    private readonly CancellationTokenSource _stop = new();
    private readonly PullServer _server = new(self, new StoreFence(store), clock, options, time, upstream);
    private readonly NodeStore _store = store;
    private readonly TimeProvider _time = time;

    /// <summary>Where completed backups are recorded; null for nowhere.</summary>
    internal LastBackup? LastBackup { get; init; }

    /// <summary>Children with an open session.</summary>
    public IReadOnlyList<PullChild> Children => _server.Children;

    /// <summary>Bytes of records in pages that were sent, before and after compression.</summary>
    public (long Raw, long Sent) Bytes => _server.Bytes;

    /// <inheritdoc cref="PullServer.IsPulledBy"/>
    internal bool IsPulledBy(string gateway) => _server.IsPulledBy(gateway);

    /// <inheritdoc cref="PullServer.HasChild"/>
    internal bool HasChild(NodeId node) => _server.HasChild(node);

    /// <summary>How this source is.</summary>
    public SourceDescription Describe() =>
        _server.Describe(_store.Progress) with { Corrections = _store.Corrections.Text, FeatureLevel = FeatureLevels.Baseline };

    /// <inheritdoc/>
    public ValueTask<SourceDescription> DescribeAsync(CancellationToken cancellation) => new(Describe());

    /// <summary>As <see cref="Describe"/>, once this node is beyond a revision or <see cref="LogSourceOptions.MaxWait"/> has passed.</summary>
    internal async ValueTask<SourceDescription> DescribeAfterAsync(Revision revision, CancellationToken cancellation)
    {
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stop.Token);
        await _store.Polls.WaitAsync(revision.Next, _maxWait, _time, bound.Token).ConfigureAwait(false);

        // Off the caller's scheduler: the records may come from disk.
        return await Task.Run(() => Describe() with { IsFarAhead = IsFarAhead(revision) }, cancellation).ConfigureAwait(false);
    }

    private bool IsFarAhead(Revision revision)
    {
        using var view = _store.AcquireView();
        using var cursor = view.OpenLog();
        var bytes = 0L;
        for (var more = cursor.Seek(revision.Next); more && bytes <= NearBytes; more = cursor.Next())
        {
            bytes += cursor.Record.Length;
        }

        return bytes > NearBytes || revision.Next < view.Progress.Oldest;
    }

    /// <inheritdoc/>
    public ValueTask<OpenPullAnswer> OpenAsync(OpenPullRequest request, CancellationToken cancellation)
    {
        using var view = _store.AcquireView();
        var answer = _server.Open(new ViewLog(view), request, LastBackup, BeginsWithStubs(view, request));
        return new(answer with { FeatureLevel = FeatureLevels.Baseline });
    }

    /// <summary>By the log, an empty node of a sharded region would keep all values until it came to the table.</summary>
    private static bool BeginsWithStubs(View view, OpenPullRequest request) =>
        request is { AcceptsStubs: true, Cluster.IsNone: true } && RegionName.TryParse(request.Region.Value, out _)
        && Subscription.TryCreate(request.Keyspaces, out var wanted, out _) && SnapshotStubs.TableOf(view, request.Region, request.Child, wanted) is { KeepsAll: false };

    /// <inheritdoc/>
    public async ValueTask<LogPage> NextAsync(NextPageRequest request, CancellationToken cancellation)
    {
        var arrived = _time.GetTimestamp();
        if (_server.Find(request) is not { } session || !await EnterAsync(session, request.Number, cancellation).ConfigureAwait(false))
        {
            return _server.Lost(_store.Progress);
        }

        var answered = false;
        try
        {
            var wait = _server.BeginTurn(session, request, arrived);
            using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stop.Token);
            await _store.Polls.WaitAsync(session.Cursor, wait, _time, bound.Token).ConfigureAwait(false);
            var pause = _server.Pause(session, request, _store.Progress.Position.Revision);
            if (pause > TimeSpan.Zero)
            {
                await Task.Delay(pause, _time, bound.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            // Off the caller's scheduler: the page comes from disk.
            var page = await Task.Run(() => ReadPage(session, request), cancellation).ConfigureAwait(false);
            answered = page.Status == PageStatus.Ok;
            return _server.Pack(session, page);
        }
        finally
        {
            session.Leave(answered);
        }
    }

    /// <summary>Waits for the turn of a request. False if it gets none: then the child must open again.</summary>
    private async ValueTask<bool> EnterAsync(PullSession session, long number, CancellationToken cancellation)
    {
        var waiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (session.Enter(number, waiting.SetResult) is { } isEntered)
        {
            return isEntered;
        }

        try
        {
            await waiting.Task.WaitAsync(_server.TurnTimeout, _time, cancellation).ConfigureAwait(false);
            return !session.IsBroken;
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            // The one before it may have handed over the turn at this very moment; nobody would take it then.
            session.Break();
            return false;
        }
    }

    private LogPage ReadPage(PullSession session, NextPageRequest request)
    {
        using var view = _store.AcquireView();
        return _server.ReadPage(new ViewLog(view), session, request);
    }

    /// <summary>Ends all long polls, so that a node that stops is not held up by them.</summary>
    public void Stop() => _stop.Cancel();

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }
}
