using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// One running node: engines below, an Orleans silo and an HTTP port above. Storage and Raft start before the silo and stop after it.
/// </summary>
internal sealed partial class NodeHost : IAsyncDisposable
{
    internal const string ServiceId = "quicksilver";

    /// <summary>How long a stop takes at most, all of it: supervisors kill what takes longer.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(20);

    private readonly NodeEngines _engines;
    private readonly WebApplication _app;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly NodeSilo _silo;
    private long? _stopping;

    private NodeHost(NodeSettings settings, NodeEngines engines, NodeSilo silo, WebApplication app, TimeProvider time, ILoggerFactory loggers)
    {
        _time = time;
        _silo = silo;
        Fault = Task.WhenAny(engines.Fault, silo.Fault).Unwrap();
        Settings = settings;
        _engines = engines;
        _app = app;
        _loggers = loggers;
        _logger = loggers.CreateLogger<NodeHost>();
    }

    public NodeSettings Settings { get; }

    /// <summary>Completes with the first failure after which this node must stop.</summary>
    public Task<Exception> Fault { get; }

    /// <summary>The services of the node's silo.</summary>
    public IServiceProvider Services => _silo.Services;

    internal IServiceProvider HttpServices => _app.Services;

    internal Storage.NodeStore Store => _engines.Node.Store;

    internal NodeEngines Engines => _engines;

    public NodeStatus Status => _engines.Monitor.Status;

    /// <summary>Why this node should get no requests now; null while it is ready. As <c>/healthz/ready</c> says it.</summary>
    public string? NotReady => _engines.Monitor.NotReady;

    /// <summary>All ports of a node, with the settings that name them.</summary>
    internal static IEnumerable<(string Setting, IPEndPoint Endpoint)> PortsOf(NodeSettings settings)
    {
        string Name(Setting ofNode, Setting ofDevelopment) => (settings.IsOfDevelopment ? ofDevelopment : ofNode).Name;
        IPEndPoint At(int port) => new(settings.Listening, port);
        yield return (Name(KnownSettings.GatewayPort, KnownSettings.DevelopmentGatewayPort), At(settings.Ports.Gateway));
        yield return (Name(KnownSettings.SiloPort, KnownSettings.DevelopmentSiloPort), At(settings.Ports.Silo));
        yield return (Name(KnownSettings.HttpPort, KnownSettings.DevelopmentHttpPort), At(settings.Ports.Http));
        if (settings.Consul is { } consul)
        {
            yield return (KnownSettings.ConsulPort.Name, At(consul.Port));
        }

        if (settings.RaftEndpoint is { } raft)
        {
            yield return (Name(KnownSettings.HubMembers, KnownSettings.DevelopmentRaftPort), raft);
        }
    }

    /// <summary>
    /// Starts a node. Throws <see cref="PortInUseException"/>, <see cref="Storage.StorageException"/> or what the silo threw;
    /// nothing is left running or locked then.
    /// </summary>
    public static async Task<NodeHost> StartAsync(NodeSettings settings, TimeProvider time, Action<ILoggingBuilder> logging, CancellationToken cancellation)
    {
        var hasRun = DataDirectory.WasTaken(settings.DataDirectory);
        var loggers = LoggerFactory.Create(logging);
        NodeEngines? engines = null;
        PeerTransport? transport = null;
        StartingServer? starting = null;
        try
        {
            await PortCheck.RequireAsync([.. PortsOf(settings)], hasRun, time, loggers.CreateLogger<NodeHost>(), cancellation);
            transport = await NodeSecurity.LoadAsync(settings, hasRun, time, loggers, cancellation);
            settings = settings with { Transport = transport };
            var http = new HttpPort(settings, time);
            starting = new(settings, http, time, loggers);
            NodeSilo? silo = null;
            engines = await NodeEngines.OpenAsync(settings, peer => silo?.FindPeer(peer), time, loggers, starting.Report, cancellation);
            starting.Report("opening its gateway");
            silo = new NodeSilo(settings, engines, time, loggers);
            var app = Build(settings, engines, silo, http, time, logging);
            try
            {
                engines.Monitor.IsWarmingUp = WarmUp.IsDue(settings, engines);
                starting.ReleaseGateway();
                await silo.StartAsync(cancellation);
                await app.StartAsync(cancellation);
                await starting.DisposeAsync();
                starting = null;
                engines.StartWork(silo.Services.GetRequiredService<IGrainFactory>());
                if (engines.Monitor.IsWarmingUp)
                {
                    await WarmUp.RunAsync(settings, WarmUp.Limit, time, loggers.CreateLogger<NodeHost>(), cancellation);
                    engines.Monitor.IsWarmingUp = false;
                }

                return new(settings, engines, silo, app, time, loggers);
            }
            catch
            {
                await StepAsync("services", 0.5 * StopTime, _ => DisposeAsync(silo, app), time, loggers.CreateLogger<NodeHost>());
                throw;
            }
        }
        catch
        {
            await (starting?.DisposeAsync() ?? ValueTask.CompletedTask);
            if (engines is not null)
            {
                await engines.DisposeAsync();
            }

            transport?.Dispose();
            await StepAsync("log export", 0.1 * StopTime, _ => Task.Run(loggers.Dispose, CancellationToken.None), time, loggers.CreateLogger<NodeHost>());
            throw;
        }
    }

    /// <summary>The web host blocks while it flushes metrics to a collector, and the silo must not wait for that.</summary>
    private static Task DisposeAsync(NodeSilo silo, WebApplication app) =>
        Task.WhenAll(Task.Run(() => app.DisposeAsync().AsTask()), silo.DisposeAsync().AsTask());

    private static WebApplication Build(NodeSettings settings, NodeEngines engines, NodeSilo silo, HttpPort http, TimeProvider time, Action<ILoggingBuilder> logging)
    {
        // Empty: no configuration files, no watchers (one over the data directory cost 6 % of the processor), no signal handlers.
        var builder = WebApplication.CreateEmptyBuilder(new()
        {
            ApplicationName = "quicksilver", EnvironmentName = Environments.Production, ContentRootPath = AppContext.BaseDirectory,
        });
        builder.Services.Replace(ServiceDescriptor.Singleton<IHostLifetime, OwnedHostLifetime>());
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = TimeSpan.FromSeconds(20));
        logging(builder.Logging);

        http.Serve(builder, isNode: true);
        settings.Consul?.Listen(builder, settings, time);
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton(time);
        GrpcHealth.AddTo(builder.Services, () => engines.Monitor.NotReady is null, time);
        builder.Services.AddQuicksilverApi(services => new ApiNode(settings, engines, silo.Answers.Calls, time, services.GetRequiredService<ILoggerFactory>()));
        builder.Services.AddSingleton<Func<IAdminNode>>(() => silo.Services.GetRequiredService<AdminHandler>());
        MetricsRoute.Add(builder, settings, engines);

        var app = builder.Build();
        settings.Consul?.Map(app, engines, time);
        app.MapQuicksilverApi();

        // After the API, whose requests need no route. By default it would come first.
        app.UseRouting();
        app.MapGrpcService<GrpcHealth>();
        app.MapGrpcService<AdminService>();
        var login = new LoginRoute(engines.Node, app.Services.GetRequiredService<HttpApi>());
        app.MapMethods(LoginRoute.Path, Health.Methods, login.AnswerAsync);
        app.MapPost(JoinRequest.Path, ActivatorUtilities.CreateInstance<JoinRoute>(app.Services, engines).AnswerAsync);
        Func<IGrainFactory> grains = () => silo.Services.GetRequiredService<IGrainFactory>();
        var machines = ActivatorUtilities.CreateInstance<MachineRoutes>(app.Services, settings, engines.Joining, engines.Node, grains);
        app.MapGet(AdmissionRequest.Path, machines.AuthoritiesAsync);
        app.MapPost(AdmissionRequest.Path, machines.AdmitAsync);
        app.MapPost(AdmissionRequest.RenewalPath, machines.RenewAsync);
        app.MapGet(HubStanding.Path, new StandingRoute(engines, app.Services.GetRequiredService<HttpApi>()).AnswerAsync);
        app.MapMethods(Health.LivePath, Health.Methods, Health.LiveAsync);
        app.MapMethods(Health.ReadyPath, Health.Methods, context => Health.ReadyAsync(context, settings, engines.Monitor.NotReady));
        MetricsRoute.Map(app, settings);
        return app;
    }

    /// <summary>
    /// Stops in order: writes end first (drained, leadership handed over), then the silo leaves, then storage closes.
    /// </summary>
    public async Task StopAsync()
    {
        if (_stopping is not null)
        {
            return;
        }

        _stopping = _time.GetTimestamp();
        await StepAsync("writes", 0.4 * StopTime, _engines.StopTakingAsync);
        await StepAsync("silo", 0.3 * StopTime, stop => Task.WhenAll(_app.StopAsync(stop), _silo.StopAsync(stop)));
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await StepAsync("services", 0.05 * StopTime, _ => DisposeAsync(_silo, _app));

        // What the steps before left over is for storage, and no less than their limits leave: this machine may have held them up for longer.
        var left = StopTime - _time.GetElapsedTime(_stopping!.Value);
        await StepAsync("storage", left > 0.2 * StopTime ? left : 0.2 * StopTime, async _ => await _engines.DisposeAsync());
        Settings.Transport?.Dispose();
        await StepAsync("log export", 0.1 * StopTime, _ => Task.Run(_loggers.Dispose, CancellationToken.None));
    }

    private Task StepAsync(string name, TimeSpan limit, Func<CancellationToken, Task> step) => StepAsync(name, limit, step, _time, _logger);

    /// <summary>
    /// Whatever one step of stopping meets, and however long it would take, the next ones follow: above all the store must be closed and its lock given
    /// back. A step is asked to end after three quarters of its time, and left behind after all of it.
    /// </summary>
    private static async Task StepAsync(string name, TimeSpan limit, Func<CancellationToken, Task> step, TimeProvider time, ILogger logger)
    {
        using var grace = new CancellationTokenSource(0.75 * limit, time);
        var running = Task.Run(() => step(grace.Token), CancellationToken.None);
        try
        {
            await running.WaitAsync(limit, time);
        }
        catch (TimeoutException) when (!running.IsCompleted)
        {
            LogStopSlow(logger, name, limit.TotalSeconds);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            LogStopFailed(logger, e.Message);
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "Shutdown step failed: {Why}. No data is lost; report it if it repeats")]
    private static partial void LogStopFailed(ILogger logger, string why);

    [LoggerMessage(2, LogLevel.Warning, "Shutdown step '{Step}' did not end within {Seconds:0.#} s; continuing without it. No data is lost")]
    private static partial void LogStopSlow(ILogger logger, string step, double seconds);
}
