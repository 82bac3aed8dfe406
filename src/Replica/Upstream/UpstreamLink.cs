using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// A replica's link to its upstream: where it pulls the log from and sends writes to. Which of several it is <see cref="SourceSelector"/> says.
/// Everything of one session ends together when it is lost.
/// </summary>
internal sealed partial class UpstreamLink : IUpstream, IAsyncDisposable
{
    private readonly Func<ClusterUuid> _cluster;
    private readonly TimeSpan _retryPeriod;
    private readonly UpstreamPolicy _policy;
    private readonly GatewayLink _link;
    private readonly WriteLink _writes;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly HashSet<string> _upstreams;
    private readonly IFirstCopy? _firstCopy;
    private SessionMerger? _merger;
    private readonly Func<IReadOnlyList<string>>? _learned;
    private bool _hasTriedNeighbours;

    /// <param name="options">Its gateways are the configured upstreams; any other source is a neighbour.</param>
    public UpstreamLink(
        NodeId self, GatewayLinkOptions options, Neighbours neighbours, NodeStore store, SourceOptions sources, Random random,
        TimeProvider time, ILoggerFactory loggers)
    {
        GatewayLink.Checked(options, time, loggers);
        _upstreams = [.. options.Gateways.Select(gateway => GatewayAddress.Parse(gateway).ToString())];
        _learned = neighbours.LearnedUpstreams;
        _firstCopy = neighbours.FirstCopy;
        _cluster = () => store.Progress.Cluster;
        _retryPeriod = options.RetryPeriod;
        _time = time;
        _logger = loggers.CreateLogger<UpstreamLink>();
        _policy = new(self, neighbours.Upstreams, store.Fence, _cluster, new(sources, random), time, IsNeighbour)
        {
            IsDownstream = neighbours.IsDownstream, Logger = _logger,
        };
        _link = new(options, _policy, new GatewayDialer(options, time, loggers), time, loggers);
        _writes = new(_link, options, time, loggers, _cluster) { Newest = () => store.Fence.Newest };
    }

    public RestoreProofs Restores { get; init; } = new();

    private sealed record SessionMerger(LinkSession Session, HistoryId History, CommitMerger Merger);

    /// <summary>Which upstreams are of the newest history.</summary>
    public UpstreamHistory History => _policy.History;

    /// <summary>The session, or null while the link is down.</summary>
    public LinkSession? Session => _link.Current;

    /// <summary>For how long the session has been there; null while the link is down.</summary>
    public TimeSpan? ConnectedFor => _link.Current is null ? null : _policy.ConnectedFor;

    /// <inheritdoc cref="IFirstCopy.Awaited"/>
    public NodeId? Awaited => _firstCopy?.Awaited;

    /// <summary>Why the link is down, for people.</summary>
    public string Trouble => _link.Trouble;

    /// <inheritdoc/>
    public int Others => _policy.Others;

    /// <summary>Merges commits of this region into calls to the upstream; null while the link is down.</summary>
    /// <param name="history">The only one that they may be committed in. The upstream believes it, so it is from this node's fence, never from a client.</param>
    public CommitMerger? MergerFor(HistoryId history)
    {
        if (_writes.Current is not { } session)
        {
            return null;
        }

        var merger = Volatile.Read(ref _merger);
        if (merger is null || !ReferenceEquals(merger.Session, session) || merger.History != history)
        {
            merger = NewMerger(session, history);
            Volatile.Write(ref _merger, merger);
        }

        return merger.Merger;
    }

    private SessionMerger NewMerger(LinkSession session, HistoryId history) => new(
        session, history, new(request => SendAsync(session, request with { Cluster = _cluster(), History = history }), Traces.Forward) { Time = _time });

    private async Task<CommitManyAnswer> SendAsync(LinkSession session, CommitManyRequest request)
    {
        if (!History.Believes(session, request.Cluster, request.History) || !await History.MayUseAsync(session).ConfigureAwait(false))
        {
            return new(ReplacedHub.Refusal.Repeat(CommandBatch.ReadCount(request.Commands)), default);
        }

        var answer = await session.Grains.GetGrain<ICommitGrain>(0).CommitMany(request).AsTask().WaitOrAbandonAsync(session).ConfigureAwait(false);
        answer = History.Hear(session, answer.Context) ? answer : ReplacedHub.Revoke(answer);
        _writes.Learn(session, answer);

        // A session that moved to the history of a stray neighbour could not read here any more.
        var isBelieved = History.Believes(session, answer.Context.Cluster, answer.Context.Position.History);
        return isBelieved ? answer : answer with { Context = default };
    }

    /// <summary>Whether access rows of the linked source count.</summary>
    public bool Believes(AccessVersion offered) =>
        Session is { } session && History.Believes(session, offered.Cluster, offered.Position.History);

    /// <inheritdoc cref="UpstreamPolicy.OnBehind"/>
    public void OnBehind() => _policy.OnBehind();

    /// <inheritdoc cref="UpstreamPolicy.SnapshotSource"/>
    public void StayWith(Func<NodeId?> snapshotSource) => _policy.SnapshotSource = snapshotSource;

    public void Start() => _link.Start();

    /// <inheritdoc/>
    public async ValueTask<UpstreamConnection> ConnectAsync(CancellationToken cancellation)
    {
        while (true)
        {
            LinkSession? session = null;
            try
            {
                session = await _link.ConnectAsync(TimeSpan.FromMinutes(1), cancellation).ConfigureAwait(false);
                if (!await DropForNeighbourAsync(session, cancellation).ConfigureAwait(false) && !DropIfExcluded(session))
                {
                    return new(
                        new GrainLogSource(session, Restores), new GrainSnapshotSource(session), session.Hello.Node, session.Gateway, session.Lost)
                    {
                        RoundTrip = _policy.RoundTripOf(session),
                    };
                }

                // The link notices in a moment that the session was dropped.
                using var ended = CancellationTokenSource.CreateLinkedTokenSource(session.Lost, cancellation);
                await Task.Delay(_retryPeriod, _time, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellation.ThrowIfCancellationRequested();
            }
            catch (QuicksilverException)
            {
                // Nobody answers yet; the link says why in the log.
            }
            catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested && !_stop.IsCancellationRequested)
            {
                // Whatever is wrong with this session, the next may be right; without one this node would never replicate again.
                LogUnusable(session?.Gateway ?? "", e.Message);
                if (session is not null)
                {
                    _link.Drop(session);
                }

                await Task.Delay(Backoff.Jittered(_retryPeriod), _time, cancellation).ConfigureAwait(false);
            }
        }
    }

    private bool IsNeighbour(string gateway) => !_upstreams.Contains(gateway) && _learned?.Invoke().Contains(gateway) != true;

    /// <summary>
    /// Before the first copy over the WAN: true if the session was given up, because a neighbour has data. Only once, since that neighbour
    /// may fail. The session serves forwarded reads while this waits.
    /// </summary>
    private async Task<bool> DropForNeighbourAsync(LinkSession session, CancellationToken cancellation)
    {
        if (_firstCopy is null || _hasTriedNeighbours || !_cluster().IsNone || IsNeighbour(session.Gateway))
        {
            return false;
        }

        _hasTriedNeighbours = await _firstCopy.FindNeighbourAsync(session, cancellation).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        if (_hasTriedNeighbours)
        {
            _policy.ForgiveNeighbours();
            _link.LeaveByChoice(session);
        }

        return _hasTriedNeighbours || session.Lost.IsCancellationRequested;
    }

    /// <inheritdoc/>
    public void Leave(UpstreamConnection connection, SourceFault fault, string why)
    {
        _policy.OnLeft(connection.Gateway, fault);
        if (_link.Current is { } session && session.Lost == connection.Lost)
        {
            _link.Drop(session);
        }
    }

    /// <summary>
    /// Uses only this gateway from now on, or any for null. The end of a pin interrupts nothing: the link fails back as it
    /// always does.
    /// </summary>
    public void Pin(string? gateway)
    {
        _policy.Pin(gateway);
        if (_link.Current is { } session)
        {
            DropIfExcluded(session);
        }
    }

    private bool DropIfExcluded(LinkSession session)
    {
        var isExcluded = _policy.Excludes(session.Gateway);
        if (isExcluded)
        {
            _link.LeaveByChoice(session);
        }

        return isExcluded;
    }

    SourceStanding? IUpstream.StandingOf(UpstreamConnection connection) => _policy.StandingOf(connection.Gateway);

    void IUpstream.Heard(UpstreamConnection connection, TimeSpan? age, LogPosition position, bool isPaused)
    {
        _policy.OnHeard(connection.Gateway, age, position, isPaused);

        // A paused node opens no pull session, so this is all that it learns of its source's history.
        if (position.History.IsRestored && Session is { } session && session.Lost == connection.Lost
            && !History.Confirm(session, position.History))
        {
            Leave(connection, SourceFault.Unavailable, "it follows a restore that no upstream has confirmed");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _writes.DisposeAsync().ConfigureAwait(false);
        await _link.DisposeAsync().ConfigureAwait(false);
        _stop.Dispose();
    }

    [LoggerMessage(3, LogLevel.Warning, "Connection to upstream {Gateway} cannot be used, trying another one: {Why}. If this repeats, check that node and its version")]
    private partial void LogUnusable(string gateway, string why);
}
