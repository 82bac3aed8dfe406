using System.Text;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>
/// Settings or flags as the reader of a <see cref="Follower"/>. It starts and stops that, hands its states to a consumer, and says how
/// healthy they are.
/// </summary>
internal sealed class KeyspaceSource(SourcePlan plan, Func<KeyspaceState, Applied> consumer) : IReader, IDisposable
{
    private static readonly TimeSpan s_stopLimit = TimeSpan.FromSeconds(5);

    private readonly FollowerReports _reports = new(plan);
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Null before the start, and without a cluster.
    private volatile Running? _running;
    private Task _loop = Task.CompletedTask;
    private long _contact = -1;
    private bool _hasFailed;
    private string? _followed;
    private int _isDisposed;

    public StateReporter Reporter => _reports.Reporter;

    /// <inheritdoc cref="ReaderConnection.HasSecondNode"/>
    internal bool HasSecondNode => _running?.Follower.Connection.HasSecondNode == true;

    /// <summary>The problem of the follower, with the address that it concerns; null for none.</summary>
    private string? Trouble => _running?.Follower is { Problem: { } problem } follower ? follower.Outage ?? WithAddress(problem) : null;

    private string WithAddress(string problem) =>
        _running!.Follower.Connection.Link.Current is { } node ? $"{node.Gateway}: {problem}" : problem;

    /// <summary>Blocks until the consumer has a state. If it throws, the source is disposed.</summary>
    public void Start()
    {
        if (plan.Connection.IsNone)
        {
            _stop.Cancel();
            plan.Logger.NotConnected(plan.Keyspace);
            return;
        }

        var (_, follower, state) = _running = Connect();
        if (state.ReadCache() is { } cached)
        {
            follower.StartAt(cached, rows: null);
        }

        _loop = Detached.Run(() => follower.RunAsync(_stop.Token));
        if (plan.Reports)
        {
            Reporter.Start(isLoading: true);
        }

        Task.WaitAny(state.Served >= 0 ? [_started.Task, follower.Failed] : [_started.Task], plan.StartTimeout);
        var (isAnswered, served) = (_started.Task.IsCompleted || follower.Published != default, state.Served);
        var cause = isAnswered ? state.Problem : Trouble;
        if (plan.Reports && isAnswered)
        {
            // The node must know of this start before the application can crash on a value.
            Reporter.FirstReport.Wait(StateReporter.WaitLimit);
        }

        if (served >= 0 && !isAnswered)
        {
            plan.Logger.StartedFromCache(plan.Keyspace, served, cause);
        }
        else if (served < 0 && plan.Optional)
        {
            plan.Logger.StartedEmpty(plan.Keyspace, cause);
        }
        else if (served < 0)
        {
            Reporter.Stop("The application cannot start.");
            Dispose();
            throw new InvalidOperationException(isAnswered && cause is not null
                ? $"Cannot load keyspace '{plan.Keyspace}', because the application rejects it. {cause} Correct that key."
                : $"Cannot load keyspace '{plan.Keyspace}' from Quicksilver within {plan.StartTimeout.TotalSeconds} s (StartTimeout). {cause} "
                    + $"To start without it, set CacheFile or Optional; in a test, set the connection string to {ConnectionSettings.None}.");
        }

        Reporter.OnLoaded();
    }

    private Running Connect()
    {
        var connection = SourceConnection.Open(plan);
        var prefixes = WatchPrefixes.Of([.. plan.Prefixes.Select(prefix => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(prefix))]);

        // An instance that reads a ring by its name, such as routes.ring1, reads routes while that ring does not exist.
        var follower = new Follower(connection, plan.Keyspace, prefixes, this)
        {
            Substitute = RolloutNames.AsRing(plan.Keyspace)?.Staged, SeeksHolder = true,
        };
        var cache = plan.CacheFile is { } file
            ? new CacheFile(file, CacheFile.SelectionOf(plan.Keyspace, plan.Prefixes), connection.Addresses, plan.Time, plan.Logger)
            : null;
        _reports.Follower = follower;
        return new(connection, follower, new(consumer, _reports, cache));
    }

    /// <summary>Never unhealthy: an outage of the store must not make all applications unready.</summary>
    public HealthCheckResult Health()
    {
        var (served, contact) = (_running?.State.Served ?? -1, Volatile.Read(ref _contact));
        var cause = $"{Trouble} {_running?.State.Problem}".Trim();
        var data = new Dictionary<string, object>();
        var text = $"Keyspace '{plan.Keyspace}' {(served < 0 ? "is not loaded" : $"is at revision {served}")}";
        if (served >= 0)
        {
            data["revision"] = served;
        }

        if (contact != -1)
        {
            var seconds = Math.Round(plan.Time.GetElapsedTime(contact).TotalSeconds);
            data["secondsSinceContact"] = seconds;
            text += $"; last contact {seconds} s ago";
        }

        return new(cause.Length == 0 ? HealthStatus.Healthy : HealthStatus.Degraded, $"{text}. {cause}".TrimEnd(), data: data);
    }

    /// <summary>Waits until the consumer has been given, or has rejected, what the node has now. Returns at once if this is disposed.</summary>
    /// <param name="revision">The state must also be at least this new.</param>
    public Task CatchUpAsync(long revision, TimeSpan timeout, CancellationToken cancellation) => _running is { } running
        ? new CatchUp(running.Follower, $"Keyspace '{plan.Keyspace}'").WaitAsync(revision, timeout, cancellation)
        : Task.CompletedTask;

    /// <summary>Changes the consumer between two states, and then hands it the newest one again.</summary>
    public void ApplyAgain(Action change)
    {
        if (_running is not { } running)
        {
            change();
            return;
        }

        running.State.ApplyAgainIf(() =>
        {
            change();
            return true;
        });
    }

    /// <inheritdoc cref="FollowedState.ApplyAgainIf"/>
    public void ApplyAgainIf(Func<bool> isWanted) => _running?.State.ApplyAgainIf(() => !_stop.IsCancellationRequested && isWanted());

    IFollowedRows IReader.NewRows(WatchCursor head) => new TextRows(_running!.State);

    void IReader.OnPublished()
    {
        var name = _running!.Follower.Keyspace.Name.Value;
        if (name != plan.Keyspace && name != _followed)
        {
            plan.Logger.RingIsGone(plan.Keyspace, name);
        }

        _followed = name;
        _reports.OnPublished();
        if (_running.State.Served >= 0)
        {
            _started.TrySetResult();
        }
    }

    void IReader.OnAnswered(in AnswerContext context)
    {
        Volatile.Write(ref _contact, plan.Time.GetTimestamp());
        _reports.OnAnswered(context);
    }

    void IReader.OnProblem(string? problem)
    {
        if (problem is not null)
        {
            plan.Logger.CannotFollow(plan.Keyspace, WithAddress(problem));
        }
        else if (_hasFailed)
        {
            plan.Logger.Following(plan.Keyspace, _running!.Follower.Published.Position.Revision.Value);
        }

        _hasFailed = problem is not null;
    }

    /// <summary>The message of an exception of the application can quote a value.</summary>
    string? IReader.OnFailed(Exception error) =>
        error is QuicksilverException or MalformedDataException ? null : $"Applying its keys threw {error.GetType().Name}.";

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
        if (_running is var (connection, _, state))
        {
            var closed = Detached.Run(() => connection.DisposeAsync().AsTask());
            if (!state.IsCalledByConsumer)
            {
                Task.WaitAny([Task.WhenAll(_loop, closed)], s_stopLimit);
            }

            state.Dispose();
        }
    }

    private sealed record Running(ReaderConnection Connection, Follower Follower, FollowedState State);
}
