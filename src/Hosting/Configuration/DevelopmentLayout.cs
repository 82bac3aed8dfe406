using System.Net;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The consecutive loopback ports that one setting of the development cluster names.</summary>
/// <param name="IsSet">False for the default.</param>
internal sealed record PortGroup(Setting Setting, int First, int Count, bool IsSet)
{
    public IEnumerable<int> Numbers => Enumerable.Range(First, Count);
}

/// <summary>Where the development cluster has its data and its ports: a hub of one and the regions eu and us, in one process.</summary>
/// <param name="Ports">One group for each setting.</param>
internal sealed record DevelopmentLayout(string DataDirectory, IReadOnlyList<string> Origins, IReadOnlyList<PortGroup> Ports)
{
    /// <summary>For each of three nodes that share the memory of a process.</summary>
    private const int HotRows = 20_000;

    private static readonly string[] Regions = ["hub", "eu", "us"];

    /// <summary>Sentences about the default ports that were not available.</summary>
    public IReadOnlyList<string> Notices { get; init; } = [];

    /// <summary>0 for none.</summary>
    public int DashboardPort => PortOf(KnownSettings.DashboardPort);

    /// <summary>Throws <see cref="ConfigurationException"/>.</summary>
    public static DevelopmentLayout Read(IConfigurationSection section, IReadOnlyList<string> origins)
    {
        PortGroup Group(Setting<int> setting, int count) => new(setting, section.Read(setting), count, section.Text(setting) is not null);
        return new(
            section.Text(KnownSettings.DevelopmentData) ?? ".quicksilver", origins,
            [
                Group(KnownSettings.DevelopmentGatewayPort, Regions.Length), Group(KnownSettings.DevelopmentHttpPort, Regions.Length),
                Group(KnownSettings.DevelopmentSiloPort, Regions.Length), Group(KnownSettings.DevelopmentRaftPort, 1),
                Group(KnownSettings.DashboardPort, 1),
            ]);
    }

    /// <summary>The hub is the first node.</summary>
    public ProcessSettings ToSettings() => new(true, [.. Regions.Select(NodeOf)]) { DashboardPort = DashboardPort, Development = this };

    private NodeSettings NodeOf(string region, int offset)
    {
        var (name, gateway, isHub) = (NodeId.Parse($"{region}-0"), PortOf(KnownSettings.DevelopmentGatewayPort), offset == 0);
        return new()
        {
            Role = isHub ? NodeRole.Hub : NodeRole.Replica,
            NodeId = name,
            Region = RegionName.Parse(region),
            DataDirectory = Path.Combine(DataDirectory, name.Value),
            Ports = new(
                gateway + offset, PortOf(KnownSettings.DevelopmentSiloPort) + offset, PortOf(KnownSettings.DevelopmentHttpPort) + offset),
            HubMembers = isHub ? [new(name, new(IPAddress.Loopback, PortOf(KnownSettings.DevelopmentRaftPort)))] : [],
            Upstreams = isHub ? [] : [$"{IPAddress.Loopback}:{gateway}"],
            HotRows = HotRows,
            FlagOrigins = Origins,
            IsOfDevelopment = true,
        };
    }

    private int PortOf(Setting setting) => Ports.First(group => group.Setting == setting).First;
}
