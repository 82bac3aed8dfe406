using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// The backups that principals take of this node. They share their grains with replicas, and must neither use the sessions of those nor
/// take all places. Safe for concurrent use.
/// </summary>
internal sealed class RelayedBackups(NodeSettings settings, TimeProvider time)
{
    /// <summary>A node sends two snapshots at a time, and its log to 1,000 children.</summary>
    private const int MaxSnapshots = 1, MaxPulls = 100;

    /// <summary>No source keeps an unused session for longer.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromMinutes(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<(bool IsSnapshot, NodeId Name), (long Id, long UsedAt)> _sessions = [];

    /// <summary>A backup reads from one node, but a load balancer may send its next call to another one.</summary>
    public void RequireOwnNode(string key)
    {
        if (key != settings.NodeId.Value)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, $"Another node, {settings.NodeId}, now answers here. Run the backup again.");
        }
    }

    /// <summary>The request is built again, because a gateway or a newer history in it would let the caller fence the hub.</summary>
    public OpenPullRequest OpenPull(RelayedCall call, OpenPullRequest pull) => pull is not null && PeerProof.IsOfBackup(pull.Child)
        ? new(Admit(isSnapshot: false, pull.Child), pull.Region, "", pull.Cluster, pull.Position, pull.Chain) { IsBackedUp = pull.IsBackedUp }
        : throw call.InvalidArguments();

    /// <inheritdoc cref="OpenPull"/>
    public OpenSnapshotRequest OpenSnapshot(RelayedCall call, OpenSnapshotRequest snapshot) =>
        snapshot is not null && PeerProof.IsOfBackup(snapshot.Child)
            ? new(Admit(isSnapshot: true, snapshot.Child), snapshot.Region, default) { Resumes = snapshot.Resumes }
            : throw call.InvalidArguments();

    public NextPageRequest NextPage(RelayedCall call, NextPageRequest page) =>
        page is null ? throw call.InvalidArguments() : page with { Session = Use(isSnapshot: false, page.Session) };

    public NextBlockRequest NextBlock(RelayedCall call, NextBlockRequest block) =>
        block is null ? throw call.InvalidArguments() : block with { Session = Use(isSnapshot: true, block.Session) };

    public long CloseSnapshot(long session) => Use(isSnapshot: true, session, isLast: true);

    private NodeId Admit(bool isSnapshot, NodeId name)
    {
        lock (_gate)
        {
            _sessions.Where(one => time.GetElapsedTime(one.Value.UsedAt) > Idle).ToList().ForEach(one => _sessions.Remove(one.Key));
            if (_sessions.Keys.Count(key => key.IsSnapshot == isSnapshot && key.Name != name) >= (isSnapshot ? MaxSnapshots : MaxPulls))
            {
                throw new QuicksilverException(
                    QuicksilverErrorCode.Unavailable,
                    $"{settings.NodeId} {BackupSource.Busy}. Use another node, or retry 2 minutes after that backup has ended.")
                {
                    Reasons = ErrorReasons.BusyWithBackup,
                };
            }

            _sessions.TryAdd((isSnapshot, name), (0, time.GetTimestamp()));
        }

        return name;
    }

    /// <summary>Returns 0 for a session that no backup has. The grain then answers that it is lost.</summary>
    private long Use(bool isSnapshot, long id, bool isLast = false)
    {
        lock (_gate)
        {
            if (id == 0 || _sessions.Where(one => (one.Key.IsSnapshot, one.Value.Id) == (isSnapshot, id)).ToList() is not [var (key, _)])
            {
                return 0;
            }

            _sessions[key] = (id, time.GetTimestamp());
            _ = isLast && _sessions.Remove(key);
            return id;
        }
    }

    public void Remember(OpenPullRequest pull, OpenPullAnswer answer) => Opened((false, pull.Child), answer.Session);

    public void Remember(OpenSnapshotRequest snapshot, OpenSnapshotAnswer answer) => Opened((true, snapshot.Child), answer.Session);

    /// <summary>Remembers the session that a call has opened, or frees its place if it has opened none.</summary>
    private void Opened((bool IsSnapshot, NodeId Name) key, long id)
    {
        lock (_gate)
        {
            if (id != 0)
            {
                _sessions[key] = (id, time.GetTimestamp());
            }
            else if (_sessions.GetValueOrDefault(key).Id == 0)
            {
                _sessions.Remove(key);
            }
        }
    }
}
