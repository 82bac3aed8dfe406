using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Collects, during one <see cref="ClusterWalk"/>, which nodes should be there, and says which of them are not.</summary>
internal sealed class AbsentNodes
{
    private readonly Dictionary<NodeId, RosterEntry> _roster = [];
    private readonly Dictionary<string, StartingNode> _starting = [];

    /// <summary>Also the outdated ones: a node that has lost its entry to another one of its name may still run.</summary>
    private readonly HashSet<RosterEntry> _all = [];

    /// <summary>Names of nodes that did not answer a node of their hub or region, and which one that was.</summary>
    private readonly Dictionary<string, string> _silent = [];

    /// <summary>For each node the newest entry of all rosters.</summary>
    public IReadOnlyCollection<RosterEntry> Roster => _roster.Values;

    public IReadOnlyList<StartingNode> Starting => [.. _starting.Values];

    /// <param name="asker">The node or region that they did not answer.</param>
    public void AddSilent(IEnumerable<string> silent, IEnumerable<StartingNode> starting, string asker)
    {
        foreach (var node in silent)
        {
            _silent.TryAdd(node, asker);
        }

        foreach (var node in starting)
        {
            _starting[node.Node.Value] = node;
        }
    }

    public void AddRoster(IEnumerable<RosterEntry> entries)
    {
        foreach (var entry in entries)
        {
            _all.Add(entry);
            _roster[entry.Node] = _roster.TryGetValue(entry.Node, out var known) ? known.MergedWith(entry) : entry;
        }
    }

    public bool IsRetired(NodeId node) => _roster.GetValueOrDefault(node)?.IsRetired == true;

    /// <summary>True if a region had nodes, and all of them were retired.</summary>
    public bool IsRetired(RegionName region) => _roster.Values.Where(entry => entry.Region == region).ToList() is { Count: > 0 } nodes && nodes.TrueForAll(entry => entry.IsRetired);

    /// <summary>
    /// The gateways of missing nodes that are worth the wait for them: those that no peer has asked, and hub members as long as no leader was found.
    /// And those at which a node that was found has also been announced.
    /// </summary>
    /// <param name="only">Selects the nodes of regions; null for all.</param>
    public IEnumerable<string> GatewaysToTry(IReadOnlyList<NodeStatus> found, Func<NodeId, bool>? only = null)
    {
        var hasLeader = found.Any(node => node.RaftRole == RaftRole.Leader);
        var names = found.Select(node => node.Node).ToHashSet();
        var gateways = found.Select(node => node.Gateway).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var missing =
            from entry in _roster.Values
            where entry.Role == NodeRole.Hub || only?.Invoke(entry.Node) != false
            let isSilent = _silent.ContainsKey(entry.Node.Value)
            where !names.Contains(entry.Node) && (entry.Role == NodeRole.Hub ? isSilent && !hasLeader : entry.IsExpected && !isSilent)
            select entry.Gateway;
        var elsewhere = _all.Where(entry => entry.IsExpected && names.Contains(entry.Node) && !gateways.Contains(entry.Gateway));
        return missing.Union(elsewhere.Select(entry => entry.Gateway)).Except([RosterEntry.NoAddress]);
    }

    /// <summary>Leaves out the nodes that were found, and the gateways of nodes that are also listed by name.</summary>
    public string[] SelectUnseen(IEnumerable<Unreachable> unreachable, IReadOnlyList<NodeStatus> found)
    {
        var unseen = unreachable.Select(one => one.Address).Except(found.Select(node => node.Node.Value)).ToList();
        var gateways = _roster.Values.Where(entry => unseen.Contains(entry.Node.Value))
            .SelectMany(entry => new[] { entry.Gateway, entry.LocalGateway });
        return [.. unseen.Except(gateways)];
    }

    /// <summary>The nodes that should be there and were not found, or were found and do not answer their peers.</summary>
    public IEnumerable<Unreachable> Describe(IReadOnlyList<NodeStatus> found)
    {
        var names = found.Select(node => node.Node.Value).ToHashSet();
        var entries = _roster.Values.ToDictionary(entry => entry.Node.Value);
        var missing = entries.Values.Where(entry => entry.IsExpected && !names.Contains(entry.Node.Value)).Select(entry => entry.Node.Value);
        var owners = ShardCensus.OfAll(found).SelectMany(census => census.AbsentOwners).Select(owner => owner.Value).ToHashSet();
        foreach (var name in _silent.Keys.Union(missing).Order(StringComparer.Ordinal))
        {
            var entry = entries.GetValueOrDefault(name);
            if (names.Contains(name))
            {
                var endpoint = entry is null ? "" : $" at {entry.LocalGateway}";
                yield return new(name, $"runs, but {_silent[name]} cannot reach its gateway port{endpoint}") { ReportedBy = _silent[name] };
            }
            else if (_starting.TryGetValue(name, out var starting))
            {
                yield return new(name, $"is starting: {starting.Step}");
            }
            else if (entry is not { IsRetired: true })
            {
                // An owner must be replaced before it is retired, which the diagnosis of its region advises.
                var advice = entry is { IsExpected: true } && !owners.Contains(name) ? $". {Diagnosis.IfGone(name)}" : "";
                var other = found.FirstOrDefault(node => string.Equals(node.Gateway, entry?.Gateway, StringComparison.OrdinalIgnoreCase));
                var why = other is null
                    ? entry?.Absence ?? "a member of its cluster that does not respond"
                    : $"announces the gateway {other.Gateway}, as {other.Node} does. If both run, give each its own Address or AdvertisedGateway";
                yield return new(name, why + advice);
            }
        }
    }
}
