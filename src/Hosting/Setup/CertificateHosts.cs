using System.Net;

namespace Quicksilver.Hosting;

/// <summary>Compares the hosts in a machine's certificate with those that a command asks for.</summary>
/// <param name="All">For the next certificate. The address is first.</param>
/// <param name="Differ">True if the present certificate lacks a host, or has an address that the machine has left.</param>
/// <param name="HasMoved">True if the present certificate lacks the address.</param>
internal sealed record CertificateHosts(IReadOnlyList<string> All, bool Differ, bool HasMoved)
{
    /// <summary>The former addresses, which the next certificate will not have.</summary>
    public IReadOnlyList<string> Dropped { get; private init; } = [];

    public static CertificateHosts Compare(IEnumerable<string> certified, PlannedNode node)
    {
        var (present, wanted) = (Normalize(certified), Normalize(node.Hosts));
        var former = Normalize(node.SavedAddresses);
        var differ = Normalize(node.NamedHosts).Except(present).Any() || former.Except(wanted).Intersect(present).Any();

        // The first IP address is the one that the machine had at the signing. The settings do not have it if they have a DNS name,
        // or if they were edited since. A machine that is known only by its name has none, except for the loopback address of version 0.6.
        if (former is [var saved] && !(IsAddress(saved) && present.Contains(saved)))
        {
            former.AddRange(present.Where(IsAddress).Take(1).Where(first => node.CertifiesIpAddress || first is "127.0.1.1"));
        }

        return new([.. node.Hosts, .. present.Except(former).Except(wanted)], differ, Normalize([node.Address]).Except(present).Any())
        {
            Dropped = [.. present.Intersect(former).Except(wanted)],
        };
    }

    private static bool IsAddress(string host) => IPAddress.TryParse(host, out _);

    /// <summary>A certificate has neither the spelling nor the scope of an IPv6 address.</summary>
    private static List<string> Normalize(IEnumerable<string> hosts) =>
    [
        .. hosts.Select(host => IPAddress.TryParse(host, out var address)
            ? new IPAddress(address.GetAddressBytes()).ToString()
            : host.ToLowerInvariant()),
    ];
}
