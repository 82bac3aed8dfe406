using System.Net;
using System.Net.Sockets;

namespace Quicksilver.Model;

/// <summary>The address that a server binds its ports to.</summary>
internal static class ListenAddress
{
    /// <summary>An IP address, or <c>*</c> for all addresses of the protocols that the machine has. Null for anything else.</summary>
    public static IPAddress? Parse(string text) =>
        text == "*" ? (Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any) // Our listeners accept IPv4 on the IPv6 wildcard too.
        : IPAddress.TryParse(text, out var address) ? address
        : null;
}
