using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>Says which nodes are revoked. To their peers, they look like nodes that are down.</summary>
internal static class RevocationDiagnosis
{
    /// <summary>For a node that has answered; null unless it is revoked. The leader may know that before the node does.</summary>
    public static string? OfRunning(NodeStatus node, IReadOnlyList<NodeStatus> nodes)
    {
        var advice =
            node.Revocation ?? nodes.Where(other => other.RaftRole == RaftRole.Leader).SelectMany(leader => leader.RevokedNodes ?? [])
            .FirstOrDefault(revoked => revoked.Key == node.CertificateKey)?.Advice;
        if (advice is null)
        {
            return null;
        }

        // The usual advice would revoke the successor.
        return nodes.FirstOrDefault(
            other => other.Node == node.Node && other.Gateway != node.Gateway && other.Revocation is null) is { } next
            ? $"{node.Node} is revoked at {node.Gateway}, and the machine at {next.Gateway} has replaced it. "
                + $"Stop the node at {node.Gateway}."
            : Describe(node.Node.Value, advice, nodes);
    }

    /// <summary>For a node that has not answered; null unless another node knows that it is revoked.</summary>
    public static string? OfAbsent(string name, IReadOnlyList<NodeStatus> nodes) =>
        nodes.Where(node => node.Revocation is null).SelectMany(node => node.RevokedNodes ?? []).FirstOrDefault(one => one.Node == name)
            is { } revoked
            ? Describe(name, revoked.Advice, nodes)
            : null;

    /// <summary>Gives the true cause for revoked nodes, and drops what they say of the peers that reject them.</summary>
    public static IReadOnlyList<Unreachable> Explain(IEnumerable<Unreachable> unreachable, IReadOnlyList<NodeStatus> nodes)
    {
        var revoked = nodes.Where(node => OfRunning(node, nodes) is not null).Select(node => node.Node.Value).ToList();
        return
        [
            .. from one in unreachable
               where !revoked.Contains(one.Address) && !revoked.Exists(name => name == one.ReportedBy)
               let why = nodes.Any(node => node.Node.Value == one.Address) ? null : OfAbsent(one.Address, nodes)
               select one with { Why = why ?? one.Why },
        ];
    }

    private static string Describe(string name, string advice, IReadOnlyList<NodeStatus> nodes)
    {
        var ifGone = nodes.Any(node => node.Members.Contains(name) || (node.Node.Value, node.Role) == (name, NodeRole.Hub))
            ? ""
            : $" If it is not needed any more, stop it, and run 'qs node retire {name}' instead.";
        return $"{name} is revoked, so it gets no changes. {advice}.{ifGone}";
    }
}
