using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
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
        if (!leadership.IsLeader || store.Progress.FeatureLevel < RolloutNames.FeatureLevel || store.Fence.IsReplaced)
        {
            return Task.CompletedTask;
        }

        using var view = store.AcquireView();
        var policy = store.Rollouts.Of(view);
        if (_looking.IsCompleted && Observe is { } observe && policy.Staged.Any(staged => staged.State.Ring > 0))
        {
            _looking = LookAsync(observe, stop);
        }

        foreach (var name in policy.InUse)
        {
            if (_runners.GetValueOrDefault(name) is var runner && runner?.Steps.IsCompleted != false)
            {
                runner = _runners[name] = runner?.Term == leadership.Term ? runner : new(leadership.Term, new(name));
                runner.Steps = RunAsync(name, runner, stop);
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

            await Task.Delay(FailurePause, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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

        if (facts.Order?.Kind == OrderKind.Set && state.Order == facts.OrderRevision && state.Refusal is null)
        {
            state = state with { CopiesInherit = store.Progress.FeatureLevel >= RolloutNames.CopiesFeatureLevel };
        }

        List<Mutation> mutations = [Mutation.Put(stateKey, state.ToBytes())];
        mutations.AddRange(facts.OrderRevision != 0 && state.Order == facts.OrderRevision ? [Mutation.Delete(orderKey)] : []);
        Condition[] unchanged = [Condition.RevisionIs(stateKey, read), Condition.RevisionIs(orderKey, new(facts.OrderRevision))];
        var fence = Condition.RevisionIs(stateKey, await _writer.CommitAsync(rows, unchanged, mutations, stop).ConfigureAwait(false));
        if (state.IsSettled)
        {
            return true;
        }

        var (worker, result) = (new RolloutWorker(store, _writer, fence, stop), WorkResult.Done);
        foreach (var work in machine.WorkOf(state).TakeWhile(_ => result.Problem is null))
        {
            result = await worker.DoAsync(work).ConfigureAwait(false);
        }

        RolloutState after;
        using (var view = store.AcquireView())
        {
            after = RolloutStateMachine.After(Read(view, name).Facts with { State = state }, result);
        }

        await _writer.CommitAsync(rows, [fence], [Mutation.Put(stateKey, after.ToBytes())], stop).ConfigureAwait(false);
        if (state is { Phase: RolloutPhase.Aborting, Push: null })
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
        KeyspaceInfo? Find(string keyspace) => KeyspaceName.TryParse(keyspace, out var valid) ? view.FindKeyspace(valid) : null;

        var state = (stateRow.Found ? RolloutState.Read(stateRow.Row.Value) : null) ?? RolloutState.None;
        var facts = new RolloutFacts(state, clock.Now.Value, view.Position.History.ToString(), view.Position.Revision.Value)
        {
            OrderRevision = orderRow.Found ? orderRow.Row.Revision.Value : 0,
            Order = orderRow.Found ? RolloutOrder.Read(orderRow.Row.Value) : null,
            NextSequence = Find(RolloutNames.Next(name)) is { } next ? view.FindKeyspace(next.Id)!.Sequence.Value : 0,
            Exists = keyspace => Find(keyspace) is not null,
            Evidence = _evidence,
        };
        return (rows, stateRow.Found ? stateRow.Row.Revision : Revision.None, facts);
    }

    public async Task StopAsync()
    {
        await _loop.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(_runners.Values.Select(runner => runner.Steps).Append(_looking)).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => new(StopAsync());

    [LoggerMessage(2, LogLevel.Warning, "The rollout of keyspace {Keyspace} cannot go on, retrying: {Why}")]
    private partial void LogStalled(string keyspace, string why);

    [LoggerMessage(3, LogLevel.Warning, "The change of keyspace {Keyspace} was taken back, and the keyspace is held. See 'qs rollout status'")]
    private partial void LogHeld(string keyspace);
}
