using System.Diagnostics.Metrics;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// The meter <c>Quicksilver</c> of one node. Every instrument carries the tag <c>node</c>, because a development process has
/// several nodes.
/// </summary>
internal sealed class NodeInstruments : IDisposable
{
    public const string MeterName = "Quicksilver";

    private readonly Meter _meter;

    /// <summary>For the instruments that only some nodes have.</summary>
    public Meter Meter => _meter;

    public RequestTimes Requests { get; }

    public NodeInstruments(NodeContext node, NodeMonitor monitor, Scrubber scrubber, TimeProvider time)
    {
        _meter = new(new MeterOptions(MeterName) { Tags = [new("node", node.Node.Value), new("region", node.Region.Value)] });
        Requests = new(_meter, time);
        new KeyspaceGauges(node, time).AddTo(_meter);
        _meter.CreateObservableGauge(
            "quicksilver.build.info", () => Measure<int>(1, [new("version", BuildVersion.Text)]),
            description: "1, with the version and the commit of the node as the label version.");
        _meter.CreateObservableGauge("quicksilver.revision", () => node.Store.Progress.Position.Revision.Value, description: "Last applied revision.");
        _meter.CreateObservableGauge(
            "quicksilver.history",
            () => node.Store.Progress.Position.History is { IsNone: false } id ? Measure<int>(1, [new("history", $"{id}")]) : [],
            description: "1, with the ID of the node's history as the label history. The ID is the same in all nodes of a cluster, and changes with each restore.");
        _meter.CreateObservableGauge("quicksilver.log.oldest", () => node.Store.Progress.Oldest.Value, description: "First revision in the change log.");
        _meter.CreateObservableGauge("quicksilver.full_copies", () => node.Store.Progress.FullCopies, description: "Snapshots installed in this data directory.");
        _meter.CreateObservableCounter("quicksilver.reads", () => node.Reads.Total, description: "Keys looked up and rows listed for clients.");
        _meter.CreateObservableGauge("quicksilver.reads.waiting", () => node.Store.Waiters.Inside, description: "Reads that wait for a revision to be applied.");
        _meter.CreateObservableGauge("quicksilver.polls.waiting", () => node.Store.Polls.Inside + node.Store.Watches.Inside, description: "Long polls of downstream nodes that wait for the next revision.");
        _meter.CreateObservableCounter("quicksilver.reads.refused", () => node.Store.Waiters.Refused, description: "Reads rejected because the wait queue was full.");
        _meter.CreateObservableCounter("quicksilver.polls.refused", () => node.Store.Polls.Refused + node.Store.Watches.Refused,
            description: "Long polls rejected because their wait queue of 10,000 was full.");
        _meter.CreateObservableGauge("quicksilver.disk.free", () => Measure(monitor.FreeBytes), unit: "By", description: "Free space on the disk of the data directory.");
        _meter.CreateObservableGauge(
            "quicksilver.storage.tables", () => node.Store.TableBytes.Select(tables => new Measurement<long>(tables.Bytes, new KeyValuePair<string, object?>("family", tables.Family))),
            unit: "By",
            description: "Table files and blob files by family: Data rows, Log and KeyspaceLog change log, Raft Raft log, Default replaced values kept for undo, and Meta and Expiry.");
        _meter.CreateObservableGauge("quicksilver.disk.min_free", () => node.Store.Disk.MinFreeBytes, unit: "By",
            description: "Limits:MinFreeDiskBytes: with less free space the node takes no new data.");
        _meter.CreateObservableGauge(
            "quicksilver.storage.memory", () => node.Store.MemoryBytes.Select(memory => new Measurement<long>(memory.Bytes, new KeyValuePair<string, object?>("kind", memory.Kind))),
            unit: "By",
            description: "Memory of the database by kind: cache blocks, indexes and filters, memtables rows not in table files yet, tables other memory of open table files.");
        _meter.CreateObservableGauge("quicksilver.storage.stalled", () => node.Store.IsStalled ? 1 : 0, description: "1 while writes wait for compactions or flushes.");
        _meter.CreateObservableCounter("quicksilver.storage.stalls", () => node.Store.Stalled.TotalSeconds, unit: "s", description: "Time that writes have waited for compactions and flushes.");
        _meter.CreateObservableCounter("quicksilver.storage.errors", () => node.Store.BackgroundErrors, description: "Failed compactions and flushes.");
        _meter.CreateObservableGauge(
            "quicksilver.clock.skew", () => Measure(ClockSkew.Of(node.HubTime, time.GetUtcNow())?.TotalSeconds), unit: "s",
            description: "How far the hub's time is ahead of the node's wall clock; absent while unknown.");
        _meter.CreateObservableCounter("quicksilver.scrub.bytes", () => scrubber.Bytes, unit: "By", description: "Rows and records checked by the scrub.");
        _meter.CreateObservableCounter("quicksilver.scrub.passes", () => scrubber.Passes, description: "Completed scrubs that found no corruption.");
        _meter.CreateObservableGauge("quicksilver.scrub.damaged", () => scrubber.Damage is null ? 0 : 1, description: "1 if corruption was found and is not repaired yet.");
        _meter.CreateObservableGauge(
            "quicksilver.task.failing",
            () => node.Store.Loops.Running.SelectMany(loop => Measure<int>(loop.Failure is null ? 0 : 1, [new("task", loop.Kind.Name)])),
            description: "1 while a background task keeps failing, by task.");
    }

    /// <param name="upstream">The tags that name the node's upstream.</param>
    public static void AddLag(Meter meter, INodeRole role, Func<KeyValuePair<string, object?>[]> upstream)
    {
        meter.CreateObservableGauge(
            "quicksilver.lag.revisions", () => Measure(role.KnownLagRevisions, upstream()),
            description: "Revisions that the upstream has and the node has not applied; 0 on a hub member. Absent while unknown, as on a node that is cut off from the hub.");
        meter.CreateObservableGauge(
            "quicksilver.lag", () => Measure(role.Node.Clock.Age?.TotalSeconds, upstream()), unit: "s",
            description: "Time since the node was last caught up with the hub, up to about 3 s for an idle replica; the label source is its upstream. On a hub member: since it last had a leader and had applied all commits. Absent while unknown.");
    }

    /// <summary>A gauge whose value may be unknown shows nothing then, instead of a number that means something else.</summary>
    public static IEnumerable<Measurement<T>> Measure<T>(T? value, params KeyValuePair<string, object?>[] tags)
        where T : struct
    {
        if (value is { } known)
        {
            yield return new(known, tags);
        }
    }

    /// <summary>
    /// OpenTelemetry allocates room for all series of an instrument at the start, 200 KB for its default of 2,000. Only the lag,
    /// the keyspaces, the flags, the callers and the outcomes of requests have more than a few series.
    /// </summary>
    public static int MaxSeriesOf(Instrument instrument) => instrument.Name.Split('.') switch
    {
        [_, "flag", ..] => 10_000,
        [_, "lag" or "keyspace" or "access", ..] or [_, "requests"] => 2_000,
        _ => 32,
    };

    public void Dispose() => _meter.Dispose();
}
