using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;

namespace Quicksilver.Testing;

/// <summary>
/// A real hub of one node in this process, on free loopback ports and in a temporary directory, without TLS. Any number of servers can run at the same
/// time. Do not start, stop or dispose of one server from two callers at once.
/// </summary>
public sealed class QuicksilverTestServer : IAsyncDisposable
{
    /// <summary>For machines that run many tests at once.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly PortLease _ports;
    private readonly NodeSettings _settings;
    private readonly Action<ILoggingBuilder> _logging;
    private readonly Lazy<QuicksilverClient> _client;
    private NodeHost? _node;
    private bool _isDisposed;

    private QuicksilverTestServer(PortLease ports, NodeSettings settings, Action<ILoggingBuilder> logging)
    {
        _ports = ports;
        _settings = settings;
        _logging = logging;
        _client = new(() => new(
            new() { Gateways = { Gateway }, Deadline = Patience, ReportState = false }, TimeProvider.System, NullLoggerFactory.Instance));
    }

    internal NodeHost Node => _node ?? throw new InvalidOperationException("The server is stopped.");

    /// <summary>The value for <c>ConnectionStrings:quicksilver</c>. It stays the same across restarts.</summary>
    public string ConnectionString => $"http://127.0.0.1:{_settings.Ports.Http}";

    /// <summary>The address of the HTTP and gRPC API.</summary>
    public Uri Endpoint => new(ConnectionString);

    /// <summary><c>HOST:PORT</c> for the .NET client, an embedded replica and <c>qs</c>.</summary>
    public string Gateway => _settings.GatewayText;

    /// <summary>The temporary directory, which is deleted with the server.</summary>
    public string DataDirectory => _settings.DataDirectory;

    /// <summary>A client that the server owns. It reconnects after a restart; its operations wait up to 60 s.</summary>
    public IQuicksilverClient Client
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _client.Value;
        }
    }

    /// <summary>Starts an empty hub that logs nothing, and returns when it is ready.</summary>
    public static Task<QuicksilverTestServer> StartAsync(CancellationToken cancellation = default) =>
        StartAsync(logging => logging.SetMinimumLevel(LogLevel.None), cancellation);

    /// <summary>Starts an empty hub, and returns when it is ready. If it throws, nothing is left running or on disk.</summary>
    /// <param name="logging">Configures the log of the node; called more than once.</param>
    public static async Task<QuicksilverTestServer> StartAsync(Action<ILoggingBuilder> logging, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(logging);
        var ports = new PortLease();
        QuicksilverTestServer? server = null;
        try
        {
            server = new(ports, NewSettings(ports), logging);
            await server.RestartAsync(cancellation).ConfigureAwait(false);
            return server;
        }
        catch
        {
            if (server is not null)
            {
                await server.DisposeAsync().ConfigureAwait(false);
            }

            ports.Dispose();
            throw;
        }
    }

    /// <summary>Creates the keyspace if it is missing, and sets the keys in one transaction. Other keys stay.</summary>
    /// <remarks>A running application gets them a moment later: call <c>WaitForQuicksilverAsync</c> on its services.</remarks>
    /// <param name="keys">As many as fit a transaction: 10,000 keys and 4 MiB.</param>
    /// <returns>The revision from which the hub has them.</returns>
    public async Task<Revision> SeedAsync(string keyspace, IEnumerable<KeyValuePair<string, string>> keys, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        var client = Client;
        if (_node is null)
        {
            throw new InvalidOperationException($"The server is stopped. Call {nameof(RestartAsync)} first.");
        }

        Mutation[] puts = [.. keys.Select(pair => Mutation.Put(pair.Key, Encoding.UTF8.GetBytes(pair.Value)))];
        var created = await client.Catalog.CreateAsync(keyspace, cancellation: cancellation).ConfigureAwait(false);
        return (puts.Length == 0 ? created : await client.Keyspace(keyspace).CommitAsync([], puts, cancellation: cancellation).ConfigureAwait(false)).Revision;
    }

    /// <summary>As <see cref="SeedAsync"/>, with the keys that <c>qs import</c> makes of an appsettings.json or a .env file.</summary>
    /// <param name="prefix">Is put before each key, for example <c>base/</c>.</param>
    /// <exception cref="FormatException">The file is not valid; nothing was written.</exception>
    public Task<Revision> SeedFileAsync(string keyspace, string path, string prefix = "", CancellationToken cancellation = default) =>
        SeedAsync(keyspace, SeedFile.Read(path).Select(pair => KeyValuePair.Create(prefix + pair.Key, pair.Value)), cancellation);

    /// <summary>As <see cref="SeedAsync"/>, with one key for each feature flag of a file.</summary>
    /// <param name="path">An appsettings.json with the section <c>feature_management</c>, or a JSON object of flags by name.</param>
    /// <param name="prefix">Is put before each name.</param>
    /// <exception cref="FormatException">The file is not valid; nothing was written.</exception>
    public Task<Revision> SeedFlagsAsync(string keyspace, string path, string prefix = "", CancellationToken cancellation = default) =>
        SeedAsync(keyspace, SeedFile.ReadFlags(path).Select(pair => KeyValuePair.Create(prefix + pair.Key, pair.Value)), cancellation);

    /// <summary>Stops the node, so that connections are refused. Its data stays. Does nothing if it is stopped.</summary>
    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _node, null) is { } node)
        {
            await Task.Run(() => node.DisposeAsync().AsTask()).ConfigureAwait(false);
        }
    }

    /// <summary>Stops the node if it runs, starts it with the same data and ports, and returns when it is ready.</summary>
    public async Task RestartAsync(CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        await StopAsync().ConfigureAwait(false);

        // On the thread pool: the loops of the node must not run in the synchronization context of a test framework.
        var node = _node = await Task.Run(() => NodeHost.StartAsync(_settings, TimeProvider.System, _logging, cancellation), cancellation).ConfigureAwait(false);
        var start = TimeProvider.System.GetTimestamp();
        while (node.NotReady is { } reason)
        {
            if (node.Fault.IsCompleted)
            {
                throw new InvalidOperationException("The test server failed at its start.", await node.Fault.ConfigureAwait(false));
            }

            if (TimeProvider.System.GetElapsedTime(start) > Patience)
            {
                throw new TimeoutException($"The test server is not ready after {Patience.TotalSeconds} s: {reason}");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(10), cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Stops the node and deletes its directory.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
        {
            return;
        }

        if (_client.IsValueCreated)
        {
            await _client.Value.DisposeAsync().ConfigureAwait(false);
        }

        await StopAsync().ConfigureAwait(false);
        _ports.Dispose();
        Directory.Delete(DataDirectory, recursive: true);
    }

    private static NodeSettings NewSettings(PortLease ports)
    {
        var name = NodeId.Parse("hub-0");
        return new()
        {
            IsTestServer = true,
            Role = Core.NodeRole.Hub,
            NodeId = name,
            Region = RegionName.Parse("hub"),
            Ports = new(ports.Take(), ports.Take(), ports.Take()),
            HubMembers = [new(name, new(IPAddress.Loopback, ports.Take()))],
            DataDirectory = Directory.CreateTempSubdirectory("quicksilver-test-").FullName,

            // The defaults are for a node that has the machine to itself.
            BlockCacheBytes = 16 << 20,
            HotRows = 20_000,
        };
    }
}
