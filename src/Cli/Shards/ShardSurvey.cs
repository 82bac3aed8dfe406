using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>The nodes of a cluster before the shards of one region are changed, and what speaks against a change.</summary>
/// <param name="All">The nodes that answered, of all regions.</param>
/// <param name="Roster">Names of the nodes that have been in the region.</param>
internal sealed record ShardSurvey(RegionName Region, IReadOnlyList<NodeStatus> All, IReadOnlyList<NodeId> Roster)
{
    public IEnumerable<NodeStatus> Nodes => All.Where(node => node.Region == Region && node.Role == NodeRole.Replica);

    /// <summary>Those of <see cref="Roster"/> that are not retired.</summary>
    public IReadOnlyList<NodeId> Expected { get; init; } = [];

    /// <summary>The names that other regions have, as nodes or as owners in their tables.</summary>
    public ILookup<NodeId, RegionName> Elsewhere { get; init; } = Array.Empty<RegionName>().ToLookup(_ => default(NodeId));

    public bool Knows(NodeId node) => Roster.Contains(node) || Find(node) is not null;

    private NodeStatus? Find(NodeId name) => Nodes.FirstOrDefault(node => node.Node == name);

    /// <summary>Why the region cannot be meant; null if it can.</summary>
    /// <param name="hasTable">A table can be removed or rolled back although no node of its region is left.</param>
    public string? ProblemOfRegion(bool hasTable) =>
        hasTable || Nodes.Any() ? null
        : All.Any(node => node.Region == Region) ? $"Region {Region} is the hub, whose members keep every value. Only a region of replicas can be sharded."
        : Roster.Count > 0 ? $"No node of region {Region} responds. Start its nodes, or name one of their gateways in --gateway."
        : $"No region '{Region}' is known. 'qs status' lists the nodes and their regions. "
            + $"To shard a region before its nodes start, use 'qs region shard set {Region} --owners NODES --new'.";

    /// <summary>Why the table of a new region cannot be written; null if it can.</summary>
    public string? ProblemOfNewRegion(ShardLayout layout) =>
        Nodes.FirstOrDefault() is { } running ? $"Region {Region} is not new: {running.Node} is running. Leave out --new, or stop its nodes first."
        : All.Any(node => node.Region == Region) ? ProblemOfRegion(hasTable: false)
        : All.FirstOrDefault(node => layout.Nodes.Contains(node.Node)) is { } other ? $"{other.Node} is a node of {other.Region}, not of region {Region}. Name nodes of {Region}."
        : OfOtherRegions(layout.Nodes).FirstOrDefault();

    private IEnumerable<string> OfOtherRegions(IEnumerable<NodeId> owners) =>
        from owner in owners
        from other in Elsewhere[owner].Distinct()
        select $"{owner} is a node or an owner of region {other}, and a name is used once in a cluster. Name another node.";

    /// <summary>Why a change must not begin, each with its fix.</summary>
    public IEnumerable<string> Refusals(ShardChange change)
    {
        // Nothing may stand in the way back to full copies.
        if (change.To.ShardCount == 0)
        {
            yield break;
        }

        foreach (var owner in change.To.Nodes.Except(change.From.Nodes).Union(change.Needed).Where(owner => Find(owner) is null))
        {
            yield return All.FirstOrDefault(node => node.Node == owner) is { } other ? $"{owner} is a node of {other.Region}, not of region {Region}. Name nodes of {Region}."
                : change.From.Nodes.Contains(owner) ? $"{owner} does not respond, and the move needs it. Start it, or remove it from the owners too."
                : $"{owner} is not a running node of region {Region}. Start it first. 'qs status' lists the nodes.";
        }

        var newOwners = change.To.Nodes.Except(change.From.Nodes).Where(owner => Find(owner) is not null);
        foreach (var refusal in OfOtherRegions(newOwners).Concat(Duplicates.OfNames([.. Nodes]).Select(problem => problem.Text)))
        {
            yield return refusal;
        }

        foreach (var node in Nodes)
        {
            var held = ShardCensus.KeyspacesOf(node);
            if (!held.Includes(ShardTable.Keyspace))
            {
                yield return $"{node.Node} does not replicate '{ShardTable.Keyspace}', so it would not get the shard table. Add that to its setting Keyspaces.";
            }

            if (change.To.Nodes.Contains(node.Node) && !held.Covers(change.To.Keyspaces))
            {
                yield return $"{node.Node} replicates only {held}, and an owner needs {change.To.Keyspaces}. Extend its setting Keyspaces, or name fewer in --keyspaces.";
            }
        }
    }

    /// <summary>The nodes that may lack the room for what they gain. The estimate counts all keyspaces, so it is too high if only some are sharded.</summary>
    public IEnumerable<string> DiskRefusals(ShardChange change)
    {
        var whole = All.Where(node => node.Role == NodeRole.Hub).Min(node => node.Disk?.DataBytes) ?? 0;
        foreach (var node in Nodes)
        {
            var share = change.Unshards ? 1 : change.Gained(node.Node);
            var needed = Math.Min((long)(share * whole), whole - (node.Disk?.DataBytes ?? 0));
            if (needed > node.FreeBytes)
            {
                yield return $"{node.Node} may need {needed >> 20} MiB more and has {node.FreeBytes >> 20} MiB of free disk space. Give it a larger disk, or the region more owners. "
                    + "If the estimate is too high, add --skip-disk-check.";
            }
        }
    }

    /// <summary>What an operator should know about a change that may begin.</summary>
    public IEnumerable<string> Warnings(ShardChange change, bool isNewRegion = false)
    {
        if (change.To.ShardCount == 0)
        {
            yield break;
        }

        if (change.From.ShardCount == 0)
        {
            yield return $"Region {Region} will have no full copy. It cannot rebuild a lost hub, and backups and embedded replicas need another upstream.";
        }

        var below = Nodes.SelectMany(node => node.Children).Where(child => child.Region != Region || child.Gateway.Length == 0)
            .Select(child => child.Gateway.Length == 0 ? child.Node.Value : $"region {child.Region}").Distinct().Order(StringComparer.Ordinal).ToList();
        if (below.Count > 0)
        {
            yield return $"These pull from region {Region}, and get no full snapshot of sharded keyspaces there: {string.Join(", ", below)}. Give them an upstream with a full copy.";
        }

        if (!change.To.IsCacheOnly && ShardChange.CopiesOf(change.To) == 1)
        {
            yield return "With 1 copy, the values of an owner that is down come from the upstream, and are unavailable while the region is disconnected.";
        }

        foreach (var owner in change.To.Nodes.Where(owner => !isNewRegion && Find(owner) is null))
        {
            yield return $"{owner} does not respond and remains an owner. If it is gone for good, run 'qs region shard leave {Region} {owner}' next.";
        }
    }
}
