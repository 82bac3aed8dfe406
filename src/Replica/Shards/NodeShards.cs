using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>What a node of a region has for shards. Without a table all of it is idle.</summary>
internal sealed class NodeShards : IAsyncDisposable
{
    private readonly ShardDriver _driver;

    public NodeShards(NodeStore store, IValueSources sources, Func<INodeCalls?> upstream, TimeProvider time, ILoggerFactory loggers)
    {
        Resolver = new(store, sources, time);
        Mover = new(Resolver, new(store, upstream, time));
        Copies = new(Resolver, Mover, sources);
        _driver = new(store, Mover, sources, time, loggers.CreateLogger<ShardDriver>());
    }

    public ValueResolver Resolver { get; }

    public ShardMover Mover { get; }

    public ShardCopies Copies { get; }

    public void AddTo(Meter meter)
    {
        var (counts, cache) = (Resolver.Counts, Resolver.Store.Cache);
        meter.CreateObservableGauge("quicksilver.shards.count", () => Mover.Status.ShardCount, description: "Shards of the region; 0 if every node keeps every value.");
        meter.CreateObservableGauge("quicksilver.shards.copies", () => Mover.Status.Copies, description: "Owners that each shard of the region has.");
        meter.CreateObservableGauge("quicksilver.shards.owned", () => Mover.Status.Owned.Length, description: "Shards that this node owns.");
        meter.CreateObservableGauge("quicksilver.shards.complete", () => Mover.Status.Complete.Length, description: "Owned shards of which this node has every value.");
        meter.CreateObservableGauge("quicksilver.shards.settled", () => Mover.Status.IsSettled ? 1 : 0, description: "1 if all rows agree with the shard table.");
        meter.CreateObservableGauge("quicksilver.shards.moving", () => Mover.Status.IsMoving ? 1 : 0,
            description: "1 from the start of a move until it is finished or cancelled.");
        meter.CreateObservableCounter("quicksilver.shards.moved", () => Mover.Status.MovedBytes, unit: "By",
            description: "Values that this node has fetched in order to own them.");
        meter.CreateObservableCounter(
            "quicksilver.values",
            () => new[] { BySource(ValueSource.Cache, "cache"), BySource(ValueSource.Owner, "owner"), BySource(ValueSource.Log, "log"), BySource(ValueSource.Upstream, "upstream") },
            description: "Values that reads needed and the node does not keep, by source: cache, owner, log, upstream.");
        meter.CreateObservableCounter("quicksilver.values.unavailable", () => counts.Of(ValueSource.Nobody), description: "Values that no source supplied.");
        meter.CreateObservableCounter("quicksilver.values.mismatched", () => counts.Mismatches,
            description: "Values that differ between two nodes at the same revision: run qs verify.");
        meter.CreateObservableCounter("quicksilver.values.upstream_calls", () => counts.UpstreamCalls, description: "Calls to the upstream for values.");
        meter.CreateObservableGauge("quicksilver.cache.size", () => cache.Bytes, unit: "By", description: "Size of the cache of fetched values.");
        meter.CreateObservableGauge("quicksilver.cache.limit", () => cache.MaxBytes, unit: "By", description: "The setting Cache:MaxBytes.");

        Measurement<long> BySource(ValueSource source, string name) => new(counts.Of(source), new KeyValuePair<string, object?>("source", name));
    }

    public void Start() => _driver.Start();

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
