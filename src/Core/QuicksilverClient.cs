using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A client that is connected to a gateway, or to a replica in this process.</summary>
public sealed class QuicksilverClient : IQuicksilverClient, IAsyncDisposable, IDisposable
{
    private readonly ILink _link;
    private readonly IWriteLink? _writes;
    private readonly PeerTransport? _transport;
    private readonly Lazy<QuicksilverClient>? _forTables;

    // Starts small, because a node makes a client for each HTTP request.
    private readonly ConcurrentDictionary<KeyspaceName, KeyspaceClient> _keyspaces = new(concurrencyLevel: 1, capacity: 1);

    /// <summary>
    /// Creates a client, which connects in the background. Throws <see cref="ArgumentException"/> for invalid options, and
    /// <see cref="NotSupportedException"/> if the options name an Orleans gateway, and the application has native AOT or lacks the
    /// package Quicksilver.Orleans.Client.
    /// </summary>
    public QuicksilverClient(QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers)
        : this(time, ClientAddresses.Resolve(options), loggers)
    {
    }

    /// <summary>Creates a client from a connection string, such as <c>http://127.0.0.1:8081</c>, with default options.</summary>
    public QuicksilverClient(string connectionString, ILoggerFactory? loggers = null)
        : this(new() { ConnectionString = connectionString ?? "" }, TimeProvider.System, loggers ?? NullLoggerFactory.Instance)
    {
    }

    private QuicksilverClient(TimeProvider time, QuicksilverClientOptions resolved, ILoggerFactory loggers)
        : this(NewSession(resolved, time, loggers), resolved, time, loggers)
    {
    }

    private QuicksilverClient(Session session, QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers)
        : this(session, options, options.ToLinkOptions(ClientCertificate.Load(options.Certificate, time, loggers, options.CertificateKey, options.Authorities)), time, loggers)
    {
    }

    private QuicksilverClient(Session session, QuicksilverClientOptions options, GatewayLinkOptions links, TimeProvider time, ILoggerFactory loggers)
        : this(StartLink(session, options, links, time, loggers), session, options, links, time, loggers)
    {
    }

    private QuicksilverClient(ILink link, Session session, QuicksilverClientOptions options, GatewayLinkOptions links, TimeProvider time, ILoggerFactory loggers)
        : this(link, options, time, NewWriteLink(link, session, options, links, time, loggers), session)
    {
        (_transport, Host) = (links.Transport, options.Host);
        Reports = options.ReportState ? new(this, options, loggers.CreateLogger<QuicksilverClient>()) : null;
        session.Writer = () => _transport is null ? null : Author.Of(_transport.Current.Name);
        session.Tokens = _transport is null ? null : new(_transport);
        if (options.StaysWhenPaused)
        {
            // Another cluster at a later address may be a mistake, which would show only during an outage.
            var first = GatewayAddress.Parse(links.Gateways[0]).ToString();
            session.MayChangeCluster = () => link.Current?.Gateway == first;
            return;
        }

        ServeApplication(options, loggers);
        if (!options.HasNoCluster)
        {
            var staying = options.With(links.Gateways);
            (staying.StaysWhenPaused, staying.FollowLeader, staying.Host) = (true, false, Reports?.Host ?? Host);
            _forTables = new(() => links.Gateways.Count > 1
                ? new(time, staying, loggers)
                : new(link, new(time) { Parent = session }, staying, links, time, loggers) { BorrowsLink = true });
        }
    }

    /// <summary>Makes a client over links, which it owns from now on.</summary>
    /// <param name="writes">The way of writes; null where they go as reads do.</param>
    /// <param name="session">The session that the client shares with its links. If null, the client creates one.</param>
    internal QuicksilverClient(ILink link, QuicksilverClientOptions options, TimeProvider time, IWriteLink? writes = null, Session? session = null)
    {
        _link = link;
        _writes = writes;
        MergesReads = options.MergeReads;
        MaxReadBytes = options.MaxReadBytes;
        (PartsUp, PartsDown) = (options.PartsUp, options.PartsDown);
        Requests = new(link, options, time);
        SessionState = session ?? new(time);
        Commits = new(Requests, link, writes, SessionState, options);
        Catalog = new CatalogClient(this);
    }

    /// <inheritdoc/>
    public ICatalog Catalog { get; }

    /// <inheritdoc/>
    public SessionToken? Session
    {
        get => SessionState.Token;
        set
        {
            if (value is { Position.Revision.Value: < 0 } or { Position.Log.Value: < 0 })
            {
                throw new ArgumentException($"The token has position {value.Value.Position}; it cannot be negative.", nameof(value));
            }

            SessionState.Token = value;
        }
    }

    internal RequestExecutor Requests { get; }

    /// <summary>Null while the link is down.</summary>
    internal LinkSession? Connection => _link.Current;

    internal ValueTask<LinkSession> WaitForConnectionAsync(TimeSpan timeout, CancellationToken cancellation) =>
        _link.ConnectAsync(timeout, cancellation);

    internal bool HasSecondNode => _link is LinkPair { Current: { } session } pair && pair.SpareFor(session) is not null;

    internal CommitExecutor Commits { get; }

    internal bool MergesReads { get; }

    /// <summary>As <see cref="QuicksilverClientOptions.MaxReadBytes"/>.</summary>
    internal long MaxReadBytes { get; }

    /// <summary>As <see cref="QuicksilverClientOptions.PartsUp"/>.</summary>
    internal PartLimiter PartsUp { get; }

    /// <summary>As <see cref="QuicksilverClientOptions.PartsDown"/>.</summary>
    internal PartLimiter PartsDown { get; }

    internal Session SessionState { get; }

    /// <summary>As of the last keyspace that this client has found by its name.</summary>
    internal TimeCorrections Corrections { get; private set; } = TimeCorrections.None;

    /// <summary>Null unless this is the client of an application. To be set before the first read.</summary>
    internal ClientReports? Reports { get; set; }

    /// <summary>Shared by the clients of one application; null for a client on its own.</summary>
    internal ReportingHost? Host { get; private set; }

    internal ILoggerFactory Loggers { get; private set; } = NullLoggerFactory.Instance;

    internal bool HasNoCluster => _link is NoLink;

    /// <summary>True if answers come from another process, so that nothing else has their buffers.</summary>
    internal bool IsRemote => _link is LinkPair or GatewayLink;

    /// <summary>
    /// The client whose watches feed tables. This client leaves a paused node for its other gateways, which may be in another region.
    /// A table must stay, so with several gateways the tables have links of their own. They always have their own session, which
    /// continues in a cluster that was built anew.
    /// </summary>
    internal QuicksilverClient ForTables
    {
        get
        {
            ObjectDisposedException.ThrowIf(Requests.IsClosed, this);
            return _forTables?.Value ?? this;
        }
    }

    /// <summary>True if another client owns the link and the certificate.</summary>
    private bool BorrowsLink { get; init; }

    /// <summary>Adds what the clients inside a node do not have.</summary>
    internal void ServeApplication(QuicksilverClientOptions options, ILoggerFactory loggers)
    {
        (Loggers, Host) = (loggers, options.Host);
        (SessionState.IsOfApplication, SessionState.AllowsStale) = (true, options.AllowStaleWhenCutOff);
        Requests.Instruments = new(options.Meters, options.Name, () => Connection is not null, Requests.Time);
        ThreadPoolWatch.Start();
    }

    /// <summary>Asks the node that the client uses. Throws if there is none, or if it does not answer in time.</summary>
    internal async Task<NodeHealth> AskHealthAsync(TimeSpan limit, CancellationToken cancellation)
    {
        var session = await _link.ConnectAsync(limit, cancellation).ConfigureAwait(false);
        return await session.AskHealthAsync().WaitOrAbandonAsync(session, limit, Requests.Time, cancellation).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public IKeyspace Keyspace(string name) =>
        _keyspaces.GetOrAdd(KeyspaceName.Parse(name), static (name, client) => new(name, client), this);

    /// <summary>Makes a read of this session that does not look up a keyspace. Returns Ok or a final refusal.</summary>
    internal ValueTask<TAnswer> ReadAsync<TAnswer>(
        Func<INodeCalls, ValueTask<TAnswer>> call, ReadOptions options, Deadline deadline, CancellationToken cancellation)
        where TAnswer : class, IReadAnswer => Requests.ReadAsync(call, SessionState, options, deadline, cancellation);

    internal async ValueTask<KeyspaceInfo?> FindKeyspaceAsync(KeyspaceName name, ReadOptions options, Deadline deadline, CancellationToken cancellation)
    {
        var answer = await ReadAsync(
            node => node.ResolveAsync(name, SessionState.Require(options)),
            options, deadline, cancellation).ConfigureAwait(false);
        switch (answer.Status)
        {
            case ReadStatus.Ok:
                SessionState.Learn(answer.Context, answer.Context.Position);
                Corrections = TimeCorrections.Parse(answer.Corrections);
                return answer.Keyspace;
            case ReadStatus.KeyspaceNotFound:
                SessionState.Learn(answer.Context, answer.Context.Position);
                return null;
            default:
                throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value);
        }
    }

    /// <summary>
    /// Ends the client. What is on its way ends as well: reads and watches in an <see cref="ObjectDisposedException"/>, as everything that is begun
    /// later, and a write that was sent in a <see cref="QuicksilverException"/> with the outcome Unknown. A second time does nothing.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        // Before the links: what loses its session by that must not look for another.
        if (!Requests.Close())
        {
            return;
        }

        Requests.Instruments?.Dispose();
        if (_forTables is { IsValueCreated: true })
        {
            await _forTables.Value.DisposeAsync().ConfigureAwait(false);
        }

        if (Reports is not null)
        {
            await Reports.StopAsync().ConfigureAwait(false);
        }

        if (_writes is not null)
        {
            await _writes.DisposeAsync().ConfigureAwait(false);
        }

        if (!BorrowsLink)
        {
            await _link.DisposeAsync().ConfigureAwait(false);
            _transport?.Dispose();
        }
    }

    /// <summary>As <see cref="DisposeAsync"/>, and blocks until the connections are closed.</summary>
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();

    private static Session NewSession(QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        ArgumentNullException.ThrowIfNull(time);
        ArgumentNullException.ThrowIfNull(loggers);
        if (!options.IsOverHttp && !options.HasNoCluster && OrleansTransport.Current is null)
        {
            var change = options.Certificate is null ? "Set UseHttp = true" : "Replace Certificate by Credentials (qs access add)";
            throw OrleansTransport.Unsupported(
                $"{change} in the options of the Quicksilver client, and name HTTP ports of nodes as Gateways, such as 127.0.0.1:8080.");
        }

        return new(time);
    }

    private static IWriteLink? NewWriteLink(
        ILink link, Session session, QuicksilverClientOptions options, GatewayLinkOptions links, TimeProvider time,
        ILoggerFactory loggers) =>
        options is { FollowLeader: true, IsOverHttp: false, HasNoCluster: false }
            ? OrleansTransport.Required.CreateWriteLink(link, links, () => session.History, time, loggers)
            : null;

    private static ILink StartLink(Session session, QuicksilverClientOptions options, GatewayLinkOptions links, TimeProvider time, ILoggerFactory loggers)
    {
        if (options.HasNoCluster)
        {
            return new NoLink();
        }

        links = GatewayLink.Checked(links, time, loggers);
        IGatewayDialer dialer = options.IsOverHttp
            ? new ApiDialer(links, ClientTokens.Open(options, time, loggers) ?? FixedToken.None, time, loggers)
            : OrleansTransport.Required.CreateDialer(links, time, loggers);

        // Of a single gateway nothing is asked: there is nothing to choose.
        var link = links.Gateways.Count > 1
            ? GatewayLink.ToReadyNode(
                links, options.ReturnAfter, () => session.Cluster, new(RandomNumberGenerator.GetInt32(int.MaxValue)), dialer, time, loggers, session.HasLeft,
                options.StaysWhenPaused)
            : new GatewayLink(links, new(() => links.Gateways, time), dialer, time, loggers);
        link.Start();
        if (!options.SecondNode)
        {
            return link;
        }

        var (clock, logger) = (StartClock.Unpaused(time), loggers.CreateLogger<LinkPair>());
        var spare = new SpareLink(link, links.Gateways, dialer, session, clock, logger);
        return new LinkPair(link, spare, () => options.PartsUp.IsInUse || options.PartsDown.IsInUse, clock, logger)
        {
            OtherRegion = options.StaysWhenPaused ? new(link, links.Gateways, dialer, session, clock, logger) { InPlaceOf = spare } : null,
        };
    }
}
