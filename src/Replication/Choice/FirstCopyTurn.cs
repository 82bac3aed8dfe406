using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>
/// Lets one node of a new region copy over the WAN, while the others wait to copy from it. No clock or sockets; not thread-safe.
/// Invariant: every wait ends, unless the awaited node receives more than it ever had, or stays in the first pause after that.
/// </summary>
/// <param name="began">When this node could have started its own copy.</param>
internal sealed class FirstCopyTurn(NodeId self, TimeSpan began)
{
    /// <summary>A node with a later name may not know of this one, and be about to start.</summary>
    private static readonly TimeSpan ForLater = TimeSpan.FromSeconds(2);

    /// <summary>A node with an earlier name may wait for <see cref="ForLater"/> itself.</summary>
    private static readonly TimeSpan ForEarlier = TimeSpan.FromSeconds(6);

    /// <summary>Without new bytes: for a failover of its link.</summary>
    private static readonly TimeSpan ForProgress = TimeSpan.FromSeconds(30);

    private readonly Dictionary<NodeId, (long Bytes, TimeSpan At)> _copies = [];

    // For each node since its last new bytes: true during its first pause, and false after it.
    private readonly Dictionary<NodeId, bool> _pauses = [];

    /// <summary>The node to wait for; null if this one is to copy now.</summary>
    /// <param name="empty">The running neighbours without data, and the bytes of a snapshot that each has received; null for no snapshot.</param>
    /// <param name="paused">Those of them that install their snapshot, or wait for its source.</param>
    public NodeId? Awaited(IReadOnlyList<(NodeId Node, long? Received)> empty, TimeSpan now, IReadOnlyCollection<NodeId>? paused = null)
    {
        NodeId? awaited = null;
        foreach (var (node, received) in empty)
        {
            if (received is { } bytes && (!_copies.TryGetValue(node, out var most) || bytes > most.Bytes))
            {
                _copies[node] = (bytes, now);
                _pauses.Remove(node);
            }

            if (paused?.Contains(node) == true && _pauses.GetValueOrDefault(node, true))
            {
                (_pauses[node], _copies[node]) = (true, (_copies.GetValueOrDefault(node).Bytes, now));
            }
            else if (_pauses.ContainsKey(node))
            {
                _pauses[node] = false;
            }

            if (_copies.TryGetValue(node, out var copy) && now - copy.At < ForProgress)
            {
                return node;
            }

            if (now - began < (string.CompareOrdinal(node.Value, self.Value) < 0 ? ForEarlier : ForLater))
            {
                awaited ??= node;
            }
        }

        return awaited;
    }
}
