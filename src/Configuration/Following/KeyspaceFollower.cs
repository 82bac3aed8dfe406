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
internal sealed class KeyspaceFollower : IDisposable
{
    /// <summary>A node sends an empty line every 15 s; two are missed.</summary>
    internal static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(35);

    /// <summary>A watch is replaced before its token of 15 minutes expires. That is also the time to return to the first endpoint.</summary>
    internal static readonly TimeSpan StreamLife = TimeSpan.FromMinutes(12);

    private static readonly TimeSpan s_stopLimit = TimeSpan.FromSeconds(5);

    private readonly SourcePlan _plan;
    private readonly NodeAccess _access;
    private readonly FollowerReports _reports;
    private readonly FollowedState _state;
    private readonly SecondStream _second;
    private readonly string?[] _causes;
    private readonly CancellationTokenSource _stop = new();
    private readonly CatchUpRequests _catchUps = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _loop = Task.CompletedTask;
    private int _isDisposed;

    // Of the loop.
    private bool _needsLoad = true;
    private bool _isForeign;
    private int _failures;

    // The endpoint at which the second stream is ahead, or -1.
    private int _betterEndpoint = -1;

    // Written by the loop, read by others.
    private volatile string? _outage = "No node has answered yet.";
    private volatile string? _staleness;
    private long _contact = -1;

    public KeyspaceFollower(SourcePlan plan, Func<KeyspaceState, Applied> consumer)
    {
        (_plan, _access, _causes) = (plan, new(plan), new string?[plan.Connection.Endpoints.Length]);
        _reports = new(plan, _catchUps.Reload);
        _state = new(plan, consumer, _reports, _stop.Token);
        _second = new(plan, _state, endpoint =>
        {
            Volatile.Write(ref _betterEndpoint, endpoint);
            _catchUps.Interrupt();
        });
    }

    public StateReporter Reporter => _reports.Reporter;

    /// <summary>True while a second node can deliver changes.</summary>
    internal bool HasSecondNode => _second.IsCurrent;

    /// <summary>Blocks until the consumer has a state. If it throws, the follower is disposed.</summary>
    public void Start()
    {
        if (_plan.Connection.IsNone)
        {
            _outage = null;
            _stop.Cancel();
            _plan.Logger.NotConnected(_plan.Keyspace);
            return;
        }

        _state.ReadCache();

        // The stream outlives the scopes and the trace of its caller.
        using (ExecutionContext.SuppressFlow())
        {
            _loop = Task.Run(RunAsync);
        }

        if (_plan.Reports)
        {
            Reporter.Start(isLoading: true);
        }

        _started.Task.Wait(_plan.StartTimeout);
        var (served, outage) = (_state.Served, _outage);
        var cause = outage is null ? _state.Problem : Volatile.Read(ref _failures) == 0 ? $"{string.Join<Uri>(", ", _plan.Connection.Endpoints)}: no complete answer yet." : outage;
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
        var outage = _outage ?? (HasSecondNode ? null : _staleness);
        var (served, contact, cause) = (_state.Served, Volatile.Read(ref _contact), $"{outage} {_state.Problem}".Trim());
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
            else if (!_needsLoad && _outage is null && !_second.IsLost)
            {
                // Without a second stream, an attempt at a node that is still in trouble would delay changes.
                node = 0;
            }

            node = Interlocked.Exchange(ref _betterEndpoint, -1) is >= 0 and var better ? better : node;

            // 50 ms to 5 s, spread so that the applications of a restarted node do not return at once.
            var pause = _failures % count != 0 ? 0 : Math.Min(100 << Math.Min(_failures / count, 6), 5_000);
            await Task.Delay(TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32(pause / 2, pause + 1)), _plan.Time, end.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Fail(int node, string cause)
    {
        var text = $"{_plan.Connection.Endpoints[node]}: {cause.TrimEnd('.')}.";
        if (_causes[node] != text)
        {
            _causes[node] = text;
            _plan.Logger.CannotFollow(_plan.Keyspace, text);
        }

        _outage = string.Join(' ', _causes.OfType<string>());
        if (Interlocked.Increment(ref _failures) >= _causes.Length && _state.Served >= 0)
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
        using var silence = new CancellationTokenSource(patience, _plan.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, interrupt);
        var (isResuming, isFollowing, isFetching, begun) = (!_needsLoad, false, false, _plan.Time.GetTimestamp());
        if (!isResuming)
        {
            _second.Close();
        }

        var (endpoint, from) = (_plan.Connection.Endpoints[offset], _state.BeginFirst(isLoad: !isResuming));
        try
        {
            using var node = _access.Open(endpoint);
            using var response = await (isResuming ? node.WatchAsync(from.Cursor, isSecond: false, stop.Token) : node.LoadAsync(stop.Token))
                .ConfigureAwait(false);
            using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(stop.Token).ConfigureAwait(false), bufferSize: 16 * 1024);
            var loading = isResuming ? null : new RowSet();
            patience = SilenceLimit;

            // An outside token is renewed before its end, so a later stream finds a new one.
            var life = node.TokenLife is { } left ? new(Math.Clamp(left.Ticks / 2, TimeSpan.TicksPerSecond, StreamLife.Ticks)) : StreamLife;
            for (var isStalled = false; !isFollowing || _plan.Time.GetElapsedTime(begun) < life;)
            {
                if (!isStalled)
                {
                    silence.CancelAfter(SilenceLimit);
                }

                var next = reader.ReadLineAsync(stop.Token);
                if (!next.IsCompleted || _state.IsBatchFull)
                {
                    var published = Publish();
                    if (isFollowing)
                    {
                        _catchUps.Reached(published);
                    }
                }

                var text = await next.ConfigureAwait(false) ?? throw new IOException("The node ended the stream.");
                Volatile.Write(ref _contact, _plan.Time.GetTimestamp());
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
                    if (isMove || line.Revision > _state.Position.Revision)
                    {
                        await line.FetchLargeValuesAsync(node, silence, stop.Token).ConfigureAwait(false);
                    }

                    isFetching = false;
                    if (!_state.ApplyFromFirst(line))
                    {
                        return null;
                    }

                    if (isMove)
                    {
                        Reporter.Wake();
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
                    _reports.OnFollowing(endpoint, NodeClient.NodeOf(response));
                    _second.Open(offset, response, _stop.Token);
                }
            }

            // The ring may exist again.
            _needsLoad |= _plan.Name.IsReplaced;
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

        var (revision, cursor) = (told.GetProperty("revision").GetInt64(), told.GetProperty("cursor").GetString()!);
        if (revision < _state.Position.Revision && !_isForeign)
        {
            // Invariant: never go back within one history. This node lags, or has another history: its answer to the cursor tells which.
            (_needsLoad, _outage) = (false, $"The node that answers is at revision {revision}, behind the one in use.");
            return false;
        }

        (await node.FetchAsync(rows.LeftOut, revision, silence, stop).ConfigureAwait(false)).ForEach(rows.Put);
        _state.Load(rows, cursor, revision);
        (_needsLoad, _isForeign) = (false, false);
        return true;
    }

    private void OnFollowing()
    {
        Publish();
        if (_failures > 0)
        {
            _plan.Logger.Following(_plan.Keyspace, _state.Position.Revision);
        }

        Array.Clear(_causes);
        _outage = null;
        Volatile.Write(ref _failures, 0);
        Publish();
    }

    /// <summary>Returns the revision that the consumer has been given.</summary>
    private long Publish()
    {
        var revision = _state.Publish();
        if (_state.Served >= 0 && _outage is null)
        {
            _started.TrySetResult();
        }

        return revision;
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
