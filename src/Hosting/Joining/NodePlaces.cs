using System.Net;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>Knows which names and addresses the nodes of a cluster have, and finds the name of a new machine.</summary>
internal sealed class NodePlaces
{
    /// <summary>The route approves a hub machine as a member right after its admission. Until then, its row holds its place.</summary>
    private static readonly TimeSpan s_untilApproved = TimeSpan.FromSeconds(30);

    private readonly List<Place> _taken = [];
    private readonly HashSet<string> _everUsed;

    /// <summary>Regions may share the name of a load balancer, but none of them may pose as the hub.</summary>
    private readonly List<string> _hostsOfHub;

    private sealed record Place(string Name, string Region, IReadOnlyList<string> Hosts);

    /// <param name="members">Of the hub, with the approved ones.</param>
    public NodePlaces(
        JoinLedger ledger, IReadOnlyList<RosterEntry> roster, IEnumerable<HubMember> members, string history, DateTimeOffset now)
    {
        _taken.AddRange(members.Select(member => new Place(member.Node.Value, Invitation.HubRegion, [HostOf(member.EndpointText)])));
        _taken.AddRange(roster.Where(entry => entry.IsExpected)
            .Select(entry => new Place(entry.Node.Value, entry.Region.Value, [HostOf(entry.Gateway)])));
        var retired = roster.Where(entry => entry.IsRetired).ToDictionary(entry => entry.Node.Value, entry => entry.Version);
        foreach (var (id, machine) in ledger.Unrevoked)
        {
            var holdsPlace = machine.Region == Invitation.HubRegion
                ? machine.History == history && now - machine.AdmittedAt < s_untilApproved
                : retired.GetValueOrDefault(id.Name) <= machine.RosterVersion;
            if (holdsPlace)
            {
                _taken.Add(new(id.Name, machine.Region, [.. machine.Hosts.Take(1)]));
            }
        }

        // A former node may come back, or may still have to be revoked by its name. So that name is given again only on request.
        _everUsed = [.. _taken.Select(place => place.Name), .. retired.Keys, .. ledger.Machines.Select(row => row.Id.Name)];
        _hostsOfHub =
        [
            .. from row in ledger.Unrevoked
               where row.Machine.Region == Invitation.HubRegion && _taken.Exists(place => place.Name == row.Id.Name)
               from host in row.Machine.Hosts
               select host,
        ];
    }

    public static string HostOf(string endpoint) => endpoint[..Math.Max(0, endpoint.LastIndexOf(':'))].Trim('[', ']');

    /// <summary>Throws <see cref="QuicksilverException"/> if the name or an address is that of another node.</summary>
    /// <param name="wanted">Null for the first unused name of the region.</param>
    /// <param name="own">The node of this region whose name and address the machine may take.</param>
    public string Choose(string region, string? wanted, IReadOnlyList<string> hosts, string? own)
    {
        var name = wanted
            ?? Enumerable.Range(0, int.MaxValue).Select(number => $"{region}-{number}").First(one => !_everUsed.Contains(one));
        var others = _taken.FindAll(place => (place.Name, place.Region) != (own, region));
        if (others.Find(place => place.Name == name) is { } namesake)
        {
            throw CertificateRights.Denied($"The name '{name}' is taken. Choose another --name. {HowToReplace(namesake)}");
        }

        foreach (var host in hosts)
        {
            if (others.Find(place => place.Hosts.Any(other => AreSame(host, other))) is { } holder)
            {
                throw CertificateRights.Denied($"{host} is the address of {holder.Name}. Each node needs its own address, even with "
                    + $"other ports; for a trial on one machine, use 127.0.0.2, 127.0.0.3 and so on. {HowToReplace(holder)}");
            }

            if (region != Invitation.HubRegion && _hostsOfHub.Exists(other => AreSame(host, other)))
            {
                throw CertificateRights.Denied($"{host} is a name of the hub. Leave it out");
            }
        }

        if (region == Invitation.HubRegion
            && others.Where(place => place.Region == region).DistinctBy(place => place.Name).Count() >= HubSize.Max)
        {
            throw CertificateRights.Denied($"The hub has {HubSize.Max} members already. Remove one first, with qs hub remove");
        }

        return name;
    }

    private static bool AreSame(string one, string other) =>
        IPAddress.TryParse(one, out var first) && IPAddress.TryParse(other, out var second)
        ? first.MapToIPv6().Equals(second.MapToIPv6())
        : string.Equals(one.TrimEnd('.'), other.TrimEnd('.'), StringComparison.OrdinalIgnoreCase);

    private static string HowToReplace(Place place) => place.Region == Invitation.HubRegion
        ? $"If this machine replaces {place.Name}, run 'qs hub remove {place.Name}' first"
        : $"If this machine replaces {place.Name}, use a token of 'qs invite --region {place.Region} --replace {place.Name}'";
}
