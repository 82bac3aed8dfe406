using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;

namespace Quicksilver.Hosting;

/// <summary>Puts together what the parts of a node say of themselves.</summary>
/// <param name="source">Null where nobody can pull from the node.</param>
/// <param name="hub">Null for a replica.</param>
internal sealed class NodeMonitor(
    NodeContext node, LogSource? source, Func<HubState>? hub, Replicator? replicator, UpstreamLink? link, ReplicaLogClock? replicaClock,
    TimeSpan maxLag, bool servesWhenDiverged, Scrubber scrubber, TimeProvider time) : INodeMonitor
{
    private const string Copying = "copying the data of another hub member";

    private static readonly string s_version = typeof(NodeMonitor).Assembly.GetName().Version?.ToString(3) ?? "unknown";

    /// <summary>An upstream without news answers every few seconds.</summary>
    private static readonly TimeSpan MinSilence = TimeSpan.FromSeconds(15);

    /// <summary>Longer than an election takes.</summary>
    private static readonly TimeSpan MaxLeaderless = TimeSpan.FromSeconds(3);

    private readonly long _started = time.GetTimestamp();
    private readonly RateMeter _reads = new(time);

    /// <summary>What an operator should know although the node serves as it should; null for nothing.</summary>
    public Func<string?>? Notice { get; set; }

    /// <summary>Null for a status without it.</summary>
    public DiskMeter? Disk { get; init; }

    /// <summary>Null on a node that keeps every value.</summary>
    public ShardMover? Shards { get; init; }

    public NodeStatus Status
    {
        get
        {
            var progress = node.Store.Progress;
            var state = hub?.Invoke();
            var (condition, sentence) = Describe();
            return new(
                node.Node, node.Role, node.Region, node.Gateway, progress.Cluster, progress.Position, progress.Chain,
                state?.Role ?? RaftRole.None, state?.Term ?? default, LagRevisions, Lag, sentence, [.. node.Upstreams],
                [.. (source?.Children ?? []).Select(child => new ChildStatus(child.Node, child.Region, child.Gateway, child.Applied))],
                progress.FullCopies, s_version, time.GetElapsedTime(_started), FreeBytes, state?.QueuedCommands ?? 0, node.Store.Waiters.Inside,
                state?.Members ?? [], replicator?.Path ?? [], progress.Oldest,
                progress.Subscription.Patterns?.ToArray())
            {
                Notice = Notice?.Invoke(), SupportedFeatureLevel = state?.SupportedFeatureLevel ?? 0, Condition = condition,
                ReadsPerSecond = _reads.Of(node.Reads.Total), Scrub = new(scrubber.Passes, scrubber.SincePass, scrubber.Damage?.Message),
                Copy = replicator?.Copy is { } copy ? new(copy.Source, copy.ReceivedBytes, copy.EstimatedBytes) : null,
                Disk = Disk?.Measure(), Shards = Shards?.Status,
                Steering = node.Steering is { } steering ? new(link?.Session?.Gateway, steering.Candidates, steering.Paused, steering.Pinned) : null,
            };
        }
    }

    /// <summary>Free on the disk of the data directory.</summary>
    public long? FreeBytes
    {
        get
        {
            try
            {
                return node.Store.Disk.FreeBytes;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
            {
                // Not told, which the status says as well.
                return null;
            }
        }
    }

    public long? LagRevisions => node.Role == NodeRole.Hub ? 0 : replicaClock?.LagRevisions;

    public TimeSpan? Lag => node.Clock.Age;

    /// <summary>What the node is doing, for people.</summary>
    public string State => Describe().Sentence;

    /// <summary>What the node is doing, for programs and for people.</summary>
    private (NodeCondition Condition, string Sentence) Describe()
    {
        if (node.Store.Failure is { } failure)
        {
            return (NodeCondition.StorageFailed, $"storage failed: {failure.Message}");
        }

        if (node.Store.Disk.Problem is { } problem)
        {
            return (NodeCondition.DiskFull, $"disk nearly full: {problem}");
        }

        if (scrubber.Damage is { } damage)
        {
            return (NodeCondition.Corrupted, replicator is null ? $"corrupted, repair this member: {damage.Message}" : $"corrupted, installing a snapshot: {damage.Message}");
        }

        if (replicator is not null)
        {
            var status = replicator.Status;
            return status.State switch
            {
                PullState.Stopped => (NodeCondition.Stopped, $"stopped ({status.StopReason}): {status.Trouble}"),
                _ when node.Steering?.Paused is { } pause => (NodeCondition.Paused, $"paused {SteeringText.ByAndUntil(pause)}"),
                PullState.Pulling => (NodeCondition.Pulling, "pulling"),
                PullState.Bootstrapping => (NodeCondition.Bootstrapping, "bootstrapping"),
                PullState.Disconnected => (NodeCondition.Disconnected, $"disconnected: {Diagnosis.InShort(link!.Trouble)}"),
                _ => status.Trouble is { } trouble ? (NodeCondition.Retrying, $"retrying: {Diagnosis.InShort(trouble)}") : (NodeCondition.Connecting, "connecting"),
            };
        }

        return hub!() switch
        {
            { IsCopying: true } => (NodeCondition.Bootstrapping, Copying),
            { Role: RaftRole.Leader } => (NodeCondition.Leading, "leading"),
            { Role: RaftRole.Follower } => (NodeCondition.Following, "following"),
            _ => (NodeCondition.NoLeader, "no leader"),
        };
    }

    /// <summary>Why nothing is read from this node, or null: what it has contradicts all its sources, and one of them is right.</summary>
    public string? Withheld => !servesWhenDiverged && replicator?.Status is { State: PullState.Stopped, StopReason: StopReason.Diverged }
        ? "this node has diverged from its upstreams. Run 'qs verify' to find out which is wrong; set Quicksilver:Replication:ServeWhenDiverged to serve reads anyway"
        : null;

    /// <summary>
    /// What is wrong with a node that has an upstream and does not follow it, or null. One whose upstreams cannot be reached is another matter: it
    /// serves what it has.
    /// </summary>
    /// <param name="connected">For how long it has been connected; null where it is not.</param>
    /// <param name="silence">Since it was last told of records, or that there are none; null where it never was.</param>
    internal static string? SilenceOf(TimeSpan? connected, TimeSpan? silence, TimeSpan maxLag)
    {
        var limit = maxLag > MinSilence ? maxLag : MinSilence;
        return connected > limit && !(silence <= limit)
            ? $"the node is connected to an upstream, but does not replicate: nothing received for {(silence ?? connected.Value).TotalSeconds:0} s"
            : null;
    }

    /// <summary>On a hub member: why it cannot pass writes to its leader, or null.</summary>
    internal Func<string?>? LeaderLinkProblem { get; set; }

    /// <inheritdoc/>
    public string? NotPreferred =>
        NotReady ?? node.Steering?.PauseNotice
        ?? (hub?.Invoke() is { Role: RaftRole.Candidate } && Lag > MaxLeaderless ? "this hub member has no leader" : LeaderLinkProblem?.Invoke());

    /// <summary>
    /// Why the node should get no traffic, or null. Does not depend on whether the hub can be reached, but for a hub member that has just started: who
    /// restarts one after the other goes on when one is ready, and would take the majority away.
    /// </summary>
    public string? NotReady
    {
        get
        {
            if (node.Store.Failure is { } failure)
            {
                return failure.Message;
            }

            if (hub is not null && node.Store.Fence.IsReplaced)
            {
                return "the hub was restored from a backup, and this node has the data from before";
            }

            if (Withheld is { } withheld)
            {
                return withheld;
            }

            if (scrubber.Damage is { } damage)
            {
                return damage.Message;
            }

            if (hub?.Invoke() is { HasCaughtUp: false } state)
            {
                return state.IsCopying ? $"the node is {Copying}" : "the node has not caught up with the hub since it started";
            }

            // A hub member goes on applying what the others commit; a replica falls behind.
            if (replicator is not null && node.Store.Disk.Problem is { } problem)
            {
                return problem;
            }

            // Its data only gets older, whatever it knows of newer records. One that may serve although it diverged was told to.
            if (replicator?.Status is { State: PullState.Stopped } stopped && !(servesWhenDiverged && stopped.StopReason == StopReason.Diverged))
            {
                return $"replication stopped ({stopped.StopReason}): {stopped.Trouble}";
            }

            // A paused node serves what it has, as one that is cut off does.
            var isExplained = node.Steering?.Explains(Lag) == true;
            if (!isExplained && link is not null && replicator?.Status.State != PullState.Bootstrapping && SilenceOf(link.ConnectedFor, replicaClock?.Silence, maxLag) is { } silence)
            {
                return silence;
            }

            // Records that are known and not here: the age says for how long. A node that is cut off knows of none.
            if (node.Role == NodeRole.Replica && LagRevisions is > 0 && !(Lag <= maxLag) && !(isExplained && Lag is not null))
            {
                return Lag is { } lag ? $"the node lags its upstream by {lag.TotalSeconds:0} s" : "the node has not caught up with its upstream yet";
            }

            // A replica that is level with a hub that has nothing yet has all there is.
            return node.Store.Progress.Cluster.IsNone && (node.Role == NodeRole.Hub || node.Clock.Age is null) ? "the node has no data yet" : null;
        }
    }
}
