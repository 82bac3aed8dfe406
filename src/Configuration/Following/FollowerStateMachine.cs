using System.Net;
using System.Text.Json;

namespace Quicksilver.Configuration;

/// <summary>
/// The decisions of a follower's first stream: where it connects, whether it loads or resumes, and what each line and each
/// error means. It is synchronous, and owns no clock or socket; <see cref="FirstStream"/> is its driver.
///
/// For each stream the driver calls <see cref="Begin"/>, <see cref="OnOpened"/>, and <see cref="OnLine"/> as long as the
/// stream <see cref="Continues"/>. <see cref="OnError"/> can end it at any point. <see cref="Publish"/> and
/// <see cref="ChooseNext"/> come last. Other threads may read <see cref="Outage"/>, <see cref="Staleness"/> and
/// <see cref="HasFailures"/>.
/// </summary>
/// <param name="onStarted">Is called, more than once, when the application need not wait for a better state.</param>
internal sealed class FollowerStateMachine(SourcePlan plan, FollowedState state, Random random, Action onStarted)
{
    private readonly EndpointRotation _endpoints = new(plan, random);
    private Attempt _attempt = new();
    private bool _needsLoad = true;

    // The node has rejected the cursor, so its revisions cannot be compared with the one in use.
    private bool _isForeign;

    private volatile string? _outage = plan.Connection.IsNone ? null : "No node has answered yet.";
    private volatile string? _staleness;

    private enum Phase
    {
        /// <summary>The stream delivers all keys, and the application sees none of them yet.</summary>
        Loading,

        /// <summary>The node has not yet confirmed the cursor with a line.</summary>
        Resuming,

        Following,

        Ended,
    }

    /// <summary>Why no node is followed; otherwise null.</summary>
    public string? Outage => _outage;

    /// <summary>Why the node may lack changes, if its last line said that; otherwise null.</summary>
    public string? Staleness => _staleness;

    /// <summary>True if a stream has failed since a node was last followed.</summary>
    public bool HasFailures => _endpoints.HasFailures;

    public bool IsFollowing => _attempt.Phase == Phase.Following;

    /// <summary>True if the node gets the whole <see cref="KeyspaceFollower.SilenceLimit"/> for its next line.</summary>
    public bool RestartsSilence => !_attempt.IsStalled;

    /// <summary>After <see cref="StreamStep.Fetch"/>: the rows whose values were too large for the stream.</summary>
    public (Row[] Rows, long Revision) Wanted => _attempt.Wanted;

    /// <param name="mustLoad">True if a caller wants the keys to be loaded again.</param>
    public StreamRequest Begin(bool mustLoad)
    {
        _needsLoad |= mustLoad;
        _attempt = new()
        {
            IsLoad = _needsLoad, Phase = _needsLoad ? Phase.Loading : Phase.Resuming, Patience = _endpoints.Patience,
        };
        return new(_endpoints.Current, _needsLoad, state.BeginFirst(_needsLoad).Cursor, _attempt.Patience);
    }

    /// <param name="tokenLife">What the token of an outside issuer has left; null without one.</param>
    public void OnOpened(TimeSpan? tokenLife)
    {
        _attempt.Patience = KeyspaceFollower.SilenceLimit;
        if (tokenLife is { } left)
        {
            // An outside token is renewed before its end, so a later stream finds a new one.
            _attempt.Life = new(Math.Clamp(left.Ticks / 2, TimeSpan.TicksPerSecond, KeyspaceFollower.StreamLife.Ticks));
        }
    }

    /// <summary>Ends a stream that is due for renewal. True if the driver is to read another line.</summary>
    /// <param name="age">The time since <see cref="Begin"/>.</param>
    public bool Continues(TimeSpan age)
    {
        if (IsFollowing && age >= _attempt.Life)
        {
            // The ring may exist again.
            End(needsLoad: plan.Name.IsReplaced);
        }

        return _attempt.Phase != Phase.Ended;
    }

    /// <summary>Throws for a malformed line; the driver passes that to <see cref="OnError"/>.</summary>
    /// <param name="line">Null for an empty line. It must stay valid until its values are fetched.</param>
    public StreamStep OnLine(JsonElement? line)
    {
        var why = line is null ? null : WatchLine.StalenessOf(line.Value);
        _staleness = why is null ? null : $"{_endpoints.Address} may lack changes: {why.TrimEnd('.')}.";
        if (line is not { } json || why is not null)
        {
            // A node that lacks a value, or the log or history of the cursor, keeps the stream alive while it waits for that.
            // Another node may have it.
            _attempt.IsStalled = !IsFollowing;
            return StreamStep.None;
        }

        _attempt.IsStalled = false;
        if (json.TryGetProperty("end", out _))
        {
            // Also after KeyspaceDeleted: it may have been a ring, and the load tells whether the name still exists.
            return End(needsLoad: true);
        }

        return _attempt.Phase == Phase.Loading ? OnPage(json) : OnChange(new(json));
    }

    private StreamStep OnPage(JsonElement json)
    {
        if (json.TryGetProperty("changes", out var changes))
        {
            WatchLine.Apply(changes, _attempt.Rows, _attempt.LeftOut);
        }

        if (!json.TryGetProperty("loaded", out _))
        {
            return StreamStep.None;
        }

        var line = new WatchLine(json);
        if (line.Revision < state.Position.Revision && !_isForeign)
        {
            // Invariant: never go back within one history. This node lags, or has another history: its answer to the
            // cursor tells which.
            _outage = $"The node that answers is at revision {line.Revision}, behind the one in use.";
            return End(needsLoad: false);
        }

        _attempt.Pending = line;
        return Fetch(_attempt.LeftOut.Count == 0 ? [] : [.. _attempt.Rows.Snapshot().Where(_attempt.LeftOut.Contains)], line.Revision);
    }

    private StreamStep OnChange(WatchLine line)
    {
        _attempt.Pending = line;
        return Fetch(line.IsMove || line.Revision > state.Position.Revision ? line.FindLeftOut() : [], line.Revision);
    }

    private StreamStep Fetch(Row[] rows, long revision)
    {
        _attempt.Wanted = (rows, revision);
        return rows.Length > 0 ? StreamStep.Fetch : OnFetched([]);
    }

    /// <param name="values">All rows of <see cref="Wanted"/>, with their values.</param>
    public StreamStep OnFetched(IReadOnlyList<Row> values)
    {
        var line = _attempt.Pending!;
        _attempt.Pending = null;
        return _attempt.Phase == Phase.Loading ? CompleteLoad(line, values) : Apply(line, values);
    }

    /// <summary>Invariant: the rows of a load reach the state only here, when all of them have their values.</summary>
    private StreamStep CompleteLoad(WatchLine line, IReadOnlyList<Row> values)
    {
        foreach (var value in values)
        {
            _attempt.Rows.Put(value);
        }

        state.Load(_attempt.Rows, line.Cursor, line.Revision);
        (_needsLoad, _isForeign) = (false, false);
        return StreamStep.Follow;
    }

    private StreamStep Apply(WatchLine line, IReadOnlyList<Row> values)
    {
        line.AddLargeValues(values);
        if (!state.ApplyFromFirst(line))
        {
            return End(needsLoad: false);
        }

        if (line.IsMove)
        {
            return StreamStep.FollowRing;
        }

        return IsFollowing ? StreamStep.None : StreamStep.Follow;
    }

    /// <summary>Ends an outage. The consumer gets the state first, so a healthy application has it.</summary>
    public void OnFollowing()
    {
        _attempt.Phase = Phase.Following;
        Publish();
        if (HasFailures)
        {
            plan.Logger.Following(plan.Keyspace, state.Position.Revision);
        }

        _outage = null;
        _endpoints.ForgetFailures();
        Publish();
    }

    /// <inheritdoc cref="FollowedState.Publish"/>
    public long Publish()
    {
        var revision = state.Publish();
        if (state.Served >= 0 && _outage is null)
        {
            onStarted();
        }

        return revision;
    }

    /// <param name="isInterrupted">True if the follower itself has cancelled the stream.</param>
    /// <param name="isSilent">True if the node's time for an answer has passed.</param>
    public void OnError(Exception error, bool isInterrupted, bool isSilent)
    {
        // No node may have that version of a large value any more.
        var needsLoad = _needsLoad || _attempt.Pending is not null;
        if (error is RefusedException { Status: var status })
        {
            // A cursor of another history, cluster or keyspace gets 400. After 403 and 404 the keyspace can be another one
            // of the same name.
            _isForeign = !_attempt.IsLoad && status == HttpStatusCode.BadRequest;
            needsLoad |= status is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden or HttpStatusCode.NotFound;
            End(needsLoad, _isForeign ? null : error.Message);
        }
        else if (isInterrupted)
        {
            End(_needsLoad);
        }
        else
        {
            End(needsLoad, isSilent ? $"No answer for {_attempt.Patience.TotalSeconds} s." : CauseOf(error));
        }
    }

    private string? CauseOf(Exception error) => error switch
    {
        // The next attempt gets the reason, if there is one.
        IOException when IsFollowing && _attempt.Pending is null => null,

        // The message of a parser can quote a value.
        JsonException or KeyNotFoundException => "The answer is not a watch of Quicksilver.",
        _ => error.GetBaseException().Message,
    };

    /// <param name="failure">Null if the node is not at fault.</param>
    private StreamStep End(bool needsLoad, string? failure = null)
    {
        (_needsLoad, _attempt) = (needsLoad, new() { Failure = failure });
        return StreamStep.None;
    }

    /// <summary>Chooses the endpoint of the next stream, and returns the pause before it.</summary>
    /// <param name="isSecondLost">See <see cref="SecondStream.IsLost"/>.</param>
    /// <param name="ahead">The endpoint at which the second stream is ahead, if it is.</param>
    public TimeSpan ChooseNext(bool isSecondLost, int? ahead)
    {
        if (_attempt.Failure is { } cause)
        {
            (_outage, _isForeign) = (_endpoints.Note(cause), false);
            _endpoints.FailOver();
            if (_endpoints.FailedRounds > 0 && state.Served >= 0)
            {
                // Every node has failed, and there is a cache.
                onStarted();
            }
        }
        else if (!_needsLoad && _outage is null && !isSecondLost)
        {
            // Without a second stream, an attempt at a node that is still in trouble would delay changes.
            _endpoints.Current = 0;
        }

        _endpoints.Current = ahead ?? _endpoints.Current;
        return _endpoints.NextPause();
    }

    /// <summary>What is known of one stream. Only its failure outlives it.</summary>
    private sealed class Attempt
    {
        public Phase Phase { get; set; } = Phase.Ended;

        /// <summary>True if it started with a load.</summary>
        public bool IsLoad { get; init; }

        /// <summary>The rows of that load. They belong to the state once it is complete.</summary>
        public RowSet Rows { get; } = new();

        public HashSet<Row> LeftOut { get; } = [];

        public TimeSpan Patience { get; set; }

        public TimeSpan Life { get; set; } = KeyspaceFollower.StreamLife;

        /// <summary>True if the last line was a sign of life from a node that owes more than that.</summary>
        public bool IsStalled { get; set; }

        /// <summary>The line that waits for its large values.</summary>
        public WatchLine? Pending { get; set; }

        public (Row[] Rows, long Revision) Wanted { get; set; }

        public string? Failure { get; init; }
    }
}
