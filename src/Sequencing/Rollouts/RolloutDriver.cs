using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// While this member leads, steps a <see cref="RolloutStateMachine"/> for each staged keyspace. They run side by side, so that a long copy
/// delays no other keyspace. Owns one loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
/// <param name="random">Part of the operation ids.</param>
internal sealed partial class RolloutDriver(
    NodeStore store, ISequencer sequencer, ILogClock clock, Func<ulong> random, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LookPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(10);

    /// <summary>Work that has taken this long gives way to an order. Shorter work ends first, so that the order is not refused.</summary>
    private static readonly TimeSpan LongWork = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan RecentRestore = TimeSpan.FromMinutes(10);

    /// <summary>Steps that could not read their data, after which another member is to lead.</summary>
    private const int MaxUnreadable = 12;

    private readonly BackgroundLoop _loop = new(LoopKind.Rollouts, Period, time, logger);
    private readonly RolloutWriter _writer = new(sequencer, clock, random);
    private readonly Dictionary<string, Runner> _runners = [];
    private readonly ILogger _logger = logger;
    private volatile IReadOnlyList<RegionEvidence>? _evidence;
    private Task _looking = Task.CompletedTask;
    private int _unreadable;

    /// <param name="Term">In which the machine was made. A new leadership begins each bake again.</param>
    private sealed record Runner(Term Term, RolloutStateMachine Machine)
    {
        public Task Steps { get; set; } = Task.CompletedTask;

        /// <summary>Whether the last step has failed.</summary>
        public bool HasFailed { get; set; }

        /// <summary>When that was.</summary>
        public long FailedAt { get; set; }

        /// <summary>The revision of the order that waited at the last step, or 0.</summary>
        public long Order { get; set; }

        /// <summary>Why the retry of a step has failed too; null after a good step.</summary>
        public ExceptionDispatchInfo? RepeatedFailure { get; set; }
    }

    /// <summary>Asks for the reports of all regions. Without it, no ring advances by itself.</summary>
    public Func<CancellationToken, Task<IReadOnlyList<RegionEvidence>>>? Observe { get; set; }

    /// <summary>Called while a step cannot read its data: another member may be able to.</summary>
    public Action OnStuck { get; init; } = static () => { };

    public void Start()
    {
        _loop.OnStuck = e =>
        {
            // Another leader's commit would be rejected too, and the bakes of all keyspaces would begin again.
            if (e is not RolloutStalledException)
            {
                OnStuck();
            }
        };
        _loop.Start(store.Loops, TickAsync);
    }

    private Task TickAsync(CancellationToken stop)
    {
        var leadership = sequencer.Leadership;
        if (!leadership.IsLeader || store.Fence.IsReplaced)
        {
            return Task.CompletedTask;
        }

        using var view = store.AcquireView();
        var policy = store.Rollouts.Of(view);
        if (_looking.IsCompleted && Observe is { } observe)
        {
            var isNeeded = policy.Staged.Any(staged => staged.State.Ring > 0
                || (staged.State.Phase == RolloutPhase.Idle && SequenceOf(view, staged.Next) != staged.State.NextSequence));
            _evidence = isNeeded ? _evidence : null;
            _looking = isNeeded ? LookAsync(observe, stop) : _looking;
        }

        foreach (var name in policy.InUse)
        {
            if (_runners.GetValueOrDefault(name) is var runner && runner?.Steps.IsCompleted != false)
            {
                runner = _runners[name] = runner?.Term == leadership.Term ? runner : new(leadership.Term, new(name));
                var order = OrderOf(view, name);
                if (!runner.HasFailed || (order != 0 && order != runner.Order) || time.GetElapsedTime(runner.FailedAt) >= FailurePause)
                {
                    // A decision may compare whole keyspaces.
                    (runner.Order, runner.Steps) = (order, Task.Run(() => RunAsync(name, runner, stop), CancellationToken.None));
                }
            }
        }

        // Last, so that a keyspace that cannot go on shows in the status and delays no other.
        foreach (var name in policy.InUse)
        {
            _runners[name].RepeatedFailure?.Throw();
        }

        return Task.CompletedTask;
    }

    private async Task LookAsync(Func<CancellationToken, Task<IReadOnlyList<RegionEvidence>>> observe, CancellationToken stop)
    {
        try
        {
            _evidence = await observe(stop).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The last evidence grows too old, and the state then says what the rollout waits for.
        }

        await Task.Delay(LookPeriod, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync(string name, Runner runner, CancellationToken stop)
    {
        try
        {
            for (var hasWork = true; hasWork; stop.ThrowIfCancellationRequested())
            {
                hasWork = await StepAsync(name, runner.Machine, stop).ConfigureAwait(false);
                (runner.HasFailed, runner.RepeatedFailure) = (false, null);
            }
        }
        catch (Exception e) when (stop.IsCancellationRequested || e is RolloutStalledException { IsExpected: true })
        {
            // The next tick, or the next leader, repeats the step.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // No reason to stop a member: what it serves does not depend on it.
            (runner.HasFailed, runner.RepeatedFailure) = (true, runner.HasFailed ? ExceptionDispatchInfo.Capture(e) : null);
            LogStalled(name, e.Message);
            if (e is StorageException && Interlocked.Increment(ref _unreadable) % MaxUnreadable == 0)
            {
                OnStuck();
            }

            runner.FailedAt = time.GetTimestamp();
        }
    }

    /// <returns>False if there was nothing to do.</returns>
    private async Task<bool> StepAsync(string name, RolloutStateMachine machine, CancellationToken stop)
    {
        var (stateKey, orderKey) = (Key.From(name + RolloutNames.StateSuffix), Key.From(name + RolloutNames.OrderSuffix));
        KeyspaceId rows;
        Revision read;
        RolloutFacts facts;
        RolloutState? state;
        using (var view = store.AcquireView())
        {
            (rows, read, facts) = Read(view, name);
            state = machine.Decide(facts);
        }

        if (state is null)
        {
            return false;
        }

        List<Mutation> mutations = [Mutation.Put(stateKey, state.ToBytes())];
        mutations.AddRange(facts.OrderRevision != 0 && state.Order == facts.OrderRevision ? [Mutation.Delete(orderKey)] : []);
        Condition[] unchanged = [Condition.RevisionIs(stateKey, read), Condition.RevisionIs(orderKey, new(facts.OrderRevision))];
        var fence = Condition.RevisionIs(stateKey, await _writer.CommitAsync(rows, unchanged, mutations, stop).ConfigureAwait(false));
        if (state.IsSettled)
        {
            return true;
        }

        var (began, comparedAt) = (time.GetTimestamp(), (long?)null);
        bool IsInterrupted()
        {
            using var view = store.AcquireView();
            if (state.Push is null && ((time.GetElapsedTime(began) >= LongWork && OrderOf(view, name) != 0)
                || (state.IsGrowing && store.Disk.Room != DiskRoom.Enough)))
            {
                return true;
            }

            var isDue = comparedAt is not { } at || time.GetElapsedTime(at) >= LongWork;
            var isWithdrawn = isDue && machine.IsWithdrawn(Read(view, name).Facts with { State = state });
            comparedAt = isDue ? time.GetTimestamp() : comparedAt;
            return isWithdrawn;
        }

        var (worker, result) = (new RolloutWorker(store, _writer, fence, IsInterrupted, stop), WorkResult.Done);
        foreach (var work in RolloutPhases.WorkOf(name, state).TakeWhile(_ => result.Problem is null))
        {
            result = await worker.DoAsync(work).ConfigureAwait(false);
        }

        RolloutState after;
        using (var view = store.AcquireView())
        {
            after = RolloutPhases.After(Read(view, name).Facts with { State = state }, result);
        }

        await _writer.CommitAsync(rows, [fence], [Mutation.Put(stateKey, after.ToBytes())], stop).ConfigureAwait(false);
        if (state is { Phase: RolloutPhase.Aborting, Push: null, Reason: not null })
        {
            LogHeld(name);
        }

        return true;
    }

    /// <returns>The keyspace of the rows, the revision of the state, and the facts.</returns>
    private (KeyspaceId Rows, Revision State, RolloutFacts Facts) Read(View view, string name)
    {
        var rows = view.FindKeyspace(RolloutNames.Keyspace)?.Id ?? throw new RolloutStalledException("its rows are gone", isExpected: true);
        using var stateRow = view.Get(rows, Key.From(name + RolloutNames.StateSuffix).Span);
        using var orderRow = view.Get(rows, Key.From(name + RolloutNames.OrderSuffix).Span);
        var history = view.Position.History;

        var state = (stateRow.Found ? RolloutState.Read(stateRow.Row.Value) : null) ?? RolloutState.None;
        var copies = new StoredCopies(view, clock);
        var facts = new RolloutFacts(
            state, clock.Now.Value, history.ToString(), view.Position.Revision.Value, copies)
        {
            IsJustRestored = history.IsRestored && time.GetUtcNow() - history.RestoreTime < RecentRestore,
            FeatureLevel = view.Progress.FeatureLevel,
            SpareBytes = store.Disk.LastFreeBytes - store.Disk.MinFreeBytes,
            OrderRevision = orderRow.Found ? orderRow.Row.Revision.Value : 0,
            Order = orderRow.Found ? RolloutOrder.Read(orderRow.Row.Value) : null,
            NextSequence = SequenceOf(view, RolloutNames.Next(name)),
            Exists = keyspace => Find(view, keyspace) is not null,
            WrittenAt = key => copies.RevisionOf(RolloutNames.Next(name), key),
            Evidence = _evidence,
        };
        return (rows, stateRow.Found ? stateRow.Row.Revision : Revision.None, facts);
    }

    /// <summary>The revision of the order that waits, or 0.</summary>
    private static long OrderOf(View view, string name)
    {
        if (view.FindKeyspace(RolloutNames.Keyspace) is not { } rows)
        {
            return 0;
        }

        using var row = view.Get(rows.Id, Key.From(name + RolloutNames.OrderSuffix).Span);
        return row.Found ? row.Row.Revision.Value : 0;
    }

    private static long SequenceOf(View view, string name) =>
        Find(view, name) is { } keyspace ? view.FindKeyspace(keyspace.Id)!.Sequence.Value : 0;

    private static KeyspaceInfo? Find(View view, string name) =>
        KeyspaceName.TryParse(name, out var valid) ? view.FindKeyspace(valid) : null;

    public async Task StopAsync()
    {
        await _loop.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(_runners.Values.Select(runner => runner.Steps).Append(_looking)).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => new(StopAsync());

    [LoggerMessage(2, LogLevel.Warning, "The rollout of keyspace {Keyspace} cannot go on, retrying: {Why}. The rings stay as they are. If a row cannot be read, see docs/troubleshooting.md#quicksilvercorruption")]
    private partial void LogStalled(string keyspace, string why);

    [LoggerMessage(3, LogLevel.Warning, "The change of keyspace {Keyspace} was taken back, and the keyspace is held. See 'qs rollout status'")]
    private partial void LogHeld(string keyspace);
}
