using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>
/// Loads the selected keys and follows their changes over one HTTP stream, at whichever node answers. It hands whole revisions to its consumer, one call
/// at a time. No failure ends it, and none takes a state away from the consumer.
/// </summary>
internal sealed class KeyspaceFollower(SourcePlan plan, Func<KeyspaceState, Applied> consumer) : IDisposable
{
    /// <summary>A node sends an empty line every 15 s; two are missed.</summary>
    internal static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(35);

    /// <summary>A watch is replaced before its token of 15 minutes expires. That is also the time to return to the first endpoint.</summary>
    internal static readonly TimeSpan StreamLife = TimeSpan.FromMinutes(12);

    private static readonly TimeSpan s_stopLimit = TimeSpan.FromSeconds(5);

    /// <summary>Revisions that have already arrived are applied together, up to this number.</summary>
    private const int MaxBatchedRevisions = 1_000;

    private readonly NodeAccess _access = new(plan);
    private readonly StateCache? _cache = plan.CacheFile is null ? null : new(plan);
    private readonly CancellationTokenSource _stop = new();
    private readonly CatchUpRequests _catchUps = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string?[] _causes = new string?[plan.Connection.Endpoints.Length];
    private readonly object _handing = new();
    private KeyspaceState? _handed;
    private Task _loop = Task.CompletedTask;
    private int _isDisposed;

    // Of the loop. Invariant: unless _needsLoad, _rows are exactly those at _cursor, also if the consumer rejected them.
    private RowSet _rows = new();
    private string? _cursor;
    private long _revision;
    private bool _needsLoad = true;
    private bool _isIncomplete;
    private bool _isForeign;
    private int _unpublished;
    private int _failures;

    // Written by the loop, read by others.
    private volatile string? _outage = "No node has answered yet.";
    private volatile string? _problem;
    private volatile bool _isRejected;
    private long _served = -1;
    private long _contact = -1;
    private int _consumerThread;

    public StateReporter Reporter => Reports.Reporter;

    private FollowerReports Reports => field ?? Interlocked.CompareExchange(ref field, new(plan, _catchUps.Reload), null) ?? field;

    /// <summary>Blocks until the consumer has a state. If it throws, the follower is disposed.</summary>
    public void Start()
    {
        if (plan.Connection.IsNone)
        {
            _outage = null;
            _stop.Cancel();
            plan.Logger.NotConnected(plan.Keyspace);
            return;
        }

        if (_cache?.Read() is { } cached)
        {
            // Nothing reads it yet. It is the last valid state if the first one from a node is rejected.
            Array.ForEach(cached.Rows, _rows.Put);
            (_cursor, _revision) = (cached.Cursor, cached.Revision);
            Hand(cached);
        }

        // The stream outlives the scopes and the trace of its caller.
        using (ExecutionContext.SuppressFlow())
        {
            _loop = Task.Run(RunAsync);
        }

        if (plan.Reports)
        {
            Reporter.Start(isLoading: true);
        }

        _started.Task.Wait(plan.StartTimeout);
        var (served, outage) = (Volatile.Read(ref _served), _outage);
        var cause = outage is null ? _problem : Volatile.Read(ref _failures) == 0 ? $"{string.Join<Uri>(", ", plan.Connection.Endpoints)}: no complete answer yet." : outage;
        if (plan.Reports && outage is null)
        {
            // The node must know of this start before the application can crash on a value.
            Reporter.FirstReport.Wait(StateReporter.WaitLimit);
        }

        if (served >= 0 && outage is not null)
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
            throw new InvalidOperationException(
                $"Cannot load keyspace '{plan.Keyspace}' from Quicksilver within {plan.StartTimeout.TotalSeconds} s (StartTimeout). {cause} "
                + $"To start without it, set CacheFile or Optional; in a test, set the connection string to {ConnectionSettings.None}.");
        }

        Reporter.OnLoaded();
    }

    /// <summary>Never unhealthy: an outage of the store must not make all applications unready.</summary>
    public HealthCheckResult Health()
    {
        var (served, contact, cause) = (Volatile.Read(ref _served), Volatile.Read(ref _contact), $"{_outage} {_problem}".Trim());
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
                await _catchUps.WaitAsync(revision, timeout, plan.Time, cancellation).ConfigureAwait(false);
            }
        }
        catch (TimeoutException)
        {
            var goal = revision > 0 ? $"revision {revision}" : "its node";
            throw new TimeoutException(
                $"The application has not caught up with {goal} within {timeout.TotalSeconds} s. {Health().Description}");
        }
    }

    private async Task RunAsync()
    {
        var count = _causes.Length;
        for (var node = 0; !_stop.IsCancellationRequested;)
        {
            _needsLoad |= _catchUps.StartStream(out var interrupt);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(interrupt, _stop.Token);
            var cause = await AttemptAsync(plan.Connection.Endpoints[node], end.Token).ConfigureAwait(false);
            if (_stop.IsCancellationRequested)
            {
                return;
            }

            if (cause is not null)
            {
                Fail(node, cause);
                (node, _isForeign) = ((node + 1) % count, false);
            }
            else if (!_needsLoad && _outage is null)
            {
                node = 0;
            }

            // 50 ms to 5 s, spread so that the applications of a restarted node do not return at once.
            var pause = _failures % count != 0 ? 0 : Math.Min(100 << Math.Min(_failures / count, 6), 5_000);
            await Task.Delay(TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32(pause / 2, pause + 1)), plan.Time, end.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Fail(int node, string cause)
    {
        var text = $"{plan.Connection.Endpoints[node]}: {cause.TrimEnd('.')}.";
        if (_causes[node] != text)
        {
            _causes[node] = text;
            plan.Logger.CannotFollow(plan.Keyspace, text);
        }

        _outage = string.Join(' ', _causes.OfType<string>());
        if (Interlocked.Increment(ref _failures) >= _causes.Length && _served >= 0)
        {
            // Every node has failed, and there is a cache.
            _started.TrySetResult();
        }
    }

    /// <summary>One stream. Returns the cause of its failure, or null if the next one should simply follow.</summary>
    private async Task<string?> AttemptAsync(Uri endpoint, CancellationToken interrupt)
    {
        // With several nodes, a silent one must leave the next one time within the start. A slow one gets more in each round.
        var patience = TimeSpan.FromSeconds(_causes.Length == 1 ? 10 : 2 << Math.Min(_failures / _causes.Length, 3));
        using var silence = new CancellationTokenSource(patience, plan.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, interrupt);
        var (isResuming, isFollowing, begun) = (!_needsLoad, false, plan.Time.GetTimestamp());
        try
        {
            using var node = _access.Open(endpoint);
            using var response = await node.WatchAsync(isResuming ? _cursor : null, stop.Token).ConfigureAwait(false);
            using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(stop.Token).ConfigureAwait(false), bufferSize: 16 * 1024);
            var loading = isResuming ? null : new RowSet();
            patience = SilenceLimit;

            // An outside token is renewed before its end, so a later stream finds a new one.
            var life = node.TokenLife is { } left ? new(Math.Clamp(left.Ticks / 2, TimeSpan.TicksPerSecond, StreamLife.Ticks)) : StreamLife;
            for (var isStalled = false; !isFollowing || plan.Time.GetElapsedTime(begun) < life;)
            {
                if (!isStalled)
                {
                    silence.CancelAfter(SilenceLimit);
                }

                var next = reader.ReadLineAsync(stop.Token);
                if (!next.IsCompleted || _unpublished >= MaxBatchedRevisions)
                {
                    Publish();
                    if (isFollowing)
                    {
                        _catchUps.Reached(_revision);
                    }
                }

                var line = await next.ConfigureAwait(false) ?? throw new IOException("The node ended the stream.");
                Volatile.Write(ref _contact, plan.Time.GetTimestamp());

                // A node that cannot get a value keeps the stream alive without loading more. Another node may have the value.
                isStalled = line.Length == 0 && loading is not null;
                if (line.Length == 0)
                {
                    continue;
                }

                using var json = JsonDocument.Parse(line);
                var told = json.RootElement;
                if (told.TryGetProperty("end", out _))
                {
                    // Also after KeyspaceDeleted: it may have been a ring, and the load tells whether the name still exists.
                    _needsLoad = true;
                    return null;
                }

                if (isResuming && _isIncomplete)
                {
                    // Only asked whether the history is the same: these rows lack a large value, so they need a load from a node that has caught up.
                    return "The node lags behind the revision in use.";
                }

                if (!await ApplyAsync(told, loading, node, silence, stop.Token).ConfigureAwait(false))
                {
                    return null;
                }

                if (!_needsLoad && !isFollowing)
                {
                    (loading, isFollowing) = (null, true);
                    OnFollowing();
                    Reports.OnFollowing(endpoint);
                }
            }

            return null;
        }
        catch (RefusedException e)
        {
            // A cursor of another history, cluster or keyspace gets 400. After 403 and 404 the keyspace can be another one of the same name.
            _needsLoad |= e.Status is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden or HttpStatusCode.NotFound;
            _isForeign = isResuming && e.Status == HttpStatusCode.BadRequest;
            return _isForeign ? null : e.Message;
        }
        catch (Exception) when (interrupt.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception) when (silence.IsCancellationRequested)
        {
            return $"No answer for {patience.TotalSeconds} s.";
        }
        catch (IOException) when (isFollowing && !_isIncomplete)
        {
            // The next attempt gets the reason, if there is one.
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The message of a parser can quote a value.
            return e is JsonException or KeyNotFoundException ? "The answer is not a watch of Quicksilver." : e.GetBaseException().Message;
        }
        finally
        {
            _needsLoad |= _isIncomplete && (isResuming || isFollowing);
            Publish();
        }
    }

    /// <summary>Applies one line. False if the loaded state is older than the one here, and the stream is of no use.</summary>
    private async ValueTask<bool> ApplyAsync(JsonElement told, RowSet? loading, NodeClient node, CancellationTokenSource silence, CancellationToken stop)
    {
        var rows = loading ?? _rows;
        var hasChanges = told.TryGetProperty("changes", out var changes);
        if (hasChanges)
        {
            _isIncomplete |= loading is null;
            rows.Apply(changes);
        }

        if (loading is not null && !told.TryGetProperty("loaded", out _))
        {
            return true;
        }

        var revision = told.GetProperty("revision").GetInt64();
        if (loading is not null && revision < _revision && !_isForeign)
        {
            // Invariant: never go back within one history. This node lags, or has another history: its answer to the cursor tells which.
            (_needsLoad, _outage) = (false, $"The node that answers is at revision {revision}, behind the one in use.");
            return false;
        }

        foreach (var row in rows.LeftOut)
        {
            silence.CancelAfter(SilenceLimit);
            rows.Put(new(row.Key, TextFile.TextOf(await node.GetAsync(row.Key, revision, stop).ConfigureAwait(false)), row.Revision));
        }

        (_rows, _cursor, _revision) = (rows, told.GetProperty("cursor").GetString(), revision);
        (_needsLoad, _isIncomplete, _isForeign) = (false, false, false);
        _unpublished += hasChanges || loading is not null ? 1 : 0;
        if (_unpublished == 0 && !_isRejected)
        {
            Volatile.Write(ref _served, revision);
        }

        if (_unpublished == 0)
        {
            lock (_handing)
            {
                _handed = _handed is null ? null : _handed with { Cursor = _cursor!, Revision = revision };
                Reports.OnProgress(_cursor!, revision);
            }
        }

        if (told.TryGetProperty("moved", out _))
        {
            Reporter.Wake();
        }

        return true;
    }

    private void OnFollowing()
    {
        Publish();
        if (_failures > 0)
        {
            plan.Logger.Following(plan.Keyspace, _revision);
        }

        Array.Clear(_causes);
        _outage = null;
        Volatile.Write(ref _failures, 0);
        if (_served >= 0)
        {
            _started.TrySetResult();
        }
    }

    private void Publish()
    {
        if (_unpublished == 0 || _isIncomplete || _stop.IsCancellationRequested)
        {
            return;
        }

        _unpublished = 0;
        HandAndCache(new(_cursor!, _revision, _rows.ToArray()));
        if (_served >= 0 && _outage is null)
        {
            _started.TrySetResult();
        }
    }

    /// <summary>Changes the consumer between two states, and then hands it the newest one again. After <see cref="Start"/>.</summary>
    public void ApplyAgain(Action change)
    {
        lock (_handing)
        {
            change();
            if (_handed is { } state)
            {
                HandAndCache(state);
            }
        }
    }

    private void HandAndCache(KeyspaceState state)
    {
        lock (_handing)
        {
            if (Hand(state) is { InUse: { } inUse, IsCached: true })
            {
                _cache?.Offer(state with { Rows = inUse });
            }
        }
    }

    private Applied Hand(KeyspaceState state)
    {
        _handed = state;
        Reports.OnHanding(state);
        Volatile.Write(ref _consumerThread, Environment.CurrentManagedThreadId);
        try
        {
            var applied = consumer(state);
            (_problem, _isRejected) = (applied.Problem, applied.InUse is null);
            if (!_isRejected)
            {
                Volatile.Write(ref _served, state.Revision);
            }

            Reports.OnHanded(applied.Faults);
            return applied;
        }
        finally
        {
            Volatile.Write(ref _consumerThread, 0);
        }
    }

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
        if (Volatile.Read(ref _consumerThread) != Environment.CurrentManagedThreadId)
        {
            Task.WaitAny([_loop], s_stopLimit);
        }

        _cache?.Dispose();
    }
}
