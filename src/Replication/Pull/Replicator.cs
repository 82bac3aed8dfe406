using System.Diagnostics;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>Who pulls, as its source will know it.</summary>
internal sealed record ReplicaIdentity(NodeId Node, RegionName Region, string Gateway);

/// <summary>What a replica says of its pulling.</summary>
internal sealed record ReplicationStatus(
    PullState State, StopReason StopReason, PullProblem Problem, string? Trouble, string? Source, LogPosition? SourcePosition,
    long Sessions, long RefusedPages, long Bootstraps, long AppliedPages, long AppliedRecords,
    long ReceivedBytes);

/// <summary>
/// The thin driver of <see cref="PullStateMachine"/>: does what it asks and tells it what happened, one event at a time. Owns one loop,
/// from <see cref="Start"/> to <see cref="StopAsync"/>; a stop between any two steps loses nothing, because the store holds
/// the position.
/// </summary>
internal sealed class Replicator : IPullDriver, IAsyncDisposable
{
    private readonly NodeStore _store;
    private readonly PullStateMachine _machine;
    private readonly Puller _puller;
    private readonly LinkFollower _links;
    private readonly SnapshotReceiver _snapshots;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<Happened> _events = Channel.CreateUnbounded<Happened>(new() { SingleReader = true });
    private Task _loop = Task.CompletedTask;

    public Replicator(
        ReplicaIdentity self, NodeStore store, IUpstream upstream, ReplicaLogClock clock, PullOptions options, Random random,
        TimeProvider time, ILogger<Replicator> logger, Subscription? wanted = null)
    {
        _store = store;
        _machine = new(options, random, self.Node, wanted ?? Subscription.All);
        _time = time;
        _links = new(upstream, Report, time, logger, _stop.Token);
        var patience = new SourcePatience(time);
        _snapshots = new(
            self, store, happened => Report(happened), begun => upstream.Others > 0 ? patience.Left(begun) : default, time, logger, _stop.Token);
        _puller = new(self, _machine, new PulledStore(store, _snapshots), new StoreFence(store), this, clock, time, logger);
    }

    private readonly record struct Happened(PullEvent Event, PullLink? Link);

    /// <summary>The node that is pulled from, the one that it pulls from, and so on up to the hub; empty where nobody is.</summary>
    public NodeId[] Path => _puller.Path;

    /// <inheritdoc cref="PullStateMachine.Route"/>
    internal NodeId[] Route => _puller.Route;

    /// <summary>In place of the wanted keyspaces of the constructor.</summary>
    internal ReplicaNeeds? Needs { get; init; }

    public ReplicationStatus Status => _puller.Status;

    /// <summary>The snapshot that is being received or installed; null for none.</summary>
    public SnapshotProgress? Copy => _snapshots.Progress;

    string? IPullDriver.Gateway => _links.Current?.Gateway;

    /// <summary>When it returns, the store holds nothing that is not wanted.</summary>
    public void Start()
    {
        if (Needs is not null)
        {
            _machine.Need(Needs, _store.Progress.Subscription);
        }

        _puller.Start(_machine.Wanted!);
        _loop = RunAsync();
    }

    /// <summary>What is on disk is damaged: a copy of a source that has the same history takes its place.</summary>
    /// <param name="again">The copy that was taken last is damaged as well.</param>
    public void Heal(string why, bool again) => Report(new PullEvent.Damaged(why, again) { Copies = _store.Progress.FullCopies });

    /// <summary>Begins or ends an operator's pause. No page that arrives after a pause has begun is applied. Does not block.</summary>
    internal void SetPaused(bool isPaused) =>
        Report(isPaused ? new PullEvent.Paused(PauseCauses.Operator) : new PullEvent.Resumed(PauseCauses.Operator));

    public async Task StopAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
    }

    private void Report(PullEvent happened, PullLink? link = null) => _events.Writer.TryWrite(new(happened, link));

    private async Task RunAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

        // Nothing here belongs to whoever started the node.
        Activity.Current = null;
        var links = _links.RunAsync();
        try
        {
            while (true)
            {
                var happened = await _events.Reader.ReadAsync(_stop.Token).ConfigureAwait(false);
                var outcome = _puller.Step(happened.Event, happened.Link);
                while (outcome is not null)
                {
                    outcome = _puller.Step(outcome);
                }
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // Stopped in order.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _puller.OnFailed(e);
        }

        await links.ConfigureAwait(false);
        await _snapshots.EndAsync().ConfigureAwait(false);
    }

    void IPullDriver.Begin(PullAction action)
    {
        switch (action)
        {
            case PullAction.Open open:
                _ = CallAsync(open.Attempt, async (link, cancellation) => _puller.OnOpened(
                    open,
                    await link.Connection.Source.OpenAsync(_puller.RequestOf(open) with { AcceptsStubs = _store.Options.Region is not null }, cancellation).ConfigureAwait(false)));
                break;
            case PullAction.Next next:
                _ = CallAsync(next.Attempt, async (link, cancellation) => _puller.OnPage(
                    next, await PullAsync(link.Connection.Source, next.Request, cancellation).ConfigureAwait(false), link));
                break;
            case PullAction.Describe describe:
                _ = CallAsync(describe.Attempt, async (link, cancellation) => _puller.OnDescribed(
                    describe, await link.Connection.Source.DescribeAsync(cancellation).ConfigureAwait(false), link));
                break;
            case PullAction.Wait wait:
                _ = WaitAsync(wait.Duration, new PullEvent.WaitOver(wait.Attempt));
                break;
            case PullAction.AddLater later:
                _ = WaitAsync(later.Duration, new PullEvent.AddDue());
                break;
            case PullAction.Bootstrap bootstrap:
                _snapshots.Begin(bootstrap, _machine.Wanted!, _links.Current?.Connection);
                break;
            case PullAction.CancelBootstrap:
                _snapshots.Cancel();
                break;
            default:
                throw new InvalidOperationException($"Unknown effect {action}.");
        }
    }

    /// <inheritdoc cref="Puller.IsSourcePaused"/>
    internal bool IsSourcePaused => _puller.IsSourcePaused;

    private async Task CallAsync(long attempt, Func<PullLink, CancellationToken, Task<PullEvent>> call)
    {
        if (_links.Current is not { } link)
        {
            Report(new PullEvent.CallFailed(attempt, "the connection is down") { IsLinkLost = true });
            return;
        }

        try
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, link.Connection.Lost);
            Report(await call(link, linked.Token).ConfigureAwait(false));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whatever it was: nothing is lost by asking again.
            Report(new PullEvent.CallFailed(attempt, e.Message) { IsLinkLost = link.Connection.Lost.IsCancellationRequested });
        }
    }

    private async Task<LogPage> PullAsync(ILogSource source, NextPageRequest request, CancellationToken cancellation)
    {
        var spans = _puller.Spans;
        using var traced = Traces.Guard(() => spans.Start(Traces.Pull, ActivityKind.Client, default));
        var span = traced.Span;
        try
        {
            var page = await source.NextAsync(request, cancellation).ConfigureAwait(false);
            spans.OnPulled(page, span);
            return page;
        }
        catch (Exception e) when (span.Fails(e))
        {
            throw;
        }
    }

    private async Task WaitAsync(TimeSpan duration, PullEvent over)
    {
        await Task.Delay(duration, _time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Report(over);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        _stop.Dispose();
    }
}
