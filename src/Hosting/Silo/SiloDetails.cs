using System.Net;
using Orleans.Runtime;

namespace Quicksilver.Hosting;

/// <summary>
/// Name and addresses of a node's silo. Its generation is fixed, because no other silo has to tell it from its predecessor. Orleans would
/// take it from the clock, and with a clock before 2022 it would be negative, which marks a client.
/// </summary>
internal sealed class SiloDetails(NodeSettings settings) : ILocalSiloDetails
{
    public string Name { get; } = settings.NodeId.Value;

    public string ClusterId { get; } = settings.Region.Value;

    public string DnsHostName { get; } = Dns.GetHostName();

    public SiloAddress SiloAddress { get; } = SiloAddress.New(settings.Address, settings.Ports.Silo, 1);

    public SiloAddress GatewayAddress { get; } = SiloAddress.New(settings.Address, settings.Ports.Gateway, 0);
}
