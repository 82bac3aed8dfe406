using Microsoft.Extensions.Logging;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>What a node of a region has for shards. Without a table all of it is idle.</summary>
internal sealed class NodeShards : IAsyncDisposable
{
    private readonly ShardDriver _driver;

    public NodeShards(NodeStore store, IValueSources sources, TimeProvider time, ILoggerFactory loggers)
    {
        Resolver = new(store, sources, time);
        Mover = new(Resolver);
        Copies = new(Resolver, Mover, sources);
        _driver = new(store, Mover, sources, time, loggers.CreateLogger<ShardDriver>());
    }

    public ValueResolver Resolver { get; }

    public ShardMover Mover { get; }

    public ShardCopies Copies { get; }

    public void Start() => _driver.Start();

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
