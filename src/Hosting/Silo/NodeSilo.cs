using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Runtime;
using Orleans.Runtime.Hosting;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// The Orleans silo of a node, with its gateway. It is an Orleans cluster of its own (<see cref="SiloTable"/>).
/// See docs/internals/design/orleans.md.
/// </summary>
internal sealed class NodeSilo : IAsyncDisposable
{
    private readonly NodeSettings _settings;
    private readonly NodeEngines _engines;
    private readonly TimeProvider _time;
    private readonly ILoggerFactory _loggers;
    private readonly SiloFault _fault = new();
    private volatile Running? _running;

    private sealed record Running(IHost Host, NodeDirectory Nodes, INodeServiceClient Services);

    public NodeSilo(NodeSettings settings, NodeEngines engines, TimeProvider time, ILoggerFactory loggers)
    {
        (_settings, _engines, _time, _loggers) = (settings, engines, time, loggers);
    }

    /// <summary>What answers the SDK, for the grains and for the HTTP port.</summary>
    public NodeAnswers Answers => _engines.Answers;

    /// <summary>Another hub member, if it can be called now.</summary>
    public Peer? FindPeer(NodeId node) => _running is { } silo ? silo.Nodes.Current(node, silo.Services) : null;

    /// <summary>Completes with the first failure of the silo.</summary>
    public Task<Exception> Fault => _fault.Fault;

    public IServiceProvider Services => _running!.Host.Services;

    /// <summary>Starts the silo; the gateway is open on return. If it throws, this must still be disposed.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        OrleansInternals.Check();
        var details = new SiloDetails(_settings);
        var host = Build(details);
        var services = host.Services.GetRequiredService<INodeServiceClient>();
        _running = new(host, host.Services.GetRequiredService<NodeDirectory>(), services);
        _engines.Peers.Links.Open(services.On(details.SiloAddress).GetGrainId().Type);

        // A silo that ends by itself while it starts does not say so to its host, which would wait for minutes.
        var starting = host.StartAsync(cancellation);
        if (await Task.WhenAny(starting, Fault) == Fault && !starting.IsCompleted)
        {
            throw await Fault;
        }

        await starting;
    }

    private IHost Build(SiloDetails details)
    {
        // Empty: no configuration files, no watchers, no signal handlers.
        var builder = Host.CreateEmptyApplicationBuilder(new() { DisableDefaults = true, ApplicationName = "quicksilver" });
        builder.Services.Replace(ServiceDescriptor.Singleton<IHostLifetime, OwnedHostLifetime>());
        builder.Services.AddSingleton(_loggers);
        builder.Services.AddSingleton(_time);
        builder.Services.AddSingleton<IFatalErrorHandler>(_fault);
        builder.Services.AddSingleton<ILocalSiloDetails>(details);
        builder.Services.AddSingleton<IMembershipTable>(new SiloTable());
        builder.Services.AddSingleton(Answers);
        builder.Services.AddSingleton(Answers.Commits);
        builder.Services.AddSingleton(Answers.Calls);
        builder.Services.AddSingleton(_settings).AddSingleton<AdminTargets>().AddSingleton<AdminArguments>().AddSingleton<AdminLog>();
        builder.Services.AddSingleton<AdminHandler>().AddSingleton<IAdminCalls>(services => services.GetRequiredService<AdminHandler>());
        builder.Services.AddSingleton<GatewayCallers>();
        CallGate.AddTo(builder.Services);
        _engines.AddTo(builder.Services);
        SharedSerializer.OfSilos.AddTo(builder.Services);
        builder.UseOrleans(Configure);
        new SteadyTime(_time).AddTo(builder.Services);
        return builder.Build();
    }

    private void Configure(ISiloBuilder silo)
    {
        var (settings, cluster) = (_settings, new ClusterOptions { ServiceId = NodeHost.ServiceId, ClusterId = _settings.Region.Value });
        silo.Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = (cluster.ServiceId, cluster.ClusterId));
        silo.Configure<SiloOptions>(o => o.SiloName = settings.NodeId.Value);
        silo.ConfigureEndpoints(settings.Address, settings.Ports.Silo, settings.Ports.Gateway, listenOnAnyHostAddress: false);
        silo.Configure<EndpointOptions>(o => (o.SiloListeningEndpoint, o.GatewayListeningEndpoint) =
            (new(settings.Listening, settings.Ports.Silo), new(settings.Listening, settings.Ports.Gateway)));
        silo.Configure<ClusterMembershipOptions>(o => (o.LivenessEnabled, o.UseLivenessGossip) = (false, false));
        silo.Configure<SiloMessagingOptions>(o =>
        {
            // Grain services have one of their own, of 30 s, as all that silos ask each other.
            o.ResponseTimeout = o.SystemResponseTimeout = TimeSpan.FromSeconds(5);
            o.CancelRequestOnTimeout = true;
            o.MaxMessageBodySize = Limits.MaxMessageBytes;
            o.MaxMessageHeaderSize = Limits.MaxMessageHeaderBytes;
        });
        NodeSecurity.SecureSilo(silo, settings, _time);
        silo.AddIncomingGrainCallFilter<ExternalCallerFilter>();
        silo.AddGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY, static (_, _) => new EmptyGrainDirectory());

        // By default it has room for a million grains of other silos, which every garbage collection would look through.
        silo.Configure<GrainDirectoryOptions>(o => o.CacheSize = 1_000);
        silo.Services.AddSingleton(provider => new NodeDirectory(
            settings.NodeId, provider.GetRequiredService<IClusterMembershipService>(), provider.GetRequiredService<IGrainFactory>(),
            _engines.Peers.Links));
        silo.Services.AddPlacementDirector<NodePlacement, NodePlacementDirector>();
        silo.AddGrainService<NodeService>();
        silo.Services.AddSingleton<INodeServiceClient, NodeServiceClient>();
        silo.Services.AddSingleton<NodeSurvey>();
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            provider => new OverviewKeeper(provider.GetRequiredService<IGrainFactory>(), _time) { Loops = _engines.Node.Store.Loops });
        silo.UseGatewayHello(new(cluster.ClusterId, cluster.ServiceId, settings.NodeId, settings.Region, settings.Role, settings.GatewayNames), _time);
        silo.Configure<SiloConnectionOptions>(o => o.ConfigureGatewayInboundConnection(connections =>
        {
            var frames = ActivatorUtilities.CreateInstance<GatewayFrames>(connections.ApplicationServices);
            connections.Use(next => context => frames.HandleAsync(context, next));
        }));
    }

    public Task StopAsync(CancellationToken cancellation) => _running?.Host.StopAsync(cancellation) ?? Task.CompletedTask;

    public ValueTask DisposeAsync() => (_running?.Host as IAsyncDisposable)?.DisposeAsync() ?? ValueTask.CompletedTask;
}
