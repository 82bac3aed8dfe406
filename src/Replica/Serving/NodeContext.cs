using System.Diagnostics;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>What the grains of a node know of it. One per node, made by the host.</summary>
/// <param name="Gateway">Where clients reach this node: <c>host:port</c>; empty for a replica in an application's process.</param>
/// <param name="Upstreams">Gateways this node pulls from; empty for the hub.</param>
internal sealed record NodeContext(
    NodeId Node, NodeRole Role, RegionName Region, string Gateway, IReadOnlyList<string> Upstreams, NodeStore Store, ILogClock Clock)
{
    /// <summary>The clock of this machine.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The log time now, less its corrections: what a wall clock should show. None if this node cannot tell.</summary>
    internal LogTime HubTime => Clock.Now.Add(-Store.Corrections.Offset);

    /// <summary>Longest value that is let in here, bytes. A region lets the hub decide.</summary>
    public long MaxValueBytes { get; init; } = Limits.MaxLargeValueBytes;

    /// <summary>True if the node serves the stable copies of staged keyspaces.</summary>
    internal bool IgnoresRings { get; init; }

    /// <summary>The region whose rings the node serves, as in <see cref="RolloutPlan.RingOf"/>.</summary>
    internal string RingRegion => IgnoresRings ? RolloutPlan.NoRegions : Role == NodeRole.Hub ? RolloutPlan.Hub : Region.Value;

    /// <summary>Keys that were looked up here, and rows that were listed.</summary>
    internal ReadCounter Reads { get; } = new();

    /// <summary>The readers that report to this node.</summary>
    internal ReaderTable Readers => field ?? Interlocked.CompareExchange(ref field, new(Time), null) ?? field;

    internal KeyspaceCounter Sizes => field ?? Interlocked.CompareExchange(ref field, new(Time), null) ?? field;

    internal SharedPages Pages => field ?? Interlocked.CompareExchange(ref field, new(SharedPages.DefaultMaxBytes, Time), null) ?? field;

    internal NodeRings Rings => field ?? Interlocked.CompareExchange(ref field, new(this), null) ?? field;

    /// <summary>Finds the values behind stubs; null on a node that keeps every value.</summary>
    internal ValueResolver? Values { get; init; }

    /// <summary>Null on a hub node.</summary>
    internal PullSteering? Steering { get; init; }

    /// <summary>Tells why the node may lack changes. Is set before the node serves.</summary>
    internal Func<Staleness> FindStaleness { get; set; } = static () => Staleness.None;

    /// <summary>Why a revision that this node lacks will not come soon; null if it is not paused.</summary>
    internal string? PauseProblem => Steering?.PauseNotice is { } pause ? $"The node does not have the revision that this read requires: {pause}" : null;

    /// <summary>True if the node cannot tell what exists. A replica that is caught up with a hub that has nothing yet has all there is.</summary>
    internal bool IsEmpty => Store.Progress.Cluster.IsNone && (Role == NodeRole.Hub || Clock.Age is null);

    /// <summary>What an answer from a View says beside its result.</summary>
    public AnswerContext Answer(StoreProgress progress) => new(progress.Cluster, progress.Position, Clock.Now, null);

    /// <summary>A span of this node for the call that it serves now, where that is traced.</summary>
    public Activity? Serve(string name) => CarriedTrace.Serve(name)?.SetTag(Traces.NodeTag, Node.Value).SetTag(Traces.RegionTag, Region.Value);

    /// <summary>False while a new replica has neither caught up nor heard its upstream's access rights. Null on a hub node.</summary>
    internal Func<bool>? KnowsRights { get; init; }

    /// <summary>Null unless the upstreams of this node follow the hub's members.</summary>
    internal Func<IReadOnlyList<string>>? LearnedUpstreams { get; init; }

    internal IReadOnlyList<string> CurrentUpstreams => LearnedUpstreams?.Invoke() ?? Upstreams;

    /// <summary>Null on a hub node.</summary>
    internal Replica.RestoreProofs? Restores { get; init; }
}
