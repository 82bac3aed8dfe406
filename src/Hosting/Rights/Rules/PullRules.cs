using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;

namespace Quicksilver.Hosting;

/// <summary>
/// The rules for the change log and for snapshots. A caller pulls under its own name, only keyspaces that it may read whole, and
/// only in sessions that it has opened. Safe for concurrent use.
/// </summary>
internal sealed partial class PullRules(
    NodeContext node, SnapshotSource snapshots, CertificateRights rights, TimeProvider time, ILogger<PullRules> logger)
{
    /// <summary>Sessions of one connection. A gateway passes calls on to the other nodes of its hub or region.</summary>
    private const int MaxSessions = 64;

    private readonly AccessGate _access = new(node);
    private readonly OncePerMinute _told = new(time);

    /// <summary>Also remembers whose session it is, and adds the hub's signature of a restore to the answer.</summary>
    public Decision<OpenPullRequest> UnderOwnName(GatewayCall call, OpenPullRequest request)
    {
        if (!MayPullAs(call, request.Child))
        {
            return Decision.Answer<OpenPullRequest>(
                new OpenPullAnswer(
                    OpenPullStatus.Refused, 0, node.Store.Progress.Cluster, default, default, default, [node.Node], default));
        }

        return Decision.Allow(request).Then<OpenPullAnswer>(answer =>
        {
            Remember(call, isSnapshot: false, answer.Session, request.Keyspaces);
            return answer.Source.History.IsRestored ? answer with { RestoreProof = answer.RestoreProof ?? ProofOf(answer) } : answer;
        });
    }

    /// <summary>Also remembers whose session it is.</summary>
    public Decision<OpenSnapshotRequest> UnderOwnName(GatewayCall call, OpenSnapshotRequest request)
    {
        if (!MayPullAs(call, request.Child))
        {
            return Decision.Answer<OpenSnapshotRequest>(new OpenSnapshotAnswer(SnapshotStatus.Refused, 0, default));
        }

        return Decision.Allow(request).Then<OpenSnapshotAnswer>(answer =>
        {
            Remember(call, isSnapshot: true, answer.Session, request.Resumes == 0 ? request.Keyspaces : null);
            return answer;
        });
    }

    public Decision<OpenPullRequest> NeedsWholeKeyspaces(LimitedCaller who, OpenPullRequest request)
    {
        var verdict = request.IsBackedUp ? Verdict.Of(who, AdminOperation.TakeBackup) : MayCopy(who, request.Keyspaces);
        if (verdict is Refusal refusal)
        {
            return refusal;
        }

        // A source believes the history of a caller only if that names a gateway.
        return Decision.Allow(MayFence(who.Name, request) ? request : request with { Gateway = "" });
    }

    public Decision<OpenSnapshotRequest> NeedsWholeKeyspaces(LimitedCaller who, GatewayCall call, OpenSnapshotRequest request)
    {
        var verdict = request.WithKeptRows ? Verdict.Of(who, AdminOperation.TakeBackup) : MayCopy(who, request.Keyspaces);
        if (verdict is Refusal refusal)
        {
            return refusal;
        }

        // The session to resume may have more keyspaces than this request names.
        if (request.Resumes != 0 && MayCopy(who, FindOwnOrder(call, request.Resumes)?.Wanted.Patterns?.ToArray()) is Refusal)
        {
            return Decision.Answer<OpenSnapshotRequest>(new OpenSnapshotAnswer(SnapshotStatus.SessionLost, 0, default));
        }

        return Decision.Allow(request);
    }

    public Decision<NextPageRequest> OnlyOwnSession(LimitedCaller _, GatewayCall call, NextPageRequest page) =>
        Continue(call, isSnapshot: false, page.Session, page, page with { Session = 0 });

    public Decision<NextBlockRequest> OnlyOwnSession(LimitedCaller _, GatewayCall call, NextBlockRequest block) =>
        Continue(call, isSnapshot: true, block.Session, block, block with { Session = 0 });

    public Decision<long> OnlyOwnSession(LimitedCaller _, GatewayCall call, long snapshot) =>
        Continue(call, isSnapshot: true, snapshot, snapshot, 0L);

    /// <summary>The rights are judged when the source has answered, because a long poll can outlast a right.</summary>
    /// <param name="withoutSession">The request that the source answers with "session lost".</param>
    private Allow<T> Continue<T>(GatewayCall call, bool isSnapshot, long id, T request, T withoutSession)
    {
        if (isSnapshot && FindOwnOrder(call, id) is { } order)
        {
            return new(request) { Recheck = who => MayCopy(who, order.Wanted.Patterns?.ToArray()) };
        }

        if (call.Connection.Sessions.TryGetValue((isSnapshot, call.Target.Key.ToString()), out var session) && session.Id == id)
        {
            return new(request) { Recheck = who => MayCopy(who, session.Keyspaces) };
        }

        return new(withoutSession);
    }

    /// <summary>A snapshot of this node belongs to the name that has opened it, because it continues after the loss of a connection.</summary>
    private SnapshotOrder? FindOwnOrder(GatewayCall call, long session) =>
        call.Target.Key.ToString() == node.Node.Value && snapshots.FindOrder(session) is { } order
            && call.Certificate.MayPullAs(order.Child) ? order : null;

    private static void Remember(GatewayCall call, bool isSnapshot, long id, string[]? keyspaces)
    {
        if (id != 0)
        {
            if (call.Connection.Sessions.Count >= MaxSessions)
            {
                call.Connection.Sessions.Clear();
            }

            call.Connection.Sessions[(isSnapshot, call.Target.Key.ToString())] = (id, keyspaces);
        }
    }

    /// <summary>A session under another's name would end that one's session. A peer passes on calls that it has judged.</summary>
    private bool MayPullAs(GatewayCall call, NodeId child)
    {
        if (call.Connection.IsPeer || (child.Value is not null && call.Certificate.MayPullAs(child)))
        {
            return true;
        }

        if (_told.IsNew(call.Certificate.ToString()))
        {
            LogRefused($"{Names.Shown(child.Value)}", call.Certificate);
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

    private PeerProof? ProofOf(OpenPullAnswer answer)
    {
        if (node.Restores is { } heard)
        {
            return heard.Newest;
        }

        return answer.Source.History == node.Store.Progress.Position.History
            ? RestoreProofs.Sign(rights.Transport!.Current, answer.Cluster, answer.Source.History)
            : null;
    }

    /// <param name="keyspaces">Patterns; null for all.</param>
    private Verdict MayCopy(LimitedCaller who, string[]? keyspaces)
    {
        if (who.Rights.May(AccessRight.Backup) || !Subscription.TryCreate(keyspaces, out var wanted, out _))
        {
            // The source refuses patterns that are not valid.
            return Verdict.Permitted;
        }

        if (!who.Name.IsNode && wanted.Includes(AccessRows.Keyspace))
        {
            return Refusal.Of(AdminOperation.TakeBackup) with
            {
                What = "copy all data, as a backup does, or an embedded replica without the option Keyspaces",
            };
        }

        var patterns = wanted.Patterns ?? ["*"];
        foreach (var pattern in patterns)
        {
            var needsRight = !ReadRules.IsOfNodes(pattern) || (pattern == ShardTable.Keyspace.Value && !who.Name.IsNode);
            if (needsRight && !MayReadWhole(who, pattern))
            {
                return Refusal.ToRead(RolloutNames.AsCopy(pattern) ?? pattern);
            }
        }

        // Every replica gets the names of all keyspaces and the states of rollouts, so it needs some right.
        if (who.Name.IsNode)
        {
            return who.Rights.May(AccessRight.Operate) ? Verdict.Permitted : Refusal.Of(AdminOperation.SeeCluster);
        }

        return patterns.All(ReadRules.IsOfNodes) ? Refusal.ToRead("*") : Verdict.Permitted;
    }

    /// <summary>A replica asks for the copies of a staged keyspace before they exist.</summary>
    private bool MayReadWhole(LimitedCaller who, string pattern)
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
