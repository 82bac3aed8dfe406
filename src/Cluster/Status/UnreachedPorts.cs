using Quicksilver.Client;

namespace Quicksilver.Cluster;

/// <summary>Reads from the status of hub nodes which ports they wait for, so that the diagnosis can name them.</summary>
internal sealed class UnreachedPorts(IEnumerable<NodeStatus> hubs)
{
    private readonly ILookup<string, string> _byNode =
        hubs.SelectMany(node => node.Unreached ?? []).Select(line => line.Split(' ', 2)).ToLookup(parts => parts[0], parts => parts[^1]);

    /// <summary>The nodes that have such a port.</summary>
    public IEnumerable<string> Nodes => _byNode.Select(ports => ports.Key);

    /// <summary>One sentence for each node, each after a space.</summary>
    public string All => string.Concat(_byNode.Select(ports => $" {ports.First()}."));

    /// <summary>Sentences about the ports of one node, each after a space.</summary>
    public string Of(string node) => string.Concat(_byNode[node].Take(2).Select(sentence => $" {sentence}."));
}
