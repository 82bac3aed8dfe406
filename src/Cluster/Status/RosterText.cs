using System.Globalization;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A roster as the files of a node and of a backup have it (docs/internals/log-format.md).</summary>
internal static class RosterText
{
    private const string Heading = "quicksilver nodes 1";

    public static string Write(ClusterUuid cluster, IEnumerable<RosterEntry> entries) =>
        new StringBuilder($"{Heading} {cluster}\n").AppendJoin('\n', entries.Select(Format)).Append('\n').ToString();

    /// <summary>Empty if the text is of another cluster. Lines that cannot be read are left out.</summary>
    public static List<RosterEntry> Read(ClusterUuid cluster, IEnumerable<string> text) =>
        text.ToList() is [var heading, .. var lines] && heading == $"{Heading} {cluster}"
            ? [.. lines.Select(Parse).OfType<RosterEntry>()]
            : [];

    private static string Format(RosterEntry entry) => string.Create(
        CultureInfo.InvariantCulture,
        $"{entry.Node} {entry.Region} {(entry.Role == NodeRole.Hub ? "hub" : "replica")} "
        + $"{entry.Gateway} {entry.LocalGateway} {entry.Version} {(entry.IsRetired ? "retired" : "active")}");

    private static RosterEntry? Parse(string line) =>
        line.Split(' ') is [var name, var place, var role, var gateway, var local, var number, var state]
        && NodeId.TryParse(name, out var node) && RegionName.TryParse(place, out var region)
        && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var version)
            ? new(node, region, role == "hub" ? NodeRole.Hub : NodeRole.Replica, gateway, local, version, state == "retired")
            : null;
}
