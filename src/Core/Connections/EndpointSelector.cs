namespace Quicksilver.Core;

/// <summary>Times of an <see cref="EndpointSelector"/>.</summary>
internal sealed record EndpointTimes
{
    /// <summary>How long an endpoint is used before a preferred one is probed, and between two probes of it.</summary>
    public TimeSpan ReturnAfter { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Longest time without a return to an unstable endpoint, unless <see cref="ReturnAfter"/> is longer.</summary>
    public TimeSpan MaxReturnAfter { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Between two probes of an endpoint while the current one is unfit.</summary>
    public TimeSpan ProbePeriod { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Share by which every time is made longer or shorter at random, so that those who lost one endpoint together do not move together.</summary>
    public double Jitter { get; init; } = 0.2;
}

/// <summary>
/// Which of several endpoints is used: a synchronous state machine without clock or sockets, for the gateways of a client and the upstreams of a
/// replica. Endpoints are known by their addresses, in order of preference; times count from any fixed moment.
/// Not thread-safe.
/// </summary>
internal sealed class EndpointSelector(EndpointTimes times, Random random)
{
    /// <summary>A preferred endpoint that is lost sooner than this after the return to it is unstable.</summary>
    public static readonly TimeSpan StableAfter = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, State> _states = [];
    private IReadOnlyList<string> _endpoints = [];
    private TimeSpan _connectedAt;
    private TimeSpan _probeAt;
    private bool _isReturn;

    private sealed class State
    {
        public TimeSpan? AvoidedUntil { get; set; }

        public bool IsExcluded { get; set; }

        public TimeSpan? ProbeAt { get; set; }

        /// <summary>As <see cref="ProbeAt"/> while the current endpoint is unfit: a probe for a return must not delay a failover.</summary>
        public TimeSpan? UrgentProbeAt { get; set; }

        /// <summary>How long an unstable endpoint is not returned to; doubles with each loss.</summary>
        public TimeSpan ReturnAfter { get; set; }

        public TimeSpan? ReturnAt { get; set; }
    }

    /// <summary>The endpoint that is used, or null.</summary>
    public string? Current { get; private set; }

    /// <summary>Number of endpoints beside the current one.</summary>
    public int Others => _endpoints.Count(endpoint => endpoint != Current);

    /// <summary>Sets the endpoints, best first.</summary>
    public void SetEndpoints(IReadOnlyList<string> endpoints)
    {
        if (_endpoints.SequenceEqual(endpoints))
        {
            return;
        }

        _endpoints = [.. endpoints];
        foreach (var gone in _states.Keys.Except(endpoints).ToList())
        {
            _states.Remove(gone);
        }
    }

    /// <summary>The endpoints to try, best first: avoided ones last, the one whose time ends first at their head; excluded ones not at all.</summary>
    public IReadOnlyList<string> Order(TimeSpan now) =>
    [
        .. _endpoints.Where(endpoint => !IsAvoided(endpoint, now)),
        .. _endpoints.Where(endpoint => IsAvoided(endpoint, now) && !_states[endpoint].IsExcluded).OrderBy(endpoint => _states[endpoint].AvoidedUntil),
    ];

    /// <summary>True while an endpoint is tried last, or not at all.</summary>
    public bool IsAvoided(string endpoint, TimeSpan now) => _states.TryGetValue(endpoint, out var state) && state.AvoidedUntil > now;

    public bool Contains(string endpoint) => _endpoints.Contains(endpoint);

    /// <summary>Place of an endpoint in the order of preference; one that is unknown comes last.</summary>
    public int RankOf(string endpoint) => _endpoints.TakeWhile(other => other != endpoint).Count();

    /// <summary>Tries an endpoint last for a while, or not at all.</summary>
    public void Avoid(string endpoint, TimeSpan duration, TimeSpan now, bool excludes = false)
    {
        var state = StateOf(endpoint);
        (state.AvoidedUntil, state.IsExcluded) = (now + Jittered(duration), excludes);
    }

    /// <summary>An endpoint was seen to be usable: what it did before does not count any more.</summary>
    public void Forgive(string endpoint)
    {
        if (_states.TryGetValue(endpoint, out var state))
        {
            state.AvoidedUntil = null;
        }
    }

    /// <param name="isReturn">True where it was preferred to another one that still worked.</param>
    /// <param name="returnAfter">When a better one is probed first; null for that of the options.</param>
    public void OnConnected(string endpoint, TimeSpan now, bool isReturn = false, TimeSpan? returnAfter = null)
    {
        (Current, _connectedAt, _isReturn) = (endpoint, now, isReturn);
        _probeAt = now + Jittered(returnAfter ?? times.ReturnAfter);
    }

    /// <summary>The current endpoint is not used any more.</summary>
    /// <param name="isFault">False where it was left for a better one.</param>
    public void OnLost(TimeSpan now, bool isFault = true)
    {
        if (isFault)
        {
            OnFault(now);
        }

        Current = null;
    }

    /// <summary>The current endpoint has failed. If it was returned to not long ago, the next return waits longer.</summary>
    public void OnFault(TimeSpan now)
    {
        if (Current is { } lost && _isReturn)
        {
            _isReturn = false;
            var state = StateOf(lost);
            if (now - _connectedAt < StableAfter)
            {
                var longest = times.ReturnAfter > times.MaxReturnAfter ? times.ReturnAfter : times.MaxReturnAfter;
                var next = 2 * (state.ReturnAfter > times.ReturnAfter ? state.ReturnAfter : times.ReturnAfter);
                state.ReturnAfter = next < longest ? next : longest;
                state.ReturnAt = now + state.ReturnAfter;
            }
            else
            {
                (state.ReturnAfter, state.ReturnAt) = (default, null);
            }
        }
    }

    /// <summary>
    /// The endpoints that are worth a probe now, best first: those that are preferred to the current one, or all others where that is unfit. Each
    /// counts as probed by that.
    /// </summary>
    /// <param name="max">Most that are returned; the others stay due.</param>
    public IReadOnlyList<string> TakeProbes(TimeSpan now, bool isUnfit, int max = int.MaxValue)
    {
        if (Current is null || (!isUnfit && now < _probeAt))
        {
            return [];
        }

        var rank = RankOf(Current);
        var due = _endpoints.Where((endpoint, i) => endpoint != Current && (isUnfit || i < rank) && !IsAvoided(endpoint, now) && IsDue(endpoint, now, isUnfit))
            .Take(max).ToList();
        foreach (var endpoint in due)
        {
            var state = StateOf(endpoint);
            state.ProbeAt = now + Jittered(isUnfit ? times.ProbePeriod : times.ReturnAfter);
            state.UrgentProbeAt = isUnfit ? state.ProbeAt : state.UrgentProbeAt;
        }

        return due;
    }

    private bool IsDue(string endpoint, TimeSpan now, bool isUnfit) =>
        !_states.TryGetValue(endpoint, out var state) || (isUnfit ? !(state.UrgentProbeAt > now) : !(state.ProbeAt > now) && !(state.ReturnAt > now));

    private TimeSpan Jittered(TimeSpan time) => time * (1 + (times.Jitter * ((2 * random.NextDouble()) - 1)));

    private State StateOf(string endpoint)
    {
        if (!_states.TryGetValue(endpoint, out var state))
        {
            _states[endpoint] = state = new();
        }

        return state;
    }
}
