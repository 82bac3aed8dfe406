using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;

namespace Quicksilver.Replica;

/// <summary>Puts together what the parts of a node say of themselves: first its storage, then its role.</summary>
/// <param name="downstreams">Null for an embedded replica.</param>
internal sealed class NodeMonitor(
    INodeRole role, Downstreams? downstreams, Scrubber scrubber, DiskMeter disk, TimeProvider time) : INodeMonitor
{
    /// <summary>An idle node hears from its upstream every 3 s, and a relay adds as much again.</summary>
    private static readonly TimeSpan s_cutOffAfter = TimeSpan.FromSeconds(15);

    private readonly NodeContext _node = role.Node;
    private readonly long _started = time.GetTimestamp();
    private readonly RateMeter _reads = new(time);
    private readonly CopyCheck _copies = new(role.Node);
    private readonly AccessEndCheck _accessEnds = new(role.Node, time);

    /// <summary>Null without TLS.</summary>
    public PeerTransport? Transport { get; init; }

    /// <summary>Null without TLS.</summary>
    public RevocationWatch? Revocations { get; init; }

    /// <summary>See <see cref="SetupAdvice"/>.</summary>
    public string? Setup { get; init; }

    public NodeStatus Status
    {
        get
        {
            var progress = _node.Store.Progress;
            var (condition, sentence) = Describe();
            return role.Complete(new(
                _node.Node, _node.Role, _node.Region, _node.Gateway, progress.Cluster, progress.Position, progress.Chain, RaftRole.None,
                Term: default, role.KnownLagRevisions, _node.Clock.Age, sentence, [.. _node.CurrentUpstreams], downstreams?.Status ?? [],
                progress.FullCopies, BuildVersion.Number, time.GetElapsedTime(_started), FreeBytes, QueuedCommands: 0,
                _node.Store.Waiters.Inside, Members: [], Path: [], progress.Oldest, progress.Subscription.Patterns?.ToArray())
            {
                Condition = condition, ReadsPerSecond = _reads.Of(_node.Reads.Total),
                Scrub = new(scrubber.Passes, scrubber.SincePass, scrubber.Damage?.Message)
                {
                    Share = scrubber.Progress?.Share, Left = scrubber.Progress?.Left,
                },
                Disk = disk.Measure(),
                NotReady = NotReady, ClockSkew = ClockSkew.Of(_node.HubTime, time.GetUtcNow()),
                Restore = _node.Store.Fence.Unconfirmed,
                DismissedRestores = _node.Store.Fence.Dismissed is [_, ..] dismissed ? dismissed : null,
                AccessPosition = _node.Store.Access.EnforcedAt(progress),
                FailingLoops = FindFailingLoops().ToArray() is [_, ..] failing ? failing : null,
                Revocation = Revocations?.OwnAdvice, RevokedNodes = Revocations?.FindOthers(), Setup = Setup,
                CopyProblems = _copies.Find(), BackupAge = downstreams?.BackupAge, Commit = BuildVersion.Commit,
                SupportedFeatureLevel = FeatureLevels.Supported, OldDownstreams = downstreams?.FindOld(),
                RenewalAdvice = CertificateWatch.FindAdvice(Transport, time.GetUtcNow()),
                CertificateEnd = CertificateWatch.NearEndOf(Transport?.Current, time.GetUtcNow()),
                AccessEnds = AccessEnds is [_, ..] ends ? ends : null,
                TakesPlain = Transport?.AllowsPlain != false, CertificateKey = Transport is null ? null : KeyId.Of(Transport.Current.Own),
            });
        }
    }

    public AccessEnd[] AccessEnds => _accessEnds.Find(Transport);

    private IEnumerable<FailingLoop> FindFailingLoops()
    {
        foreach (var loop in _node.Store.Loops.Running)
        {
            if (loop.Failure is { } failure)
            {
                yield return new(loop.Kind.Name, loop.Kind.Effect, failure.For, failure.Error);
            }
        }
    }

    /// <summary>Free on the disk of the data directory.</summary>
    public long? FreeBytes
    {
        get
        {
            try
            {
                return _node.Store.Disk.FreeBytes;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
            {
                // Not told, which the status says as well.
                return null;
            }
        }
    }

    /// <summary>What the node is doing, for people.</summary>
    public string State => Describe().Sentence;

    /// <summary>What the node is doing, for programs and for people.</summary>
    private (NodeCondition Condition, string Sentence) Describe()
    {
        if (_node.Store.Failure is { } failure)
        {
            return (NodeCondition.StorageFailed, $"storage failed: {failure.Message}");
        }

        if (_node.Store.Disk.Problem is { } problem)
        {
            return (NodeCondition.DiskFull, $"disk nearly full: {problem}");
        }

        if (scrubber.Damage is { } damage)
        {
            return (NodeCondition.Corrupted, $"corrupted, {role.Repair}: {damage.Message}");
        }

        var state = role.Describe();
        return _node.Store.Fence.Unconfirmed is { } heard && state.Condition is not (NodeCondition.Stopped or NodeCondition.Paused)
            ? (NodeCondition.Fenced, $"fenced: {heard.Report}")
            : state;
    }

    /// <inheritdoc/>
    public string? NotPreferred => NotReady ?? _node.Store.Fence.Unconfirmed?.Report ?? role.NotPreferred;

    /// <summary>True while an operator has paused the node's replication.</summary>
    public bool IsPaused => role is ReplicaRole { IsPaused: true };

    public Staleness Staleness => this switch
    {
        { NotReady: not null } => Staleness.NotReady,
        { IsPaused: true } => Staleness.Paused,
        _ when (_node.Clock.Age ?? time.GetElapsedTime(_started)) > s_cutOffAfter => Staleness.CutOff,
        _ => Staleness.None,
    };

    /// <inheritdoc/>
    public string? NotReady =>
        _node.Store.Failure?.Message ?? Revocations?.NotReady ?? role.Withheld ?? scrubber.Damage?.Message ?? role.NotReady
        ?? (_node.IsEmpty ? "the node has no data yet" : IsWarmingUp ? "the node is warming up" : null);

    /// <summary>True while the node serves, but other nodes of its region answer faster.</summary>
    public bool IsWarmingUp { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
}
