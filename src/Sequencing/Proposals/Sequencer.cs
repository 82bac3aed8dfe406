using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// The thin driver of <see cref="ProposalBatcher"/>: waits for commands, hands entries to the consensus log one at a time, and
/// expires what nobody answers. Owns one loop, from <see cref="Start"/> to <see cref="StopAsync"/>.
/// </summary>
internal sealed partial class Sequencer : ISequencer, IAsyncDisposable
{
    private readonly IConsensusLog _log;
    private readonly NodeStore _store;
    private readonly SequencerOptions _options;
    private readonly ProposalBatcher _batcher;
    private readonly ILogClock _clock;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly SemaphoreSlim _signal = new(0);
    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;
    private volatile bool _stopping;
    private volatile TaskCompletionSource? _drained;
    private int _signalled;

    // In which this member has applied all that was committed before it led.
    private Term _caughtUp;
    private (long From, TimeSpan For) _bulkPause;

    public Sequencer(
        IConsensusLog log, NodeStore store, ILogClock clock, SequencerOptions options, ulong incarnation, TimeProvider time, ILogger<Sequencer> logger)
    {
        _log = log;
        _store = store;
        _clock = clock;
        _options = options;
        _time = time;
        _logger = logger;
        _batcher = new(options, incarnation);
    }

    /// <summary>Refuses what principals have no right to before it is proposed; null where only apply does.</summary>
    internal RightsGate? Rights { get; init; }

    /// <summary>Refuses what must wait for a higher feature level, as <see cref="FeatureGate.Judge"/> does.</summary>
    internal Func<IReadOnlyList<ReadOnlyMemory<byte>>, CommitOutcome?[]?> Features { get; init; } = static _ => null;

    /// <summary>Is awaited before the first entry of each term is stamped.</summary>
    internal Func<Task> BeforeLeading { get; init; } = static () => Task.CompletedTask;

    public Leadership Leadership => _log.Leadership;

    public int QueuedCommands => _batcher.QueuedCommands;

    /// <summary>Commands refused because the queue was full, since the start.</summary>
    public long RefusedCommands => _batcher.Refused;

    /// <summary>The loop; it ends only when stopped. A fault of it is the fault of this member.</summary>
    public Task Loop => _loop;

    public void Start() => _loop = RunAsync();

    /// <inheritdoc/>
    public async ValueTask<CommitOutcome[]> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation)
    {
        if (commands.Count == 0)
        {
            return [];
        }

        if (FindRefused(commands) is { } refused)
        {
            // What has room goes on: nothing else would bring any.
            return Merge(refused, await CommitAsync(Without(refused, commands), cancellation).ConfigureAwait(false));
        }

        if (Takes && Rights?.Judge(commands) is { } doubted)
        {
            return await CommitDoubtedAsync(commands, doubted, cancellation).ConfigureAwait(false);
        }

        // After the rights, so that a caller without them learns nothing about the policies.
        if (Takes && PolicyGate.Judge(commands, _store) is { } mistaken)
        {
            return Merge(mistaken, await CommitAsync(Without(mistaken, commands), cancellation).ConfigureAwait(false));
        }

        using var span = Traces.StartBelow(Traces.Sequence)?.SetTag(Traces.CommandsTag, commands.Count);
        var submission = new Submission(commands, commands.Sum(command => (long)command.Length)) { Span = span };
        if (!Takes)
        {
            submission.CompleteAll(CommitOutcome.Unavailable);
        }
        else if (_batcher.Enqueue(submission) is { } refusal)
        {
            submission.CompleteAll(refusal);
        }
        else
        {
            Signal();
        }

        return await submission.Outcomes.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>True while commands may enter the log from here.</summary>
    private bool Takes => !_stopping && _drained is null && _log.Leadership.IsLeader;

    /// <param name="known">For each command its outcome, or null.</param>
    private static IReadOnlyList<ReadOnlyMemory<byte>> Without(CommitOutcome?[] known, IReadOnlyList<ReadOnlyMemory<byte>> commands) =>
        AuthoredCommands.Keep(commands, i => known[i] is null);

    /// <param name="known">For each command its outcome, or null.</param>
    /// <param name="others">The outcomes of those without, in their order.</param>
    private static CommitOutcome[] Merge(CommitOutcome?[] known, CommitOutcome[] others)
    {
        var next = 0;
        return [.. known.Select(outcome => outcome ?? others[next++])];
    }

    /// <summary>
    /// Commits commands of which some have no right to what they want as far as this member knows. One that was deposed may not know of a new right, so they
    /// are judged again behind a barrier. The others do not wait for that.
    /// </summary>
    /// <param name="doubted">For each command the outcome that would refuse it, or null.</param>
    private async ValueTask<CommitOutcome[]> CommitDoubtedAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> commands, CommitOutcome?[] doubted, CancellationToken cancellation)
    {
        var others = CommitAsync(Without(doubted, commands), cancellation).AsTask();
        var again = AuthoredCommands.Keep(commands, i => doubted[i] is not null);
        CommitOutcome[] judged;
        if (await ReadBarrierAsync(cancellation).ConfigureAwait(false) is null)
        {
            judged = CommitOutcome.Unavailable.Repeat(again.Count);
        }
        else
        {
            var refused = Rights!.Judge(again) ?? new CommitOutcome?[again.Count];
            judged = Merge(refused, await CommitAsync(Without(refused, again), cancellation).ConfigureAwait(false));
        }

        var next = 0;
        return Merge([.. doubted.Select(outcome => outcome is null ? outcome : judged[next++])], await others.ConfigureAwait(false));
    }

    /// <summary>For each command the outcome of one that must not enter the log now, or null; null where all may.</summary>
    private CommitOutcome?[]? FindRefused(IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        if (Features(commands) is { } early)
        {
            return early;
        }

        return _log.Leadership.IsLeader ? DiskGate.Judge(commands, _store) : null;
    }

    /// <inheritdoc/>
    public async ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation) =>
        !_stopping && await _log.ReadBarrierAsync(cancellation).ConfigureAwait(false) ? _store.Progress.Position.Revision : null;

    /// <summary>The span below which an entry is applied: that of its way through Raft from here, where it is traced; else null.</summary>
    public Activity? SpanOf(ProposalId proposal) => _batcher.SpanOf(proposal);

    /// <summary>To be called for every entry that this member applies, on the thread that applied it.</summary>
    public void OnApplied(AppliedEntry applied) => _batcher.OnApplied(applied.Proposal, applied.Outcomes);

    /// <summary>
    /// Refuses new commands as Unavailable until <see cref="Resume"/>, and returns when the fate of what was taken is known here, or
    /// is known not to be. One caller at a time. Cancelling ends the wait and nothing else.
    /// </summary>
    public async Task PauseAsync(CancellationToken cancellation)
    {
        var drained = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _drained = drained;
        Signal();
        await drained.Task.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Takes commands again, where this member leads.</summary>
    public void Resume() => _drained = null;

    /// <summary>Refuses new commands and completes what was taken.</summary>
    public async Task StopAsync()
    {
        _stopping = true;
        Signal();
        await _loop.ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

        // Nothing here belongs to whoever started the node.
        Activity.Current = null;
        Func<int> countFiles = CountFiles;
        while (true)
        {
            await _signal.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            Volatile.Write(ref _signalled, 0);
            while (_batcher.QueuedCommands > 0)
            {
                var held = Takes ? _bulkPause.For - _time.GetElapsedTime(_bulkPause.From) : TimeSpan.Zero;
                if (held > TimeSpan.Zero && _batcher.HasOnlyBulk)
                {
                    await _signal.WaitAsync((int)Math.Ceiling(held.TotalMilliseconds), CancellationToken.None).ConfigureAwait(false);
                    Volatile.Write(ref _signalled, 0);
                }
                else if (await CatchUpAsync().ConfigureAwait(false)
                    && _batcher.MakeEntry(_store.Progress, _clock.Now, holdsBulk: held > TimeSpan.Zero) is { } proposal)
                {
                    var began = _time.GetTimestamp();
                    await ProposeAsync(proposal).ConfigureAwait(false);
                    var pause = _batcher.PauseAfter(proposal, _time.GetElapsedTime(began), _clock.Now, countFiles);
                    _bulkPause = pause > TimeSpan.Zero ? (_time.GetTimestamp(), pause) : _bulkPause;
                }
            }

            _drained?.TrySetResult();
            if (_stopping)
            {
                _batcher.Close();
                return;
            }
        }
    }

    private int CountFiles()
    {
        using var view = _store.AcquireView();
        return view.Database.Backlog.Files;
    }

    /// <summary>
    /// An entry names the revision at which it was made, and no member can apply it whose change log begins later. So a new leader that was slow to apply
    /// does that first. False where it cannot, or does not lead: no entry may be made now, and what was queued is refused.
    /// </summary>
    private async ValueTask<bool> CatchUpAsync()
    {
        try
        {
            // First, because it can take seconds, in which the term may end.
            if (_log.Leadership is { IsLeader: true } leading && leading.Term != _caughtUp)
            {
                await BeforeLeading().ConfigureAwait(false);
            }

            if (_log.Leadership is { IsLeader: true, Term: var term } && (term == _caughtUp || await _log.ReadBarrierAsync(_stop.Token).ConfigureAwait(false)))
            {
                _caughtUp = term;
                return true;
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The log has failed, or this stops.
        }

        _batcher.RefuseQueued();
        return false;
    }

    private async Task ProposeAsync(Proposal proposal)
    {
        using var traced = Traces.Source.HasListeners()
            ? Traces.Guard(() => Traces.StartShared(Traces.Raft, ActivityKind.Internal, proposal.Submissions.Select(submission => submission.Span)))
            : default;
        var span = traced.Span;
        proposal.Span = span?.SetTag(Traces.BytesTag, proposal.Entry.Length);
        ProposeResult result;
        try
        {
            result = await _log.ProposeAsync(proposal.Entry, _stop.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whatever the log says here, the entry may be on a disk: never a failure, always unknown.
            LogProposalFailed(proposal.Id.Number, e);
            result = ProposeResult.Unknown;
        }

        span?.SetTag(Traces.OutcomeTag, result.ToString());
        if (_batcher.OnResult(proposal.Id, result))
        {
            _ = ExpireAsync(proposal.Id, _stop.Token);
        }
    }

    /// <summary>Gives the next leader time to commit the entry after all, then says that its fate is unknown.</summary>
    private async Task ExpireAsync(ProposalId id, CancellationToken stop)
    {
        await Task.Delay(_options.UnknownGrace, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _batcher.OnExpired(id);
    }

    private void Signal()
    {
        if (Interlocked.Exchange(ref _signalled, 1) == 0)
        {
            _signal.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        // Order matters: the loop ends first, so that nothing is proposed or taken after everybody was answered.
        _stopping = true;
        await _stop.CancelAsync().ConfigureAwait(false);
        _batcher.Close();
        Signal();
        await _loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _batcher.ExpireAll();
        _stop.Dispose();
    }

    [LoggerMessage(1, LogLevel.Warning, "Outcome of proposal {Number} is unknown: the Raft log failed while it was in flight. Read the errors around this line")]
    private partial void LogProposalFailed(ulong number, Exception e);
}
