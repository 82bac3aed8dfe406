using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>
/// Loads the selected keys and follows their changes at whichever node answers, and at a <see cref="SecondStream"/>. It hands whole revisions
/// to its consumer, one call at a time. No failure ends it, and none takes a state away from the consumer.
/// <see cref="FollowerStateMachine"/> decides, and <see cref="FirstStream"/> waits; this type starts and stops them.
/// </summary>
internal sealed class KeyspaceFollower : IDisposable
{
    /// <summary>A node sends an empty line every 15 s; two are missed.</summary>
    internal static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(35);

    /// <summary>A watch is replaced before its token of 15 minutes expires. That is also the time to return to the first endpoint.</summary>
    internal static readonly TimeSpan StreamLife = TimeSpan.FromMinutes(12);

    private static readonly TimeSpan s_stopLimit = TimeSpan.FromSeconds(5);

    private readonly SourcePlan _plan;
    private readonly FollowerReports _reports;
    private readonly FollowedState _state;
    private readonly FollowerStateMachine _machine;
    private readonly FirstStream _first;
    private readonly CancellationTokenSource _stop = new();
    private readonly CatchUpRequests _catchUps = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _loop = Task.CompletedTask;
    private int _isDisposed;

    public KeyspaceFollower(SourcePlan plan, Func<KeyspaceState, Applied> consumer)
    {
        _plan = plan;
        _reports = new(plan, _catchUps.Reload);
        _state = new(plan, consumer, _reports, _stop.Token);
        _machine = new(plan, _state, new Random(), () => _started.TrySetResult());
        _first = new(plan, _machine, _state, _reports, _catchUps);
    }

    public StateReporter Reporter => _reports.Reporter;

    /// <summary>True while a second node can deliver changes.</summary>
    internal bool HasSecondNode => _first.HasSecondNode;

    /// <summary>Blocks until the consumer has a state. If it throws, the follower is disposed.</summary>
    public void Start()
    {
        if (_plan.Connection.IsNone)
        {
            _stop.Cancel();
            _plan.Logger.NotConnected(_plan.Keyspace);
            return;
        }

        _state.ReadCache();

        // The stream outlives the scopes and the trace of its caller.
        using (ExecutionContext.SuppressFlow())
        {
            _loop = Task.Run(() => _first.RunAsync(_stop.Token));
        }

        if (_plan.Reports)
        {
            Reporter.Start(isLoading: true);
        }

        _started.Task.Wait(_plan.StartTimeout);
        var (served, outage) = (_state.Served, _machine.Outage);
        var trouble = _machine.HasFailures ? outage : $"{string.Join<Uri>(", ", _plan.Connection.Endpoints)}: no complete answer yet.";
        var cause = outage is null ? _state.Problem : trouble;
        if (_plan.Reports && outage is null)
        {
            // The node must know of this start before the application can crash on a value.
            Reporter.FirstReport.Wait(StateReporter.WaitLimit);
        }

        if (served >= 0 && outage is not null)
        {
            _plan.Logger.StartedFromCache(_plan.Keyspace, served, cause);
        }
        else if (served < 0 && _plan.Optional)
        {
            _plan.Logger.StartedEmpty(_plan.Keyspace, cause);
        }
        else if (served < 0)
        {
            Reporter.Stop("The application cannot start.");
            Dispose();
            throw new InvalidOperationException(outage is null && cause is not null
                ? $"Cannot load keyspace '{_plan.Keyspace}', because the application rejects it. {cause} Correct that key."
                : $"Cannot load keyspace '{_plan.Keyspace}' from Quicksilver within {_plan.StartTimeout.TotalSeconds} s (StartTimeout). {cause} "
                    + $"To start without it, set CacheFile or Optional; in a test, set the connection string to {ConnectionSettings.None}.");
        }

        Reporter.OnLoaded();
    }

    /// <summary>Never unhealthy: an outage of the store must not make all applications unready.</summary>
    public HealthCheckResult Health()
    {
        var outage = _machine.Outage ?? (HasSecondNode ? null : _machine.Staleness);
        var (served, contact, cause) = (_state.Served, _first.Contact, $"{outage} {_state.Problem}".Trim());
        var data = new Dictionary<string, object>();
        var text = $"Keyspace '{_plan.Keyspace}' {(served < 0 ? "is not loaded" : $"is at revision {served}")}";
        if (served >= 0)
        {
            data["revision"] = served;
        }

        if (contact != -1)
        {
            var seconds = Math.Round(_plan.Time.GetElapsedTime(contact).TotalSeconds);
            data["secondsSinceContact"] = seconds;
            text += $"; last contact {seconds} s ago";
        }

        return new(cause.Length == 0 ? HealthStatus.Healthy : HealthStatus.Degraded, $"{text}. {cause}".TrimEnd(), data: data);
    }

    /// <summary>
    /// Waits until the consumer has been given, or has rejected, what the node has now. Returns at once if this is disposed.
    /// </summary>
    /// <param name="revision">The state must also be at least this new.</param>
    public async Task CatchUpAsync(long revision, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            if (!_stop.IsCancellationRequested)
            {
                await _catchUps.WaitAsync(revision, timeout, _plan.Time, cancellation).ConfigureAwait(false);
            }
        }
        catch (TimeoutException)
        {
            var goal = revision > 0 ? $"revision {revision}" : "its node";
            throw new TimeoutException(
                $"The application has not caught up with {goal} within {timeout.TotalSeconds} s. {Health().Description}");
        }
    }

    /// <inheritdoc cref="FollowedState.ApplyAgain"/>
    public void ApplyAgain(Action change) => _state.ApplyAgain(change);

    /// <inheritdoc cref="FollowedState.ApplyAgainIf"/>
    public void ApplyAgainIf(Func<bool> isWanted) => _state.ApplyAgainIf(() => !_stop.IsCancellationRequested && isWanted());

    /// <summary>Stops, and writes the cache. May be called twice, and from a callback of a change.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1)
        {
            return;
        }

        // The source is not disposed: the loop can outlive the wait, if a callback of the application blocks.
        _stop.Cancel();
        Reporter.Stop();
        if (!_state.IsCalledByConsumer)
        {
            Task.WaitAny([_loop], s_stopLimit);
        }

        _state.Dispose();
    }
}
