using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A client that is connected to a gateway, or to a replica in this process.</summary>
public sealed class QuicksilverClient : IQuicksilverClient, IAsyncDisposable, IDisposable
{
    private readonly ILink _link;
    private readonly Lazy<ReaderConnection>? _readers;

    // Starts small, because a node makes a client for each HTTP request.
    private readonly ConcurrentDictionary<KeyspaceName, KeyspaceClient> _keyspaces = new(concurrencyLevel: 1, capacity: 1);

    /// <summary>
    /// Creates a client, which connects in the background. Throws <see cref="ArgumentException"/> for invalid options, and
    /// <see cref="NotSupportedException"/> if the options name an Orleans gateway, and the application has native AOT or lacks the
    /// package Quicksilver.Orleans.Client.
    /// </summary>
    public QuicksilverClient(QuicksilverClientOptions options, TimeProvider time, ILoggerFactory loggers)
        : this(loggers, time, Connect(ClientAddresses.Resolve(options), time, loggers))
    {
    }

    /// <summary>Creates a client from a connection string, such as <c>http://127.0.0.1:8081</c>, with default options.</summary>
    public QuicksilverClient(string connectionString, ILoggerFactory? loggers = null)
        : this(new() { ConnectionString = connectionString ?? "" }, TimeProvider.System, loggers ?? NullLoggerFactory.Instance)
    {
    }

    private QuicksilverClient(ILoggerFactory loggers, TimeProvider time, (QuicksilverClientOptions Options, ClientLinks Links) connected)
        : this(connected.Links.Reads, connected.Options, time, connected.Links.Writes, connected.Links.Session)
    {
        var options = connected.Options;
        OwnedLinks = connected.Links;
        Reports = options.ReportState ? new(this, options, loggers.CreateLogger<QuicksilverClient>()) : null;
        ServeApplication(options, loggers);
        _readers = options.HasNoCluster ? null : new(() => ReaderConnection.OfClient(this, _link, options));
    }

    /// <summary>Makes a client over links, which it owns unless <see cref="OwnedLinks"/> is set.</summary>
    /// <param name="writes">The way of writes; null where they go as reads do.</param>
    /// <param name="session">The session that the client shares with its links. If null, the client creates one.</param>
    internal QuicksilverClient(ILink link, QuicksilverClientOptions options, TimeProvider time, IWriteLink? writes = null, Session? session = null)
    {
        _link = link;
        OwnedLinks = writes is null ? link : new ClientLinks(link, session ?? new(time), writes);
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
    internal ReportingHost? Host { get; set; }

    internal ILoggerFactory Loggers { get; private set; } = NullLoggerFactory.Instance;

    internal bool HasNoCluster => _link is NoLink;

    /// <summary>True if answers come from another process, so that nothing else has their buffers.</summary>
    internal bool IsRemote => _link is LinkPair or GatewayLink;

    /// <summary>The connection through which the tables of this client follow their keys.</summary>
    internal ReaderConnection Readers
    {
        get
        {
            ObjectDisposedException.ThrowIf(Requests.IsClosed, this);
            return _readers?.Value ?? new(this, _link);
        }
    }

    /// <summary>Is disposed with the client. Null if the links belong to another client.</summary>
    internal IAsyncDisposable? OwnedLinks { get; init; }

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
        if (_readers is { IsValueCreated: true })
        {
            await _readers.Value.DisposeAsync().ConfigureAwait(false);
        }

        if (Reports is not null)
        {
            await Reports.StopAsync().ConfigureAwait(false);
        }

        if (OwnedLinks is not null)
        {
            await OwnedLinks.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>As <see cref="DisposeAsync"/>, and blocks until the connections are closed.</summary>
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();

    private static (QuicksilverClientOptions, ClientLinks) Connect(QuicksilverClientOptions resolved, TimeProvider time, ILoggerFactory loggers) =>
        (resolved, ClientLinks.ForClient(resolved, time, loggers));
}
