using System.Net;
using Orleans.Runtime;

namespace Quicksilver.Hosting;

/// <summary>
/// Name and addresses of a node's silo. Orleans would take the generation, by which the others tell a silo from its predecessor, from the clock alone:
/// of a node that was killed before its clock was set back, the old row wins, and each new silo ends itself.
/// </summary>
internal sealed class SiloDetails(NodeSettings settings, int generation) : ILocalSiloDetails
{
    public string Name { get; } = settings.NodeId.Value;

    public string ClusterId { get; } = settings.Region.Value;

    public string DnsHostName { get; } = Dns.GetHostName();

    public SiloAddress SiloAddress { get; } = SiloAddress.New(settings.Address, settings.Ports.Silo, generation);

    public SiloAddress GatewayAddress { get; } = SiloAddress.New(settings.Address, settings.Ports.Gateway, 0);
}
