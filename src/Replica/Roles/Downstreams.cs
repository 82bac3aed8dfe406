using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Serves the change log and snapshots to the nodes that replicate from this one. An embedded replica does not have it.</summary>
internal sealed class Downstreams : IDisposable
{
    private readonly NodeStore _store;

    public Downstreams(RuntimeSettings settings, INodeRole role, string directory, TimeProvider time)
    {
        _store = role.Node.Store;
        Log = new(settings.NodeId, _store, role.Node.Clock, new(), time, () => role.Path) { LastBackup = new(directory, time) };
        Snapshots = new(settings.NodeId, _store, settings.Role == NodeRole.Hub ? role.TermOf : null, new(), time);
        Snapshots.Resume();
    }

    public LogSource Log { get; }

    public SnapshotSource Snapshots { get; }

    /// <inheritdoc cref="NodeStatus.BackupAge"/>
    public TimeSpan? BackupAge => Log.LastBackup?.AgeIn(_store.Progress.Position.History);

    public ChildStatus[] Status => [.. Log.Children.Select(StatusOf)];

    /// <summary>See <see cref="NodeStatus.OldDownstreams"/>. A backup job only copies records, so its version does not matter.</summary>
    public ChildStatus[]? FindOld() => Log.Children
        .Where(child => child.SupportedFeatureLevel < FeatureLevels.BulkTransactions)
        .Where(child => (child.Region, child.Gateway) != (StateCopy.Region, ""))
        .Take(OldReplicas.MaxListed).Select(StatusOf).ToArray() is [_, ..] old ? old : null;

    private static ChildStatus StatusOf(PullChild child) => new(child.Node, child.Region, child.Gateway, child.Applied);

    /// <summary>What they still need of the change log. A node that pulls already has its snapshot.</summary>
    public List<RetentionHold> FindHolds()
    {
        var holds = Log.Children.Select(child => new RetentionHold(child.Node, child.Applied.Next)).ToList();
        holds.AddRange(Snapshots.Holds.Where(copying => !holds.Exists(pulling => pulling.Child == copying.Child)));
        return holds;
    }

    public void AddTo(Meter meter)
    {
        meter.CreateObservableGauge(
            "quicksilver.children", () => Log.Children.Count, description: "Downstream nodes that replicate from this node.");
        meter.CreateObservableGauge(
            "quicksilver.backup.age", () => NodeInstruments.Measure(BackupAge?.TotalSeconds),
            unit: "s",
            description: "Time since the last backup from this node completed, plus the node's lag then; absent before the first one. Use the minimum over all nodes.");
        meter.CreateObservableCounter(
            "quicksilver.pages.records", () => Log.Bytes.Raw, unit: "By",
            description: "Records sent to downstream nodes, before compression.");
        meter.CreateObservableCounter(
            "quicksilver.pages.sent", () => Log.Bytes.Sent, unit: "By",
            description: "Records sent to downstream nodes, after compression.");
    }

    public void Dispose()
    {
        Log.Dispose();
        Snapshots.Dispose();
    }
}
