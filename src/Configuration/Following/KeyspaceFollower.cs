using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>
/// Loads the selected keys and follows their changes at whichever node answers, and at a <see cref="SecondStream"/>. It hands whole revisions
/// to its consumer, one call at a time. No failure ends it, and none takes a state away from the consumer.
/// </summary>
internal sealed class KeyspaceFollower(SourcePlan plan, Func<KeyspaceState, Applied> consumer) : IFollowedState, IDisposable
{
    /// <summary>A node sends an empty line every 15 s; two are missed.</summary>
    internal static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(35);

    /// <summary>A watch is replaced before its token of 15 minutes expires. That is also the time to return to the first endpoint.</summary>
    internal static readonly TimeSpan StreamLife = TimeSpan.FromMinutes(12);

    private static readonly TimeSpan s_stopLimit = TimeSpan.FromSeconds(5);

    /// <summary>After the second stream has been ahead for this long, the first one moves to its endpoint, and the reports follow.</summary>
    internal static readonly TimeSpan LagLimit = TimeSpan.FromSeconds(1);

    /// <summary>Revisions that have already arrived are applied together, up to this number.</summary>
    internal const int MaxBatchedRevisions = 1_000;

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

    // Under _handing. Invariant: _rows are exactly those at _cursor, also if the consumer rejected them.
    private RowSet _rows = new();
    private string? _cursor;
    private long _revision;
    private int _unpublished;

    // Of the loop.
    private bool _needsLoad = true;
    private bool _isForeign;
    private int _failures;

    // The last revision of the first stream, and the endpoint that was ahead of it, or -1.
    private long _firstRevision;
    private int _betterEndpoint = -1;
    private int _isTimingLag;

    // Written by the loop, read by others.
    private volatile string? _outage = "No node has answered yet.";
    private volatile string? _problem;
    private volatile string? _staleness;
    private volatile bool _isRejected;
    private long _served = -1;
    private long _contact = -1;
    private int _consumerThread;

    public StateReporter Reporter => Reports.Reporter;

    private FollowerReports Reports => field ?? Interlocked.CompareExchange(ref field, new(plan, _catchUps.Reload), null) ?? field;

    /// <summary>True while a second node can deliver changes.</summary>
    internal bool HasSecondNode => Second.IsCurrent;

    private SecondStream Second => field ?? Interlocked.CompareExchange(ref field, new(plan, this), null) ?? field;

    (string Cursor, long Revision) IFollowedState.Position => Position;

    private (string Cursor, long Revision) Position
    {
        get
        {
            lock (_handing)
            {
                return (_cursor!, _revision);
            }
        }
    }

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
        var outage = _outage ?? (HasSecondNode ? null : _staleness);
        var (served, contact, cause) = (Volatile.Read(ref _served), Volatile.Read(ref _contact), $"{outage} {_problem}".Trim());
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
            var cause = await AttemptAsync(node, end.Token).ConfigureAwait(false);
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

            node = Interlocked.Exchange(ref _betterEndpoint, -1) is >= 0 and var better ? better : node;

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
    private async Task<string?> AttemptAsync(int offset, CancellationToken interrupt)
    {
        // With several nodes, a silent one must leave the next one time within the start. A slow one gets more in each round.
        var patience = TimeSpan.FromSeconds(_causes.Length == 1 ? 10 : 2 << Math.Min(_failures / _causes.Length, 3));
        using var silence = new CancellationTokenSource(patience, plan.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, interrupt);
        var (isResuming, isFollowing, isFetching, begun) = (!_needsLoad, false, false, plan.Time.GetTimestamp());
        if (!isResuming)
        {
            Second.Close();
        }

        var (endpoint, from) = (plan.Connection.Endpoints[offset], Position);
        Volatile.Write(ref _firstRevision, from.Revision);
        try
        {
            using var node = _access.Open(endpoint);
            using var response = await node.WatchAsync(isResuming ? from.Cursor : null, isSecond: false, stop.Token).ConfigureAwait(false);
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
                    var published = PublishAll();
                    if (isFollowing)
                    {
                        _catchUps.Reached(published);
                    }
                }

                var text = await next.ConfigureAwait(false) ?? throw new IOException("The node ended the stream.");
                Volatile.Write(ref _contact, plan.Time.GetTimestamp());
                using var json = JsonDocument.Parse(text.Length == 0 ? "{}" : text);
                var told = json.RootElement;
                _staleness = WatchLine.StalenessOf(told) is { } why ? $"{endpoint} may lack changes: {why.TrimEnd('.')}." : null;

                // A node that cannot get a value keeps the stream alive without loading more. Another node may have the value.
                var isPulse = text.Length == 0 || _staleness is not null;
                isStalled = isPulse && loading is not null;
                if (isPulse)
                {
                    continue;
                }

                if (told.TryGetProperty("end", out _))
                {
                    // Also after KeyspaceDeleted: it may have been a ring, and the load tells whether the name still exists.
                    _needsLoad = true;
                    return null;
                }

                var isMove = false;
                if (loading is null)
                {
                    var line = new WatchLine(told);
                    (isMove, isFetching) = (line.IsMove, true);
                    if (isMove || line.Revision > Position.Revision)
                    {
                        await line.FetchLargeValuesAsync(node, silence, stop.Token).ConfigureAwait(false);
                    }

                    isFetching = false;
                    if (!ApplyFromFirst(line))
                    {
                        return null;
                    }
                }
                else if (!await LoadAsync(told, loading, node, silence, stop.Token).ConfigureAwait(false))
                {
                    return null;
                }

                if (!_needsLoad && (!isFollowing || isMove))
                {
                    (loading, isFollowing) = (null, true);
                    OnFollowing();
                    Reports.OnFollowing(endpoint);
                    Second.Open(offset, NodeClient.NodeOf(response), _stop.Token);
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
            isFetching = false;
            return null;
        }
        catch (Exception) when (silence.IsCancellationRequested)
        {
            return $"No answer for {patience.TotalSeconds} s.";
        }
        catch (IOException) when (isFollowing && !isFetching)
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
            // No node may have that version of a large value any more.
            _needsLoad |= isFetching;
            Publish();
        }
    }

    /// <summary>Applies one line of a load. False if the loaded state is older than the one here, and the stream is of no use.</summary>
    private async ValueTask<bool> LoadAsync(JsonElement told, RowSet rows, NodeClient node, CancellationTokenSource silence, CancellationToken stop)
    {
        if (told.TryGetProperty("changes", out var changes))
        {
            rows.Apply(changes);
        }

        if (!told.TryGetProperty("loaded", out _))
        {
            return true;
        }

        var (revision, cursor) = (told.GetProperty("revision").GetInt64(), told.GetProperty("cursor").GetString());
        if (revision < Position.Revision && !_isForeign)
        {
            // Invariant: never go back within one history. This node lags, or has another history: its answer to the cursor tells which.
            (_needsLoad, _outage) = (false, $"The node that answers is at revision {revision}, behind the one in use.");
            return false;
        }

        (await node.FetchAsync(rows.LeftOut, revision, silence, stop).ConfigureAwait(false)).ForEach(rows.Put);
        lock (_handing)
        {
            (_rows, _cursor, _revision, _needsLoad, _isForeign) = (rows, cursor, revision, false, false);
            _unpublished++;
        }

        Volatile.Write(ref _firstRevision, revision);
        return true;
    }

    /// <summary>False if the stream must start again from the current cursor.</summary>
    private bool ApplyFromFirst(WatchLine line)
    {
        if (line.IsMove)
        {
            Second.Close();
        }

        lock (_handing)
        {
            // A move is the difference to the state that this stream has delivered.
            if (line.IsMove && _firstRevision < _revision)
            {
                return false;
            }

            Volatile.Write(ref _firstRevision, line.Revision);
            if (line.IsMove || line.Revision > _revision || (line.Revision == _revision && !line.HasChanges))
            {
                Apply(line);
            }
        }

        if (line.IsMove)
        {
            Reporter.Wake();
        }

        return true;
    }

    void IFollowedState.ApplyFromSecond(WatchLine line, int endpoint, CancellationToken closed)
    {
        lock (_handing)
        {
            if (closed.IsCancellationRequested || line.Revision <= _revision)
            {
                return;
            }

            Apply(line);
        }

        if (Interlocked.Exchange(ref _isTimingLag, 1) == 0)
        {
            _ = LeaveLaggingNodeAsync(line.Revision, endpoint, closed);
        }
    }

    private async Task LeaveLaggingNodeAsync(long revision, int endpoint, CancellationToken closed)
    {
        await Task.Delay(LagLimit, plan.Time, closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!closed.IsCancellationRequested && Volatile.Read(ref _firstRevision) < revision)
        {
            Volatile.Write(ref _betterEndpoint, endpoint);
            _catchUps.Interrupt();
        }

        Volatile.Write(ref _isTimingLag, 0);
    }

    /// <summary>Under <see cref="_handing"/>.</summary>
    private void Apply(WatchLine line)
    {
        line.ApplyTo(_rows);
        (_cursor, _revision) = (line.Cursor, line.Revision);
        _unpublished += line.HasChanges ? 1 : 0;
        if (_unpublished > 0)
        {
            return;
        }

        if (!_isRejected)
        {
            Volatile.Write(ref _served, _revision);
        }

        _handed = _handed is null ? null : _handed with { Cursor = _cursor, Revision = _revision };
        Reports.OnProgress(_cursor, _revision);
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

    /// <inheritdoc/>
    public void Publish() => PublishAll();

    /// <summary>Returns the revision that the consumer has been given.</summary>
    private long PublishAll()
    {
        lock (_handing)
        {
            if (_unpublished > 0 && !_stop.IsCancellationRequested)
            {
                _unpublished = 0;
                HandAndCache(new(_cursor!, _revision, _rows.ToArray()));
                if (_served >= 0 && _outage is null)
                {
                    _started.TrySetResult();
                }
            }

            return _revision;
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
