using System.Net;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>
/// Describes the hub as one of its members knows it, and lets the leader write that into the row <see cref="JoinRows.Hub"/>.
/// </summary>
internal sealed class HubAnnouncer(
    NodeSettings settings, NodeContext node, IQuicksilverClient client, NodeRoster roster, Func<IEnumerable<HubMember>> members,
    HubSigner signer)
{
    /// <summary>The row as this node has it; null if there is none.</summary>
    public KnownHub? Announced => Read<KnownHub>(JoinRows.Hub).Select(row => row.Value).FirstOrDefault();

    public KnownHub Describe() => new(Members(), KeyId.Of(signer.ReadAuthorities()), signer.With(authority => authority.KeyIdentifier));

    /// <summary>A member whose ports are not known yet is taken to have those of this one.</summary>
    public List<KnownMember> Members()
    {
        var machines = Read<Machine>(JoinRows.MachinePrefix).FindAll(row => row.Value is { Region: Invitation.HubRegion, Http: not null });
        List<KnownMember> known = [];
        foreach (var member in members().OrderBy(member => member.Node.Value, StringComparer.Ordinal))
        {
            var entry = roster.Entries.FirstOrDefault(entry => entry.Node == member.Node && entry.Role == NodeRole.Hub);
            var gateway = entry?.Gateway ?? WithPort(member.EndpointText, settings.Ports.Gateway);
            var http = machines.Where(row => MachineKey.Parse(row.Key)?.Name == member.Node.Value).Select(row => row.Value)
                .MaxBy(machine => machine.AdmittedAt)?.Http;
            var port = member.Node != settings.NodeId && GatewayAddress.TryParse(http ?? "", out var named)
                ? named.Port
                : settings.Ports.Http;
            known.Add(new(member.Node.Value, member.EndpointText, gateway, WithPort(gateway, port)) { Host = HostOf(member, entry) });
        }

        return known;
    }

    /// <summary>Regions must not bypass an advertised gateway, and a name that was set by hand may be that of a pod.</summary>
    private string? HostOf(HubMember member, RosterEntry? entry) =>
        settings.KnownHub is not null && entry is not null && entry.Gateway == entry.LocalGateway
        && IPEndPoint.TryParse(entry.Gateway, out _)
            ? member.Host
            : null;

    public static string WithPort(string endpoint, int port) =>
        FormattableString.Invariant($"{endpoint[..endpoint.LastIndexOf(':')]}:{port}");

    /// <summary>For the leader. A hub that was set up by hand writes nothing until an administrator invites a machine.</summary>
    public async Task AnnounceAsync(CancellationToken cancellation)
    {
        var announced = Announced;
        if (announced is null && settings.KnownHub is null && Read<Invitation>(JoinRows.InvitationPrefix) is [])
        {
            return;
        }

        var hub = Describe();
        if (HubFile.AreSame(hub, announced))
        {
            return;
        }

        var rows = await client.EnsureKeyspaceAsync(AccessRows.Keyspace.Value, cancellation);
        await rows.PutAsync(JoinRows.Hub, JoinRows.Write(hub), cancellation: cancellation);
    }

    private List<(string Key, T Value)> Read<T>(string prefix) where T : class
    {
        List<(string, T)> found = [];
        using var view = node.Store.AcquireView();
        if (view.FindKeyspace(AccessRows.Keyspace) is { } keyspace)
        {
            var start = Encoding.ASCII.GetBytes(prefix);
            using var rows = view.OpenRows(keyspace.Id);
            for (var more = rows.Seek(start); more && rows.Key.StartsWith(start); more = rows.Next())
            {
                if (JoinRows.Read<T>(rows.Row.Value) is { } value)
                {
                    found.Add((Encoding.Latin1.GetString(rows.Key), value));
                }
            }
        }

        return found;
    }
}
