using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Looks at the whole deployment again and again, over one link that stays: what a dashboard shows. Safe for concurrent use; looks that are asked for at
/// the same time come one after the other.
/// </summary>
/// <param name="gateways">Gateways of the hub, or of regions: <c>host:port</c>. From a region it finds the hub by itself.</param>
internal sealed class OverviewReader(IReadOnlyList<string> gateways, TimeProvider time, ILoggerFactory loggers) : IAsyncDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CallTimeout = ClusterWalk.AnswerTimeout;

    /// <summary>Age at which a region counts as silent of which only the hub knew, and the hub is gone: three times that of figures that nobody looks at.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(3);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _looking = new(1);
    private readonly KnownGateways _known = new();
    private AdminConnection? _connection;
    private volatile Seen? _last;

    private sealed record Seen(Overview Overview, long At);

    /// <summary>Certificate of the caller, with its key and <c>ca.pem</c> beside it; null for a cluster without TLS.</summary>
    public string? Certificate { get; init; }

    /// <inheritdoc cref="AdminConnection.Relay"/>
    internal IAdminRelay? Relay { get; init; }

    /// <summary>
    /// What is known now: by the hub where it can be reached, else by a region, and then with the age of what it knows. Throws
    /// <see cref="QuicksilverException"/> (Unavailable, NotAGateway) where no gateway answers.
    /// </summary>
    public async Task<Overview> LookAsync(CancellationToken cancellation)
    {
        await _looking.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            for (var again = true; ; again = false)
            {
                var session = await Connection.Link.ConnectAsync(ConnectTimeout, cancellation).ConfigureAwait(false);
                try
                {
                    return await LookAsync(session, cancellation).ConfigureAwait(false);
                }
                catch (QuicksilverException) when (again && session.Lost.IsCancellationRequested)
                {
                    // The link goes to another gateway.
                }
            }
        }
        finally
        {
            _looking.Release();
        }
    }

    private async Task<Overview> LookAsync(LinkSession session, CancellationToken cancellation)
    {
        var overview = await CallAsync(session, session.Grains.GetGrain<IOverviewGrain>(0).Look().AsTask(), cancellation).ConfigureAwait(false);
        overview = session.Hello.Role == NodeRole.Hub ? overview : WithOthers(overview);
        _known.Learn(overview);
        _last = new(overview, time.GetTimestamp());
        return overview;
    }

    /// <summary>
    /// The nodes of the hub, or of one region, as they are now. Throws <see cref="QuicksilverException"/> (Unavailable) where none of them answers, and
    /// (InvalidRequest) where no such region is known.
    /// </summary>
    /// <param name="region">As the overview names it; the hub has a name, too.</param>
    public async Task<ClusterStatus> NodesAsync(RegionName region, CancellationToken cancellation)
    {
        var session = await ConnectAsync(region, cancellation).ConfigureAwait(false);
        return await CallAsync(session, session.Grains.GetGrain<IClusterGrain>(0).Status(), cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// How one node was over the last minutes. Throws as <see cref="NodesAsync"/>.
    /// </summary>
    /// <param name="region">Where the node is.</param>
    /// <param name="node">As <see cref="NodesAsync"/> names it.</param>
    public async Task<NodeTrend> TrendAsync(RegionName region, NodeId node, CancellationToken cancellation)
    {
        var session = await ConnectAsync(region, cancellation).ConfigureAwait(false);
        return await CallAsync(session, session.Grains.GetGrain<INodeGrain>(node.Value).Trend().AsTask(), cancellation).ConfigureAwait(false);
    }

    /// <summary>As <see cref="SteeringCommand.RunAsync(LinkSession, NodeId?, TimeProvider, CancellationToken)"/>. Throws as <see cref="NodesAsync"/>.</summary>
    internal async Task<SteeringOutcome[]> SteerAsync(SteeringCommand command, RegionName region, NodeId? only, CancellationToken cancellation) =>
        await command.RunAsync(await ConnectAsync(region, cancellation).ConfigureAwait(false), only, time, cancellation).ConfigureAwait(false);

    private async Task<LinkSession> ConnectAsync(RegionName region, CancellationToken cancellation)
    {
        if (_last is null)
        {
            await LookAsync(cancellation).ConfigureAwait(false);
        }

        if (Connection.Link.Current is { } session && session.Hello.Region == region)
        {
            return session;
        }

        // The link stays open for longer than a call takes.
        await using var link = Connection.Use(region.Value, GatewaysOf(region));
        return await link.ConnectAsync(ConnectTimeout, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// A client of one region, or of the hub, over the gateways that the last look found; owned by the caller. Throws <see cref="QuicksilverException"/>
    /// (InvalidRequest) where none is known.
    /// </summary>
    /// <param name="deadline">Of each of its operations.</param>
    public QuicksilverClient Connect(RegionName region, TimeSpan deadline)
    {
        var options = new QuicksilverClientOptions { Deadline = deadline, Certificate = Certificate, ReportState = false };
        foreach (var gateway in GatewaysOf(region))
        {
            options.Gateways.Add(gateway);
        }

        return new(options, time, loggers);
    }

    /// <summary>As <see cref="Connect"/>, but over the reader's own link to the region: cheap, and not to be used after the reader's end.</summary>
    internal QuicksilverClient Borrow(RegionName region, TimeSpan deadline) =>
        new(Connection.Use(region.Value, GatewaysOf(region)), new() { Deadline = deadline }, time);

    private string[] GatewaysOf(RegionName region)
    {
        var last = _last?.Overview;
        var known = last?.Hub is { } hub && hub.Region == region ? hub.Gateways : last?.Regions.FirstOrDefault(found => found.Region == region)?.Gateways;
        return known is { Length: > 0 } ? known : throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"No gateway of region '{region}' is known.");
    }

    private AdminConnection Connection
    {
        get
        {
            lock (_gate)
            {
                return _connection ??= new(gateways, Certificate, time, loggers)
                {
                    HubFirst = _known, ResponseTimeout = CallTimeout, Relay = Relay,
                };
            }
        }
    }

    private async Task<TAnswer> CallAsync<TAnswer>(LinkSession session, Task<TAnswer> call, CancellationToken cancellation)
    {
        try
        {
            return await call.WaitOrAbandonAsync(session, CallTimeout, time, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or QuicksilverException) && !cancellation.IsCancellationRequested)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{session.Gateway} did not answer: {Diagnosis.InShort(e.Message)}", WriteOutcome.NotAWrite, e);
        }
    }

    /// <summary>A region knows only those below it. The others are shown as they were when the hub was asked last.</summary>
    private Overview WithOthers(Overview overview)
    {
        if (_last is not { } last)
        {
            return overview;
        }

        var passed = time.GetElapsedTime(last.At);
        var others =
            from region in last.Overview.Regions
            where !Array.Exists(overview.Regions, known => known.Region == region.Region)
            let aged = region with { Age = region.Age + passed }
            select aged.Age > MaxAge ? OverviewSummary.Silence(aged) : aged;
        return OverviewSummary.Assemble(overview.Context, overview.Hub, overview.HubAge, overview.Regions.Concat(others));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_connection is not null)
        {
            await _connection.DisposeAsync().ConfigureAwait(false);
        }

        _looking.Dispose();
    }
}
