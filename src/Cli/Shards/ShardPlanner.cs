using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>
/// Computes an even layout with the fewest moves, as a minimum-cost flow: every shard starts at its cheapest owners, and copies are then passed from the
/// fullest nodes to the emptiest along shortest paths. A greedy choice is not enough, because a node cannot take a second copy of a shard.
/// </summary>
internal sealed class ShardPlanner
{
    /// <summary>For each shard and node: the slots that the node would have to fetch.</summary>
    private readonly int[][] _cost;

    /// <summary>Invariant: no other choice of owners with these loads costs less. So no cycle of passes has a negative cost.</summary>
    private readonly List<int>[] _owners;
    private readonly int[] _load;

    private ShardPlanner(int[][] cost, int nodes) => (_cost, _owners, _load) = (cost, [.. cost.Select(_ => new List<int>())], new int[nodes]);

    /// <summary>The numbers of shards of any two owners differ by at most 1. The result does not depend on the order of <paramref name="owners"/>.</summary>
    public static ShardLayout Plan(ShardLayout current, IReadOnlyList<NodeId> owners, int copies, int shards, Subscription keyspaces, bool cacheOnly)
    {
        NodeId[] nodes = [.. owners.Distinct().OrderBy(node => node.Value, StringComparer.Ordinal)];
        ArgumentOutOfRangeException.ThrowIfLessThan(copies, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(copies, Math.Min(nodes.Length, ShardTable.MaxCopies));
        ArgumentOutOfRangeException.ThrowIfLessThan(shards, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(shards, Limits.SlotCount);

        int[][] cost = [.. Enumerable.Range(0, shards).Select(_ => new int[nodes.Length])];
        for (var slot = 0; slot < Limits.SlotCount && current.ShardCount > 0; slot++)
        {
            var before = current.Owners[current.ShardOf(new((ushort)slot))];
            for (var node = 0; node < nodes.Length; node++)
            {
                cost[slot * shards / Limits.SlotCount][node] += before.Contains(nodes[node]) ? 0 : 1;
            }
        }

        var planner = new ShardPlanner(cost, nodes.Length);
        planner.ChooseCheapest(copies);
        while (planner.TryPassOne())
        {
        }

        return new(keyspaces, planner.InTurns(nodes), cacheOnly);
    }

    /// <summary>Of equal nodes it takes those that share few shards, so that all others take over from one that fails.</summary>
    private void ChooseCheapest(int copies)
    {
        int[][] shared = [.. _load.Select(_ => new int[_load.Length])];
        foreach (var (cost, chosen) in _cost.Zip(_owners))
        {
            while (chosen.Count < copies)
            {
                var best = Enumerable.Range(0, _load.Length).Except(chosen).MinBy(node => (cost[node], _load[node], chosen.Sum(other => shared[node][other])));
                foreach (var other in chosen)
                {
                    shared[best][other]++;
                    shared[other][best]++;
                }

                chosen.Add(best);
                _load[best]++;
            }
        }
    }

    /// <summary>Takes one copy from a fullest node and gives one to an emptiest. False if that makes the layout neither more even nor cheaper.</summary>
    private bool TryPassOne()
    {
        var (most, least) = (_load.Max(), _load.Min());
        if (most == least)
        {
            return false;
        }

        var passes = CheapestPasses();
        int?[] distance = [.. _load.Select(load => load == most ? 0 : (int?)null)];
        var giver = new int?[_load.Length];
        for (var isShorter = true; isShorter;)
        {
            isShorter = false;
            for (var from = 0; from < _load.Length; from++)
            {
                for (var to = 0; to < _load.Length; to++)
                {
                    if (distance[from] + passes[from][to]?.Cost is { } sum && sum < (distance[to] ?? int.MaxValue))
                    {
                        (distance[to], giver[to], isShorter) = (sum, from, true);
                    }
                }
            }
        }

        // Every emptiest node is reached: a fuller one has a shard that it lacks.
        var taker = Enumerable.Range(0, _load.Length).Where(node => _load[node] == least).MinBy(node => distance[node]);
        if (most - least == 1 && distance[taker] >= 0)
        {
            return false;
        }

        for (; giver[taker] is { } previous; taker = previous)
        {
            var owners = _owners[passes[previous][taker]!.Value.Shard];
            owners[owners.IndexOf(previous)] = taker;
            _load[previous]--;
            _load[taker]++;
        }

        return true;
    }

    /// <summary>For each pair of nodes, the shard that is cheapest to pass from the first to the second; null if there is none.</summary>
    private (int Shard, int Cost)?[][] CheapestPasses()
    {
        (int Shard, int Cost)?[][] passes = [.. _load.Select(_ => new (int Shard, int Cost)?[_load.Length])];
        for (var shard = 0; shard < _owners.Length; shard++)
        {
            foreach (var from in _owners[shard])
            {
                for (var to = 0; to < _load.Length; to++)
                {
                    var cost = _cost[shard][to] - _cost[shard][from];
                    if (cost < (passes[from][to]?.Cost ?? int.MaxValue) && !_owners[shard].Contains(to))
                    {
                        passes[from][to] = (shard, cost);
                    }
                }
            }
        }

        return passes;
    }

    /// <summary>Reads ask the first owner of a shard first, so the nodes take turns at being it.</summary>
    private List<IReadOnlyList<NodeId>> InTurns(NodeId[] nodes)
    {
        var (firsts, layout) = (new int[nodes.Length], new List<IReadOnlyList<NodeId>>());
        foreach (var owners in _owners)
        {
            var ordered = owners.OrderBy(node => (firsts[node], node)).ToList();
            firsts[ordered[0]]++;
            layout.Add([.. ordered.Select(node => nodes[node])]);
        }

        return layout;
    }
}
