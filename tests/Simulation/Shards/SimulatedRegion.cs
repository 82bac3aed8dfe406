using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Shards;

/// <summary>A hub and the nodes of one region, on real stores in a temporary directory. Nothing happens by itself.</summary>
internal sealed class SimulatedRegion : IDisposable
{
    public static readonly RegionName Name = RegionName.Parse("eu");

    private readonly TempDirectory _directory = new();

    public SimulatedRegion(TimeProvider time)
    {
        Time = time;
        Hub = new(_directory.Sub("hub"), time);
    }

    public TimeProvider Time { get; }

    public SimulatedHub Hub { get; }

    public List<SimulatedNode> Nodes { get; } = [];

    public SimulatedNode this[string name] => Nodes.Single(node => node.Name == name);

    /// <summary>True if no node reaches the hub.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>True if every call must complete before it returns.</summary>
    public bool IsSingleThreaded { get; init; }

    /// <summary>As <see cref="ValueResolver.CatchUpLimit"/>, for the nodes that are added later.</summary>
    public TimeSpan CatchUpLimit { get; set; }

    /// <param name="shards">The owners of each, one letter for a node.</param>
    public static ShardLayout Layout(string shards, bool isCacheOnly = false) =>
        new(Subscription.All, [.. shards.Split(' ').Select(owners => owners.Select(letter => NodeId.Parse($"{letter}")).ToArray())], isCacheOnly);

    public SimulatedNode Add(string name, long cacheBytes = 0, int hotRows = 0)
    {
        Nodes.Add(new(this, _directory.Sub(name), name, cacheBytes, hotRows));
        return Nodes[^1];
    }

    /// <summary>All nodes apply all records.</summary>
    public void Level() => Nodes.ForEach(node => node.Pull(Hub.Store));

    /// <summary>Shards a region that has no values yet, and writes some. No node has them in its change log afterwards.</summary>
    public string[] Fill(ShardLayout layout, params string[] keys)
    {
        Hub.Write(new(layout));
        Level();
        var values = Array.ConvertAll(keys, key => Hub.Put(key));
        Level();
        Nodes.ForEach(node => node.TruncateLog());
        return values;
    }

    public void Dispose()
    {
        Nodes.ForEach(node => node.Dispose());
        Hub.Dispose();
        _directory.Dispose();
    }
}
