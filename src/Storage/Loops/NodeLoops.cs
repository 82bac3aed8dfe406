using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quicksilver.Storage;

/// <summary>
/// The running loops of one node, for its status and its metrics. The store has it, because every part of a node has the store.
/// Safe for concurrent use.
/// </summary>
internal sealed class NodeLoops
{
    private readonly ConcurrentDictionary<BackgroundLoop, bool> _running = new();

    /// <summary>For the loops of parts that have no logger.</summary>
    public ILogger Logger { get; set; } = NullLogger.Instance;

    /// <summary>Ordered by name.</summary>
    public IEnumerable<BackgroundLoop> Running => _running.Keys.OrderBy(loop => loop.Kind.Name, StringComparer.Ordinal);

    public void Add(BackgroundLoop loop) => _running[loop] = true;

    public void Remove(BackgroundLoop loop) => _running.TryRemove(loop, out _);

    /// <summary>Stops the loops that a failed step of the shutdown has left behind. Does not wait for them.</summary>
    public void StopAll()
    {
        foreach (var loop in _running.Keys)
        {
            loop.Dispose();
        }
    }
}
