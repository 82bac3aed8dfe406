using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// How tools reach a cluster: it owns the caller's certificate, all links, and the walk over the nodes. <see cref="ClusterInspector"/>,
/// <see cref="HubAdministrator"/>, <see cref="OverviewReader"/> and <see cref="BackupWriter"/> are its facades. Nothing is loaded or connected
/// before its first use, which throws <see cref="ArgumentException"/> for a certificate that cannot be used. Safe for concurrent use, with
/// one walk at a time.
/// </summary>
/// <param name="gateways">To begin with.</param>
/// <param name="certificate">As <see cref="ClusterInspector.Certificate"/>.</param>
internal sealed class AdminConnection(IReadOnlyList<string> gateways, string? certificate, TimeProvider time, ILoggerFactory loggers)
    : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private PeerTransport? _transport;
    private GatewayLink? _link;
    private LinkCache? _cache;
    private ClusterWalk? _walk;
    private bool _isClosed;

    /// <summary>If set, <see cref="Link"/> prefers the hub, and also tries these gateways.</summary>
    public KnownGateways? HubFirst { get; init; }

    /// <summary>Of calls over <see cref="Link"/>; null for that of a client.</summary>
    public TimeSpan? ResponseTimeout { get; init; }

    /// <summary>For a caller without a certificate; the given gateways can then be its HTTP ports. Not owned.</summary>
    public IAdminRelay? Relay { get; init; }

    /// <summary>What an HTTP port of <see cref="Relay"/> stands for.</summary>
    public AdminTarget Target { get; init; }

    /// <inheritdoc cref="ClusterWalk.Only"/>
    public Func<NodeId, bool>? Only { get; init; }

    /// <summary>Null if the user has named the gateways.</summary>
    public RememberedGateways? Remembered { get; init; }

    /// <summary>Null without TLS.</summary>
    public PeerTransport? Transport
    {
        get
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isClosed, this);
                return _transport ??= ClientCertificate.Load(certificate, time, loggers);
            }
        }
    }

    /// <summary>To one of the given gateways. It stays open, and changes to another gateway by itself.</summary>
    public GatewayLink Link
    {
        get
        {
            lock (_gate)
            {
                return _link ??= OpenGiven();
            }
        }
    }

    /// <inheritdoc cref="LinkCache.Use"/>
    public LinkCache.Lease Use(string name, string[] others)
    {
        lock (_gate)
        {
            var transport = Transport;
            _cache ??= new(some => Open(new() { Gateways = some, Transport = transport, ResponseTimeout = ClusterWalk.AnswerTimeout }), time);
        }

        return _cache.Use(name, others);
    }

    /// <summary>
    /// Visits all nodes that can be reached. The sessions of the result can be used until the next walk ends. Throws
    /// <see cref="QuicksilverException"/> if no gateway answers.
    /// </summary>
    /// <param name="timeout">As <see cref="ClusterInspector.Timeout"/>.</param>
    /// <param name="reports">Asks the hub for what regions report; null to ask each region.</param>
    public async Task<ClusterWalk> WalkAsync(TimeSpan timeout, NodeReports? reports, CancellationToken cancellation)
    {
        // Here, because the walk would report a bad certificate as a gateway that does not answer.
        _ = Transport;
        var walk = new ClusterWalk(gateway => Use(gateway, [gateway]), timeout, time, reports)
        {
            Only = Only, AreRemembered = Remembered is not null,
        };
        try
        {
            await walk.RunAsync(gateways, cancellation).ConfigureAwait(false);
            Remembered?.Learn(walk);
            return walk;
        }
        finally
        {
            Interlocked.Exchange(ref _walk, walk)?.Release();
        }
    }

    private GatewayLink OpenGiven()
    {
        var options = new GatewayLinkOptions { Gateways = gateways, Transport = Transport };
        options = ResponseTimeout is { } timeout ? options with { ResponseTimeout = timeout } : options;
        return Open(options, HubFirst is { } known ? new HubFirstPolicy(gateways, known, time) : null);
    }

    private GatewayLink Open(GatewayLinkOptions options, GatewayPolicy? policy = null)
    {
        options = GatewayLink.Checked(options, time, loggers);
        var dialer = Relay?.DialerFor(options, Target) ?? new GatewayDialer(options, time, loggers);
        var link = new GatewayLink(options, policy ?? new(() => options.Gateways, time), dialer, time, loggers);
        link.Start();
        return link;
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = true;
        }

        await Task.WhenAll(_cache?.DisposeAsync().AsTask() ?? Task.CompletedTask, _link?.DisposeAsync().AsTask() ?? Task.CompletedTask)
            .ConfigureAwait(false);
        _transport?.Dispose();
    }
}
