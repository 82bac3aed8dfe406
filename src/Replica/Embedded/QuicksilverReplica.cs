using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// A replica in this process, with the SDK over it. Owned by a host: <see cref="StartAsync"/>, <see cref="StopAsync"/>, and
/// <see cref="DisposeAsync"/>, once each and in this order; reads and writes wait for the start up to their deadline, and go on until it is disposed.
/// </summary>
internal sealed partial class QuicksilverReplica : IQuicksilverReplica, IHostedService, IStartsEarly, IAsyncDisposable, IDisposable
{
    /// <summary>How often a start looks whether there is data.</summary>
    private static readonly TimeSpan LookPeriod = TimeSpan.FromMilliseconds(20);

    private readonly RuntimeSettings _settings;
    private readonly TimeSpan _startTimeout;
    private readonly TimeProvider _time;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly LocalLink _link;
    private readonly QuicksilverClient _client;
    private readonly ConcurrentDictionary<KeyspaceName, LocalKeyspace> _keyspaces = new();
    private PeerTransport? _transport;
    private NodeRuntime? _engines;
    private readonly Lazy<Task> _earlyStart;
    private int _isStarted;
    private int _isDisposed;

    /// <summary>Checks the options; does nothing before it is started. Throws <see cref="ConfigurationException"/>.</summary>
    public QuicksilverReplica(QuicksilverReplicaOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (OrleansTransport.Current is null)
        {
            throw OrleansTransport.Unsupported("The embedded replica needs it: use the client with UseHttp, or remove that setting.");
        }

        _settings = options.ToSettings();
        _startTimeout = options.StartTimeout;
        _time = time;
        _loggers = loggers;
        _logger = loggers.CreateLogger<QuicksilverReplica>();
        _link = new(time);
        _earlyStart = new(() => Task.Run(() => StartOnceAsync(CancellationToken.None)));

        // The link to the upstream merges commits; two mergers one behind the other would only wait for each other. Reads make no calls.
        _client = new(_link, new() { Deadline = options.Deadline, MergeCommits = false, MergeReads = false }, time);
        _client.SessionState.Writer = () => _transport is null ? null : Author.Of(_transport.Current.Name);
        var reporting = new QuicksilverClientOptions
        {
            InstanceName = options.InstanceName, ReportPeriod = options.ReportPeriod, Host = options.Host,
            ReportRequests = options.ReportRequests, AllowStaleWhenCutOff = options.AllowStaleWhenCutOff,
        };
        _client.ServeApplication(reporting, loggers);
        _client.Reports = options.ReportState ? new(_client, reporting, _logger, new ReplicaReports(this)) : null;
    }

    /// <inheritdoc/>
    public ICatalog Catalog => _client.Catalog;

    /// <inheritdoc/>
    public SessionToken? Session
    {
        get => _client.Session;
        set => _client.Session = value;
    }

    /// <inheritdoc/>
    public NodeStatus? Status => Engines?.Monitor.Status;

    ReplicaStatus? IQuicksilverReplica.Status =>
        Status is { } node ? new(node.Position, node.LagRevisions, node.Lag, node.State, node.Condition) : null;

    /// <inheritdoc/>
    public string? NotReady => Engines is { } engines ? engines.Monitor.NotReady : "the embedded replica is not running";

    /// <summary>The engines, from the start until the replica is disposed.</summary>
    internal NodeRuntime? Engines => Volatile.Read(ref _engines);

    /// <summary>Fills the row cache; null before the start. On other nodes the reads do that themselves.</summary>
    internal RowAdmitter? Admitter { get; private set; }

    /// <inheritdoc/>
    public ILocalKeyspace Keyspace(string name) => _keyspaces.GetOrAdd(
        KeyspaceName.Parse(name), static (name, replica) => new(name, replica, (KeyspaceClient)replica._client.Keyspace(name.Value), replica._client.SessionState), this);

    IKeyspace IQuicksilverClient.Keyspace(string name) => Keyspace(name);

    /// <summary>
    /// The newest View, for an eventual read; the caller disposes it. Throws <see cref="QuicksilverException"/> (Unavailable), and
    /// <see cref="ObjectDisposedException"/> once the replica is disposed.
    /// </summary>
    internal View AcquireView()
    {
        var store = ReadableStore();
        try
        {
            return store.AcquireView();
        }
        catch (ObjectDisposedException)
        {
            throw NotRunning();
        }
    }

    /// <summary>The same without a reference: see <see cref="NodeStore.PeekView"/>.</summary>
    internal View PeekView() => ReadableStore().PeekView() ?? throw NotRunning();

    private NodeStore ReadableStore()
    {
        var engines = Engines ?? throw NotRunning();
        if (engines.Node.IsEmpty)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{ReadHandler.NoData}.");
        }

        if (engines.Role.Withheld is { } why)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"The embedded replica cannot serve reads: {why}.");
        }

        return engines.Store;
    }

    private Exception NotRunning() => Volatile.Read(ref _isDisposed) != 0 ? new ObjectDisposedException(nameof(QuicksilverReplica)) : NotStarted();

    internal static QuicksilverException NotStarted(Exception? inner = null) => new(
        QuicksilverErrorCode.Unavailable, "The embedded replica has not started. Start the host that it is registered in (IHostedService).", WriteOutcome.NotCommitted, inner);

    /// <summary>
    /// Opens the data directory and begins to pull; a replica without data waits for it, at most <see cref="QuicksilverReplicaOptions.StartTimeout"/>.
    /// Does not wait for the hub otherwise. Throws <see cref="StorageException"/> where the directory cannot be used; nothing is left running or locked
    /// then.
    /// </summary>
    public Task StartAsync(CancellationToken cancellationToken) =>
        _earlyStart.IsValueCreated ? _earlyStart.Value.WaitAsync(cancellationToken) : StartOnceAsync(cancellationToken);

    Task IStartsEarly.EnsureStartedAsync() =>
        _earlyStart.IsValueCreated || Volatile.Read(ref _isStarted) == 0 ? _earlyStart.Value : Task.CompletedTask;

    private async Task StartOnceAsync(CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) != 0, this);
        if (Interlocked.Exchange(ref _isStarted, 1) != 0)
        {
            throw new InvalidOperationException("The embedded replica was already started. A stopped one cannot be restarted; create another.");
        }

        // Not on the caller's thread, nor in its context: opening reads the disk, and what is started goes on for long.
        var engines = await Task.Run(() => OpenAsync(), CancellationToken.None).ConfigureAwait(false);
        var isEmpty = engines.Store.Progress.Cluster.IsNone;
        Admitter = new(engines.Store, _time);
        Volatile.Write(ref _engines, engines);
        if (Volatile.Read(ref _isDisposed) != 0 && Interlocked.Exchange(ref _engines, null) is { } unwanted)
        {
            // Disposed while it started, and nobody else has them.
            Admitter.Dispose();
            await unwanted.DisposeAsync().ConfigureAwait(false);
        }

        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) != 0, this);
        _link.Open(engines.Answers.Calls, _settings);
        LogStarted(_settings.NodeId.Value, _settings.DataDirectory, engines.Store.Progress.Position.Revision.Value);
        if (isEmpty)
        {
            await WaitForDataAsync(engines, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Takes the directory, opens the store and begins to pull. Where it throws, nothing is left running or locked.</summary>
    private async Task<NodeRuntime> OpenAsync()
    {
        _transport ??= _settings.Certificate is { } files ? ClientCertificate.Load(files.Certificate, _time, _loggers, files.Key, files.Authorities) : null;
        if (_transport?.Current.Name is { } name && !name.MayPullAs(_settings.NodeId))
        {
            throw new ConfigurationException(
                nameof(QuicksilverReplicaOptions.NodeId), _settings.NodeId.Value, $"the certificate is for {name}: use '{name.Name}', or a name that begins with '{name.Name}-'.");
        }

        var settings = _settings with { Link = _settings.Link with { Transport = _transport } };
        var directory = DataDirectory.Take(settings.DataDirectory);
        NodeStore? store = null;
        NodeRuntime? engines = null;
        try
        {
            store = NodeRuntime.OpenStore(settings, directory);
            var role = new ReplicaRole(settings, store, new(() => settings.Upstreams, IsDownstream: _ => false, Region: null), _time, _loggers);
            engines = new(settings, directory, role, downstreams: null, _time, _loggers);

            // TryGet needs the rings of each View, and must not allocate to read them.
            store.Prepare = view => role.Node.Rings.Of(view);
            engines.Start();
            return engines;
        }
        catch
        {
            if (engines is not null)
            {
                await engines.DisposeAsync().ConfigureAwait(false);
            }
            else
            {
                store?.Dispose();
                directory.Dispose();
            }

            throw;
        }
    }

    private async Task WaitForDataAsync(NodeRuntime engines, CancellationToken cancellation)
    {
        for (var start = _time.GetTimestamp(); engines.Monitor.NotReady is { } reason; await Task.Delay(LookPeriod, _time, cancellation).ConfigureAwait(false))
        {
            if (_time.GetElapsedTime(start) >= _startTimeout)
            {
                LogNoData(_startTimeout.TotalSeconds, reason, engines.Monitor.State);
                return;
            }
        }
    }

    /// <summary>Stops pulling, and ends watches' waits for a change. Reads and writes go on until the replica is disposed.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await StopReportsAsync().ConfigureAwait(false);
        if (Engines is { } engines)
        {
            await engines.StopAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>The last reports need the store and the upstream.</summary>
    private Task StopReportsAsync() => _client.Reports?.StopAsync() ?? Task.CompletedTask;

    /// <summary>Ends all calls and closes the store. Safe to call more than once.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
        {
            return;
        }

        await StopReportsAsync().ConfigureAwait(false);

        // First nobody new gets in, then those inside are let go.
        var engines = Interlocked.Exchange(ref _engines, null);
        await _client.DisposeAsync().ConfigureAwait(false);
        if (engines is not null)
        {
            Admitter?.Dispose();
            await engines.DisposeAsync().ConfigureAwait(false);
        }

        _transport?.Dispose();
    }

    /// <summary>As <see cref="DisposeAsync"/>, and blocks until the replica has stopped.</summary>
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();

    [LoggerMessage(1, LogLevel.Information, "Embedded replica {Node} uses data directory {Directory} (revision {Revision})")]
    private partial void LogStarted(string node, string directory, long revision);

    [LoggerMessage(2, LogLevel.Warning, "Embedded replica has no data after {Seconds} s (StartTimeout); starting the application anyway: {Reason}. State: {State}. Check Upstreams")]
    private partial void LogNoData(double seconds, string reason, string state);
}
