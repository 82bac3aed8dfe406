using System.Net;
using Quicksilver.Cluster;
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
    private readonly List<string> _hostsOfHub = [];

    /// <summary>The names that the registry has rows for.</summary>
    private readonly HashSet<string> _recorded;

    private sealed record Place(string Name, string Region, IReadOnlyList<string> Hosts);

    /// <param name="members">Of the hub, with the approved ones.</param>
    /// <param name="approved">The tokens of recent hub machines whose approval <paramref name="members"/> reflects.</param>
    public NodePlaces(
        JoinLedger ledger, IReadOnlyList<RosterEntry> roster, IEnumerable<HubMember> members, string history, DateTimeOffset now,
        IReadOnlySet<string>? approved = null)
    {
        _taken.AddRange(members.Select(member => new Place(member.Node.Value, Invitation.HubRegion, [HostOf(member.EndpointText)])));
        _taken.AddRange(roster.Where(entry => entry.IsExpected)
            .Select(entry => new Place(entry.Node.Value, entry.Region.Value, [HostOf(entry.Gateway)])));
        var retired = roster.Where(entry => entry.IsRetired).ToDictionary(entry => entry.Node.Value, entry => entry.Version);
        var gateways = roster.Where(entry => entry.HasAddress)
            .ToDictionary(entry => (entry.Node.Value, entry.Region.Value), entry => entry.Gateway);
        foreach (var (id, machine) in ledger.Newest.Where(row => !ledger.Revoked.Contains(row.Id.Key) && !(row.Machine.End < now)))
        {
            var holdsPlace = machine.Region == Invitation.HubRegion
                ? MayAwaitApproval(machine, history, now) && approved?.Contains(id.Source) != true
                : retired.GetValueOrDefault(id.Name) <= machine.RosterVersion;

            // Each can be outdated: the roster until a moved node restarts, and the row after a restore or a move without a token.
            var gateway = gateways.GetValueOrDefault((id.Name, machine.Region));
            var isRowNewer = gateway is null || (gateway == machine.FormerGateway && machine.History == history);
            var recorded = AddressOf(id, machine);
            var place = new Place(id.Name, machine.Region, isRowNewer || machine.End is not null ? recorded : [HostOf(gateway!)]);
            bool IsOfNode(Place other) => (other.Name, other.Region) == (place.Name, place.Region);
            if (holdsPlace)
            {
                if (gateway is not null && isRowNewer && machine.Region != Invitation.HubRegion)
                {
                    _taken.RemoveAll(IsOfNode);
                }

                _taken.Add(place);
            }

            if (machine.Region == Invitation.HubRegion && _taken.Exists(IsOfNode))
            {
                // A member with a name has its IP address of the setup in its certificate. The roster has the present one.
                var resolved = !recorded.Any(IsIp) && place.Hosts.Any(IsIp) ? machine.Hosts.Where(IsIp).Take(1) : [];
                _hostsOfHub.AddRange(machine.Hosts.Except(recorded).Except(resolved).Concat(place.Hosts));
            }
        }

        // A former node may come back, or may still have to be revoked by its name. So that name is given again only on request.
        _recorded = [.. ledger.Machines.Select(row => row.Id.Name)];
        _everUsed = [.. _taken.Select(place => place.Name), .. retired.Keys, .. _recorded];
    }

    public static bool MayAwaitApproval(Machine machine, string history, DateTimeOffset now) =>
        machine.Region == Invitation.HubRegion && machine.History == history && now - machine.AdmittedAt < s_untilApproved;

    /// <summary>Empty if it is unknown: a row that was made from a certificate may begin with the name of a load balancer.</summary>
    private static string[] AddressOf(MachineKey id, Machine machine)
    {
        if (machine.Http is { } http)
        {
            return [HostOf(http)];
        }

        return id.Source == MachineKey.NoSource && machine.Hosts.Count > 1 ? [] : [.. machine.Hosts.Take(1)];
    }

    /// <summary>True if a node of that name and region holds one of these addresses.</summary>
    public bool IsAt(string region, string name, IEnumerable<string> hosts) => _taken.Exists(
        place => (place.Name, place.Region) == (name, region) && place.Hosts.Any(held => hosts.Any(host => AreSame(host, held))));

    public bool IsRecorded(string name) => _recorded.Contains(name);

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

    private static bool IsIp(string host) => IPAddress.TryParse(host, out _);

    private static bool AreSame(string one, string other) =>
        IPAddress.TryParse(one, out var first) && IPAddress.TryParse(other, out var second)
        ? first.MapToIPv6().Equals(second.MapToIPv6())
        : string.Equals(one.TrimEnd('.'), other.TrimEnd('.'), StringComparison.OrdinalIgnoreCase);

    private static string HowToReplace(Place place) => place.Region == Invitation.HubRegion
        ? $"If this machine replaces {place.Name}, run 'qs hub remove {place.Name}' first"
        : $"If this machine replaces {place.Name}, use a token of 'qs invite --region {place.Region} --replace {place.Name}'. "
            + $"If {place.Name} is gone for good, run 'qs node retire {place.Name}' on a hub machine";
}
