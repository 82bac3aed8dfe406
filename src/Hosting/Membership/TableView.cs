using System.Net;
using Orleans.Runtime;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Membership;

/// <summary>Another node that runs, by the membership table.</summary>
/// <param name="Label">Null for a node of version 0.1.</param>
internal sealed record TableNode(NodeId Node, string Gateway, RowLabel? Label);

/// <summary>What a node has read in the membership table. Immutable.</summary>
/// <param name="Running">Of all clusters that share the table, and possibly with the name of this node.</param>
/// <param name="Version">Of the table.</param>
internal sealed record TableView(IReadOnlyList<TableNode> Running, OlderNodes Older, int Version);

/// <summary>
/// Follows the rows of the membership table from read to read, and says which nodes run. Silence is measured by this node's clock, from the last time that it saw
/// a heartbeat change: clocks of hosts may differ. Synchronous, and not safe for concurrent use.
/// </summary>
/// <param name="own">The silo endpoint of this node, whose rows are left out.</param>
internal sealed class TableTracker(NodeId self, IPEndPoint own, TimeProvider time)
{
    /// <summary>How often a node writes that it runs.</summary>
    public static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(2);

    /// <summary>A node that is silent for this long is not used as a neighbour. That ends nothing: it is one again with its next heartbeat.</summary>
    public static readonly TimeSpan SilentAfter = TimeSpan.FromSeconds(8);

    /// <summary>How long a row counts that is gone. A store that was emptied has it again by then.</summary>
    private static readonly TimeSpan MissingFor = TimeSpan.FromSeconds(30);

    /// <summary>At the first read, only the wall clock can tell that a row is stale.</summary>
    private static readonly TimeSpan StaleAtFirstRead = TimeSpan.FromMinutes(1);

    private readonly Dictionary<SiloAddress, Seen> _seen = [];

    private sealed record Seen(MembershipEntry Row, long HeardAt, long ReadAt, bool IsStale);

    /// <summary>For how long a row has not changed; zero for one that was never read.</summary>
    public TimeSpan SilenceOf(MembershipEntry row) => _seen.TryGetValue(row.SiloAddress, out var seen) ? time.GetElapsedTime(seen.HeardAt) : TimeSpan.Zero;

    /// <summary>The store was unreachable. Nodes that were running could not write either, so that time does not count against them.</summary>
    public void Forgive(TimeSpan outage)
    {
        var now = time.GetTimestamp();
        foreach (var (silo, seen) in _seen.Where(seen => time.GetElapsedTime(seen.Value.HeardAt) < outage + SilentAfter).ToList())
        {
            _seen[silo] = seen with { HeardAt = now, ReadAt = now };
        }
    }

    public TableView Observe(MembershipTableData table)
    {
        var now = time.GetTimestamp();
        foreach (var (row, _) in table.Members)
        {
            _seen[row.SiloAddress] = !_seen.TryGetValue(row.SiloAddress, out var before)
                ? new(row, now, now, IsStale: time.GetUtcNow().UtcDateTime - row.IAmAliveTime > StaleAtFirstRead)
                : before.Row.IAmAliveTime == row.IAmAliveTime ? before with { Row = row, ReadAt = now } : new(row, now, now, IsStale: false);
        }

        foreach (var silo in _seen.Where(seen => time.GetElapsedTime(seen.Value.ReadAt) > MissingFor).Select(seen => seen.Key).ToList())
        {
            _seen.Remove(silo);
        }

        var others = _seen.Values
            .Where(seen => seen.Row.Status != SiloStatus.Dead && !seen.Row.SiloAddress.Endpoint.Equals(own) && NodeId.TryParse(seen.Row.SiloName, out _))
            .OrderByDescending(seen => seen.HeardAt).ThenByDescending(seen => seen.Row.SiloAddress.Generation)
            .Select(seen => (seen.Row, Label: RowLabel.Of(seen.Row), IsHeard: !seen.IsStale && time.GetElapsedTime(seen.HeardAt) < SilentAfter))
            .ToList();

        return new(
            [
                .. from other in others
                   where other.Row.ProxyPort > 0 && (other.Label is null ? OlderNodes.IsRunning(other.Row) : other.IsHeard)
                   let gateway = new IPEndPoint(other.Row.SiloAddress.Endpoint.Address, other.Row.ProxyPort)
                   select new TableNode(NodeId.Parse(other.Row.SiloName), gateway.ToString(), other.Label),
            ],
            new(self, others),
            table.Version.Version);
    }
}
