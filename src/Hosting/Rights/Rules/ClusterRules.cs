using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The rules for seeing and changing the cluster. <see cref="Model.AdminRights"/> names the rights of each operation.</summary>
internal sealed class ClusterRules(AdminArguments arguments)
{
    private static readonly Refusal s_invalidName = new("use a name that no node can have");

    public static Verdict Anybody(LimitedCaller _) => Verdict.Permitted;

    public static Verdict Nobody(LimitedCaller _) => Refusal.Of(AdminOperation.Unspecified);

    public static Verdict MaySeeCluster(LimitedCaller who) => Verdict.Of(who, AdminOperation.SeeCluster);

    public static Verdict MayChangeCluster(LimitedCaller who) => Verdict.Of(who, AdminOperation.ChangeCluster);

    /// <summary>A dashboard asks for its own rights with an empty name.</summary>
    public static Decision<CallerIdentity> AboutItselfOrMaySeeCluster(LimitedCaller who, CallerIdentity about)
    {
        if (about is { Principal: "" } && !who.Name.IsNode)
        {
            return Decision.Allow(new CallerIdentity(who.Name.Principal, CredentialId.Certificate, null));
        }

        return MaySeeCluster(who).For(about);
    }

    /// <summary>The name that the caller has given is replaced by that of its certificate.</summary>
    public static Decision<string> MaySteerUnderOwnName(LimitedCaller who, string _) =>
        Verdict.Of(who, AdminOperation.SteerCluster).For(Author.Of(who.Name));

    public static Decision<(NodeId, NodeId?)> MaySteerLeader(LimitedCaller who, (NodeId From, NodeId? To) transfer) =>
        WithValidNames(Verdict.Of(who, AdminOperation.SteerCluster), transfer.From, transfer.To ?? transfer.From).For(transfer);

    /// <summary>A forced change can cost the hub its majority, so it needs more.</summary>
    public static Decision<(NodeId, bool)> MaySteerMember(LimitedCaller who, (NodeId Target, bool Force) change)
    {
        var operation = change.Force ? AdminOperation.ChangeCluster : AdminOperation.SteerCluster;
        return WithValidNames(Verdict.Of(who, operation), change.Target).For(change);
    }

    public static Decision<HubMemberInfo> MayAddMember(LimitedCaller who, HubMemberInfo newcomer) =>
        WithValidNames(MayChangeCluster(who), newcomer?.Node ?? default).For(newcomer!);

    /// <summary>The serializer does not check a name, and the grains believe it.</summary>
    private static Verdict WithValidNames(Verdict verdict, params NodeId[] nodes) =>
        verdict is Refusal || Array.TrueForAll(nodes, node => Names.IsValid(node.Value)) ? verdict : s_invalidName;

    /// <summary>The status names the keyspaces of partial replicas, which <see cref="MayHash"/> needs.</summary>
    public Decision<ValueTuple> RememberPartialReplicas(GatewayCall _, ValueTuple request) =>
        Decision.Allow(request).Then<ClusterStatus>(status =>
        {
            arguments.Learn(status);
            return status;
        });

    /// <summary>The hash of keyspaces that a caller chooses freely would let it guess their values.</summary>
    /// <param name="keyspaces">Null for all data.</param>
    public Decision<string[]?> MayHash(LimitedCaller who, string[]? keyspaces)
    {
        if (MaySeeCluster(who) is Refusal refusal)
        {
            return refusal;
        }

        if (keyspaces is null || arguments.IsOfPartialReplica(keyspaces))
        {
            return Decision.Allow(keyspaces);
        }

        foreach (var keyspace in keyspaces)
        {
            if (keyspace is null || !(ReadRules.IsOfNodes(keyspace) || who.Rights.MayReadAll(keyspace)))
            {
                return Refusal.ToRead(keyspace ?? "*");
            }
        }

        return Decision.Allow<string[]?>(keyspaces);
    }
}
