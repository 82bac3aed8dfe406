using System.Net;
using System.Net.Sockets;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>The host name in the setting <c>Address</c>, and what it stood for on this machine at one time.</summary>
/// <param name="Addresses">At least one. The first is the same at each start, and IPv4 if possible.</param>
/// <param name="Machine">The host name that the operating system has.</param>
internal sealed record OwnName(string Host, IReadOnlyList<IPAddress> Addresses, string Machine)
{
    private static readonly IPAddress s_debianLine = new([127, 0, 1, 1]);

    /// <summary>
    /// True if /etc/hosts maps the name to loopback, although other machines get a real address for it. Debian uses 127.0.1.1 for that,
    /// and cloud-init on other systems 127.0.0.1.
    /// </summary>
    public bool IsHidden => !Outside.Any() && !Host.Split('.').Contains("localhost", StringComparer.OrdinalIgnoreCase)
        && (Addresses.Contains(s_debianLine)
            || (Addresses.Contains(IPAddress.Loopback) && Same(Host.Split('.')[0], Machine.Split('.')[0])));

    /// <summary>For the machine's host name, .NET also returns the addresses of all interfaces, such as Docker's bridge.</summary>
    /// <param name="certified">The hosts in the node's certificate.</param>
    public IPAddress Choose(string[] certified) => Outside.FirstOrDefault(
        address => address.AddressFamily == Addresses[0].AddressFamily && certified.Contains($"{address}"), Addresses[0]);

    private IEnumerable<IPAddress> Outside => Addresses.Where(address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal);

    /// <summary>Blocks while the resolver works. Throws <see cref="ConfigurationException"/>.</summary>
    public static OwnName Resolve(string host, Func<string, IPAddress[]> lookUp)
    {
        const string Fix = "Use an IP address of this machine, or a host name that resolves to one.";
        try
        {
            var found = (HubMember.IsName(host) ? lookUp(host) : []).Distinct()
                .OrderBy(one => one.IsIPv6LinkLocal).ThenBy(IPAddress.IsLoopback).ThenBy(one => one.AddressFamily)
                .ThenBy(one => $"{one}", StringComparer.Ordinal).ToList();
            return found.Count > 0
                ? new(host, found, Dns.GetHostName())
                : throw new ConfigurationException(KnownSettings.Address.Name, host, $"it is not an address. {Fix}");
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new ConfigurationException(KnownSettings.Address.Name, host, $"the name cannot be resolved ({e.Message}). {Fix}")
            {
                Cause = e,
            };
        }
    }

    private static bool Same(string one, string other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);
}
