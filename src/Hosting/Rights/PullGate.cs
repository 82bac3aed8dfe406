using Microsoft.Extensions.Logging;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Replica;
using Quicksilver.Replication;

namespace Quicksilver.Hosting;

/// <summary>
/// Judges the calls for the change log and for snapshots. A caller pulls under its own name, only keyspaces that it may read whole, and
/// only in sessions that it has opened. Safe for concurrent use.
/// </summary>
internal sealed partial class PullGate(
    NodeContext node, SnapshotSource snapshots, CertificateRights rights, TimeProvider time, ILogger<PullGate> logger)
{
    /// <summary>Sessions of one connection. A gateway passes calls on to the other nodes of its hub or region.</summary>
    private const int MaxSessions = 64;

    private readonly AccessGate _access = new(node);
    private readonly OncePerMinute _told = new(time);

    public Task InvokeAsync(IIncomingGrainCallContext call, GatewayCaller caller, PeerName certificate) => call.Request.GetArgument(0) switch
    {
        OpenPullRequest pull => OpenAsync(call, caller, certificate, pull),
        OpenSnapshotRequest snapshot => OpenAsync(call, caller, certificate, snapshot),
        _ when rights.Find(certificate) is null => call.Invoke(),
        NextPageRequest page => ContinueAsync(call, caller, isSnapshot: false, page.Session, page with { Session = 0 }),
        NextBlockRequest block => ContinueAsync(call, caller, isSnapshot: true, block.Session, block with { Session = 0 }),
        var closed => ContinueAsync(call, caller, isSnapshot: true, (long)closed!, 0L),
    };

    private async Task OpenAsync(IIncomingGrainCallContext call, GatewayCaller caller, PeerName certificate, OpenPullRequest request)
    {
        if (!MayPullAs(caller, certificate, request.Child))
        {
            call.Result = new OpenPullAnswer(OpenPullStatus.Refused, 0, node.Store.Progress.Cluster, default, default, default, [node.Node], default);
            return;
        }

        Require(certificate, request.IsBackedUp ? null : request.Keyspaces, isBackup: request.IsBackedUp);
        if (rights.Find(certificate) is { Mode: CertificateMode.Limited } && !MayFence(certificate, request))
        {
            // A source believes the history of a caller only if that names a gateway.
            call.Request.SetArgument(0, request with { Gateway = "" });
        }

        await call.Invoke();
        if (call.Response?.Exception is null && call.Result is OpenPullAnswer answer)
        {
            Remember(call, caller, isSnapshot: false, answer.Session, request.Keyspaces);
            call.Result = answer.Source.History.IsRestored ? answer with { RestoreProof = answer.RestoreProof ?? ProofOf(answer) } : answer;
        }
    }

    private async Task OpenAsync(IIncomingGrainCallContext call, GatewayCaller caller, PeerName certificate, OpenSnapshotRequest request)
    {
        Require(certificate, request.Keyspaces, isBackup: request.WithKeptRows);

        // The session to resume may have more keyspaces than this request names.
        var status = !MayPullAs(caller, certificate, request.Child) ? SnapshotStatus.Refused
            : request.Resumes != 0 && rights.Find(certificate) is { Mode: CertificateMode.Limited } who
                && RefusalOf(who, OrderOf(call, certificate, request.Resumes)?.Wanted.Patterns?.ToArray()) is not null ? SnapshotStatus.SessionLost
            : SnapshotStatus.Ok;
        if (status != SnapshotStatus.Ok)
        {
            call.Result = new OpenSnapshotAnswer(status, 0, default);
            return;
        }

        await call.Invoke();
        if (call.Response?.Exception is null && call.Result is OpenSnapshotAnswer answer)
        {
            Remember(call, caller, isSnapshot: true, answer.Session, request.Resumes == 0 ? request.Keyspaces : null);
        }
    }

    /// <param name="withoutSession">The request that the source answers with "session lost".</param>
    private async Task ContinueAsync(IIncomingGrainCallContext call, GatewayCaller caller, bool isSnapshot, long id, object withoutSession)
    {
        var isOwn = caller.Sessions.TryGetValue((isSnapshot, call.TargetId.Key.ToString()), out var session) && session.Id == id;
        if (isSnapshot && OrderOf(call, caller.Certificate!, id) is { } order)
        {
            (isOwn, session) = (true, (id, order.Wanted.Patterns?.ToArray()));
        }

        if (!isOwn && rights.Mode == CertificateMode.Limited)
        {
            call.Request.SetArgument(0, withoutSession);
        }

        await call.Invoke();

        // Afterwards, because a long poll can outlast a right.
        if (isOwn)
        {
            Require(caller.Certificate!, session.Keyspaces, isBackup: false);
        }
    }

    /// <summary>A snapshot of this node belongs to the name that has opened it, because it continues after the loss of a connection.</summary>
    private SnapshotOrder? OrderOf(IIncomingGrainCallContext call, PeerName certificate, long session) =>
        call.TargetId.Key.ToString() == node.Node.Value && snapshots.FindOrder(session) is { } order
            && certificate.MayPullAs(order.Child) ? order : null;

    private static void Remember(IIncomingGrainCallContext call, GatewayCaller caller, bool isSnapshot, long id, string[]? keyspaces)
    {
        if (id != 0)
        {
            if (caller.Sessions.Count >= MaxSessions)
            {
                caller.Sessions.Clear();
            }

            caller.Sessions[(isSnapshot, call.TargetId.Key.ToString())] = (id, keyspaces);
        }
    }

    /// <summary>A session under another's name would end that one's session. A peer passes on calls that it has judged.</summary>
    private bool MayPullAs(GatewayCaller caller, PeerName certificate, NodeId child)
    {
        if (caller.IsPeer || (child.Value is not null && certificate.MayPullAs(child)))
        {
            return true;
        }

        if (_told.IsNew(certificate.ToString()))
        {
            LogRefused($"{Names.Shown(child.Value)}", certificate);
        }

        return false;
    }

    /// <summary>True for a node that names no restore that is new here, or has the signature of the hub for it.</summary>
    private bool MayFence(PeerName certificate, OpenPullRequest request)
    {
        var (named, known) = (request.Newest.IsNone ? request.Position.History : request.Newest, node.Store.Fence.Newest);
        return certificate.IsNode && (!named.IsRestored || named.IsSameAs(known) || known.Replaces(named)
            || RestoreProofs.IsOfHub(request.RestoreProof, request.Cluster, named, rights.Transport!));
    }

    private PeerProof? ProofOf(OpenPullAnswer answer) => node.Restores is { } heard ? heard.Newest
        : answer.Source.History == node.Store.Progress.Position.History
            ? RestoreProofs.Sign(rights.Transport!.Current, answer.Cluster, answer.Source.History)
        : null;

    private void Require(PeerName certificate, string[]? keyspaces, bool isBackup)
    {
        if (rights.Find(certificate) is { } who && !who.Rights.May(AccessRight.Backup)
            && rights.Enforce(who, isBackup ? Refusal.Of(AdminOperation.TakeBackup) : RefusalOf(who, keyspaces)) is { } refusal)
        {
            throw CertificateRights.Denied(refusal);
        }
    }

    /// <param name="keyspaces">Patterns; null for all.</param>
    private Refusal? RefusalOf(Holder who, string[]? keyspaces)
    {
        if (who.Rights.May(AccessRight.Backup) || !Subscription.TryCreate(keyspaces, out var wanted, out _))
        {
            // The source refuses patterns that are not valid.
            return null;
        }

        if (!who.Name.IsNode && wanted.Includes(AccessRows.Keyspace))
        {
            return Refusal.Of(AdminOperation.TakeBackup) with
            {
                What = "copy all data, as a backup does, or an embedded replica without the option Keyspaces",
            };
        }

        // Every replica gets the names of all keyspaces and the states of rollouts, so it needs some right.
        var patterns = wanted.Patterns ?? ["*"];
        var refused = patterns.Where(pattern => !ReadRules.IsOfNodes(pattern) || (pattern == ShardTable.Keyspace.Value && !who.Name.IsNode))
            .FirstOrDefault(pattern => !MayCopy(who, pattern));
        return refused is not null ? ReadRules.ToRead(RolloutNames.AsCopy(refused) ?? refused)
            : who.Name.IsNode && !who.Rights.May(AccessRight.Operate) ? Refusal.Of(AdminOperation.SeeCluster)
            : !who.Name.IsNode && patterns.All(ReadRules.IsOfNodes) ? ReadRules.ToRead("*")
            : null;
    }

    /// <summary>A replica asks for the copies of a staged keyspace before they exist.</summary>
    private bool MayCopy(Holder who, string pattern)
    {
        if (who.Rights.MayReadAll(pattern))
        {
            return true;
        }

        using var view = node.Store.AcquireView();
        return KeyspaceName.TryParse(pattern, out var name) && (view.FindKeyspace(name) is null
            ? RolloutNames.AsCopy(pattern) is { } staged && who.Rights.MayReadAll(staged)
            : who.Rights.May(AccessRight.Read, _access.RightsOf(view, pattern), []));
    }

    [LoggerMessage(1, LogLevel.Warning, "Refused to replicate to '{Child}': its certificate is for {Certificate}. The name of a replica must be that of its certificate")]
    private partial void LogRefused(string child, PeerName certificate);
}
