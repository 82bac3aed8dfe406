using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>A member of the hub: its name and the endpoint of its Raft port, which stays the same over restarts.</summary>
/// <param name="Endpoint">Where <see cref="Host"/> is set, only the port counts; the address is the wildcard then.</param>
internal sealed record HubMember(NodeId Node, IPEndPoint Endpoint)
{
    /// <summary>
    /// DNS name of a member whose address may change, in lower case; null for one with a fixed address. It is looked up anew for each connection.
    /// </summary>
    [SuppressMessage("Globalization", "CA1308:Normalize strings to uppercase", Justification = "Names of hosts are written in lower case.")]
    public string? Host { get; init => field = value?.ToLowerInvariant(); }

    /// <summary>
    /// What members know each other by. Invariant: the same on all of them, letter for letter, because the id of a candidate is made of it.
    /// </summary>
    internal EndPoint Address => Host is null ? Endpoint : new DnsEndPoint(Host, Endpoint.Port);

    /// <summary><c>IP:PORT</c> or <c>NAME:PORT</c>, as in the configuration.</summary>
    public string EndpointText => Host is null ? Endpoint.ToString() : string.Create(CultureInfo.InvariantCulture, $"{Host}:{Endpoint.Port}");

    /// <summary>As in the setting <c>Hub:Members</c>.</summary>
    public override string ToString() => $"{Node}={EndpointText}";

    /// <summary>A member at <c>IP:PORT</c> or <c>NAME:PORT</c>. False for anything else, a wildcard or port 0 too.</summary>
    public static bool TryCreate(NodeId node, string? endpoint, [NotNullWhen(true)] out HubMember? member)
    {
        member = null;
        if (IPEndPoint.TryParse(endpoint ?? "", out var address))
        {
            member = address.Port == 0 || address.Address.Equals(IPAddress.Any) || address.Address.Equals(IPAddress.IPv6Any) ? null : new(node, address);
        }
        else if (endpoint?.LastIndexOf(':') is > 0 and var colon
            && int.TryParse(endpoint.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port is > 0 and <= IPEndPoint.MaxPort
            && IsName(endpoint[..colon]))
        {
            member = new(node, new(IPAddress.Any, port)) { Host = endpoint[..colon] };
        }

        return member is not null;
    }

    /// <summary>No name ends in a number: it is a mistyped address.</summary>
    internal static bool IsName(string host) =>
        Ascii.IsValid(host) && Uri.CheckHostName(host) == UriHostNameType.Dns && !host.TrimEnd('.').Split('.')[^1].All(char.IsAsciiDigit);
}
