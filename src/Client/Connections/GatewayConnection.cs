using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// One session with one gateway: an Orleans client of its own, in a nested host, so that nothing of a lost session lives on; and the heartbeat that
/// finds out when it is lost.
/// </summary>
/// <param name="gateway">The address that was configured, which the session is called by.</param>
/// <param name="endpoint">Where the gateway answered.</param>
internal sealed partial class GatewayConnection(
    string gateway, IPEndPoint endpoint, GatewayHello hello, GatewayLinkOptions options, TimeProvider time, ILoggerFactory loggers) : IGatewayConnection
{
    /// <summary>How long the Orleans client may take to stop, and again to be disposed.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private readonly ILogger _logger = loggers.CreateLogger<GatewayConnection>();
    private readonly ConcurrentDictionary<ConnectionContext, byte> _connections = new();

    // Not disposed: callbacks of calls may still register or run after this is closed. It holds nothing that has to be given back.
    private readonly CancellationTokenSource _lost = new();
    private IHost? _host;
    private Task _heartbeat = Task.CompletedTask;

    /// <inheritdoc/>
    public async Task<LinkSession> OpenAsync(CancellationToken stop)
    {
        _host = Build();
        await StartAsync(_host, stop).ConfigureAwait(false);
        var grains = _host.Services.GetRequiredService<IGrainFactory>();

        // A gateway takes connections before its silo is active. The client knows of no grains then, and this throws, as every call would.
        var cluster = grains.GetGrain<IClusterGrain>(0);
        _heartbeat = HeartbeatAsync(cluster);
        return new(new GrainCalls(grains), hello, gateway, _lost.Token) { Transport = options.Transport };
    }

    /// <inheritdoc/>
    public void Drop() => _ = LoseAsync();

    private IHost Build()
    {
        // Empty: no configuration files, no watchers, no signal handlers beside those of the process.
        var builder = Host.CreateEmptyApplicationBuilder(new() { DisableDefaults = true });
        builder.Services.Replace(ServiceDescriptor.Singleton<IHostLifetime, OwnedHostLifetime>());
        builder.Services.AddSingleton<ILoggerFactory>(new NestedHostLoggers(loggers));
        builder.Services.TryAddSingleton(time);
        SharedSerializer.OfClients.AddTo(builder.Services);

        // What the gateway calls itself, where it says so; the connection goes where the answer came from.
        var name = hello.Gateways is [var own, ..] && IPEndPoint.TryParse(own, out var parsed) ? parsed : endpoint;
        builder.UseOrleansClient(client => client
            .Configure<ClusterOptions>(o =>
            {
                o.ClusterId = hello.OrleansClusterId;
                o.ServiceId = hello.OrleansServiceId;
            })
            .UseStaticClustering(name)
            .UseConnectionRetryFilter((_, _) => Task.FromResult(false))
            .Configure<ConnectionOptions>(o => o.OpenConnectionTimeout = options.ProbeTimeout)
            .Configure<ClientMessagingOptions>(o =>
            {
                o.ResponseTimeout = options.ResponseTimeout;
                o.CancelRequestOnTimeout = true;
                o.MaxMessageBodySize = Limits.MaxMessageBytes;
                o.MaxMessageHeaderSize = Limits.MaxMessageHeaderBytes;
            })
            .Configure<ClientConnectionOptions>(o => o.ConfigureConnection(connection =>
            {
                connection.Use(next => context => HoldAsync(context, next));
                if (options.Transport is { } transport)
                {
                    connection.UsePeerTls(transport, Probe.JudgeGateway);
                }
            }))
            .AddClusterConnectionLostHandler((_, _) => Drop()));
        MappedConnectionFactory.Wrap(builder.Services, endpoint);
        builder.Services.Configure<TypeManifestOptions>(AddCopier);
        return builder.Build();
    }

    [DynamicDependency(DynamicallyAccessedMemberTypes.All, typeof(TraceOnlyContext<,>))]
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The dependency keeps all members of the copier.")]
    private static void AddCopier(TypeManifestOptions options) => options.Copiers.Add(typeof(TraceOnlyContext<,>));

    private async Task HoldAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        _connections.TryAdd(connection, 0);
        try
        {
            // Orleans tells the calls that were on it later, and refuses one that is made then at once, which a write must not be.
            using var closed = connection.ConnectionClosed.Register(Drop);
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            _connections.TryRemove(connection, out _);
            Drop();
        }
    }

    /// <summary>
    /// Starts the Orleans client. Once it is connected it waits for the manifest of the cluster, without a token and without end: what bounds it is the
    /// time, and that its connection is still there.
    /// </summary>
    private async Task StartAsync(IHost host, CancellationToken stop)
    {
        // What is done here before it goes to the network, services and their compilation, is not the gateway's time.
        using var late = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_lost.Token, stop, late.Token);
        var started = host.StartAsync(limit.Token);
        started.ObserveException();
        late.CancelAfter(options.ConnectTimeout);
        try
        {
            await started.WaitAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (limit.IsCancellationRequested)
        {
            throw new TimeoutException(
                late.IsCancellationRequested ? $"no call could be made within {options.ConnectTimeout.TotalSeconds:0.#} s" : "its connection ended before a call could be made", e);
        }
    }

    private async Task HeartbeatAsync(IClusterGrain cluster)
    {
        await Heartbeat.RunAsync(cluster.Ping, options, time, _lost.Token).ConfigureAwait(false);
        await LoseAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Ends the calls of the session. A call in flight tells the far side, through a client that may be closed already, and then its callback throws:
    /// that must not end whoever calls this. The callbacks run on another thread: they must not run inside a handler of Orleans.
    /// </summary>
    private async Task LoseAsync()
    {
        try
        {
            await _lost.CancelAsync().ConfigureAwait(false);
        }
        catch (AggregateException e)
        {
            LogClosing(e.GetBaseException().Message);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        // Order matters: first the calls end, then the connections. In an orderly stop Orleans closes those itself, and would warn of each that was cut.
        var wasLost = _lost.IsCancellationRequested;
        await LoseAsync().ConfigureAwait(false);
        await _heartbeat.ConfigureAwait(false);
        if (_host is not { } host)
        {
            return;
        }

        if (wasLost)
        {
            Cut();
        }

        using var grace = new CancellationTokenSource(CloseTimeout, time);
        await EndAsync(() => host.StopAsync(grace.Token)).ConfigureAwait(false);

        // One that was still being made when the session was lost.
        Cut();
        await EndAsync(() => host is IAsyncDisposable disposable ? disposable.DisposeAsync().AsTask() : Task.Run(host.Dispose)).ConfigureAwait(false);
    }

    /// <summary>One step of closing, in bounded time: an Orleans client whose start was given up may never end it.</summary>
    private async Task EndAsync(Func<Task> end)
    {
        try
        {
            // On a thread of its own: whatever it does before its first wait must not hold the link.
            await Task.Run(end).WaitOrAbandonAsync(CloseTimeout * 2, time, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            LogClosing(e.Message);
        }
    }

    private void Cut()
    {
        foreach (var connection in _connections.Keys)
        {
            connection.Abort(new ConnectionAbortedException("The connection is lost."));
        }
    }

    [LoggerMessage(4, LogLevel.Debug, "Closing a lost connection failed: {Why}")]
    private partial void LogClosing(string why);
}
