using Orleans.Runtime;
using Quicksilver.Hosting.Membership;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// What the membership table says of nodes of version 0.1. Their rows have no label, they share one Orleans cluster, and they declare each
/// other dead. This folder has all that serves them. Immutable.
/// </summary>
internal sealed class OlderNodes
{
    /// <summary>Such a row counts as running until it is dead. After the upgrade no silo is left to declare that.</summary>
    public static readonly TimeSpan AbandonedAfter = TimeSpan.FromMinutes(5);

    private readonly HashSet<string> _heard;

    /// <param name="rows">Of the other nodes, without the dead ones, and whether their heartbeats arrive.</param>
    public OlderNodes(NodeId self, IReadOnlyList<(MembershipEntry Row, RowLabel? Label, bool IsHeard)> rows)
    {
        var older = rows.Where(other => other.Label is null).ToList();
        OlderSilos = [.. older.Select(other => other.Row).Where(row => row.SiloName != self.Value)];

        // The row of one that was killed stays for a while beside that of its upgraded successor.
        var upgraded = rows.Where(other => other is { Label: not null, IsHeard: true, Row.ProxyPort: > 0 }).Select(other => other.Row.SiloName);
        _heard = [.. older.Where(other => other.IsHeard).Select(other => other.Row.SiloName).Except(upgraded)];
    }

    /// <summary>Their rows that are not dead.</summary>
    public IReadOnlyList<MembershipEntry> OlderSilos { get; }

    /// <summary>The status of such a row is all that counts, and not its heartbeat.</summary>
    public static bool IsRunning(MembershipEntry row) => row.Status == SiloStatus.Active;

    /// <summary>
    /// False for a node that is known to run version 0.1: it accepts no peer link, and answers no question at its Raft port. While the
    /// store is away, it may have been upgraded.
    /// </summary>
    /// <param name="table">Null without a membership store.</param>
    public static bool MayBeDialled(NodeRegistration? table, NodeId node) =>
        table is not { AwayFor: null, View: { } view } || !view.Older._heard.Contains(node.Value);

    /// <summary>True if this node needs a new silo after its row was marked as dead: they never talk again to one that they declared dead.</summary>
    public bool RequireRejoin(MembershipEntry own) => OlderSilos.Count > 0 && own.Status == SiloStatus.Active;
}
