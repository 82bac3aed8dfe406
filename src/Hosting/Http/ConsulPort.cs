using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Api;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>The port for Consul's KV reads: its settings, and its place in the node's web server. It serves one keyspace, because Consul's clients cannot name one.</summary>
/// <param name="IsLinearizable">Whether the hub answers, and not this node.</param>
internal sealed record ConsulPort(int Port, KeyspaceName Keyspace, bool IsLinearizable = false)
{
    /// <summary>Null if the port is off. Throws <see cref="ConfigurationException"/>.</summary>
    public static ConsulPort? Read(IConfigurationSection section)
    {
        var port = section.Text(KnownSettings.ConsulPort);
        var keyspace = section.Text(KnownSettings.ConsulKeyspace);
        var reads = section.Text(KnownSettings.ConsulReads);
        var isLinearizable = reads?.ToUpperInvariant() switch
        {
            null or "LOCAL" => false,
            "LINEARIZABLE" => true,
            _ => throw new ConfigurationException(KnownSettings.ConsulReads.Name, reads, "use Local or Linearizable."),
        };
        if ((port ?? keyspace) is null && !isLinearizable)
        {
            return null;
        }

        if (!int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            || !KnownSettings.ConsulPort.Allows(number))
        {
            throw new ConfigurationException(
                KnownSettings.ConsulPort.Name, port, "set a port from 1 to 65535, such as 8500, or remove all settings of Consul.");
        }

        return KeyspaceName.TryParse(keyspace, out var name)
            ? new(number, name, isLinearizable)
            : throw new ConfigurationException(
                KnownSettings.ConsulKeyspace.Name, keyspace, "set the name of the keyspace that the port serves, such as 'routes'.");
    }

    /// <summary>Opens the port, secured as the HTTP port is.</summary>
    public void Listen(WebApplicationBuilder server, NodeSettings settings, TimeProvider time)
    {
        TokenRedaction.AddTo(server.Services);
        server.WebHost.ConfigureKestrel(
            kestrel => kestrel.Listen(settings.Listening, Port, listener => NodeSecurity.SecureHttp(listener, settings, time, "Consul")));
    }

    /// <summary>Takes all requests of the port. Must come before the other routes, which are not for it.</summary>
    public void Map(IApplicationBuilder app, NodeEngines engines, TimeProvider time)
    {
        var services = app.ApplicationServices;
        var api = new ConsulApi(
            Keyspace.Value, IsLinearizable, services.GetRequiredService<IApiNode>(), new Node(engines),
            services.GetRequiredService<HttpApi>(), services.GetRequiredService<AnswerMemory>(),
            services.GetRequiredService<IHostApplicationLifetime>(), time);
        app.Use(next => context => context.Connection.LocalPort == Port ? api.HandleAsync(context) : next(context));
    }

    private sealed class Node(NodeEngines engines) : IConsulNode
    {
        private readonly AccessGate _access = new(engines.Node);

        public bool IsReady => engines.Monitor.NotReady is null;

        public int RingOf(string keyspace)
        {
            using var view = engines.Node.Store.AcquireView();
            return engines.Node.Store.Rollouts.RingOf(view, keyspace, engines.Node.RingRegion) is { } ring
                ? RolloutNames.AsRing(ring.Value)?.Number ?? 0
                : 0;
        }

        public ConsulRights? FindRights(string principal, string keyspace)
        {
            using var view = engines.Node.Store.AcquireView();
            return _access.Admit(view, principal, out var who) is null
                ? new(principal, who.For(AccessRight.Read, _access.RightsOf(view, keyspace)), _access.UnchangedSince(view, principal))
                : null;
        }
    }
}
