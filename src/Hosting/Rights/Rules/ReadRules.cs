using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// The rules for reads. An application reads as its principal, which the View that answers judges. A node, and an application that
/// reads for somebody else, must be permitted the whole keyspace.
/// </summary>
internal sealed class ReadRules(NodeContext node)
{
    private readonly AccessGate _access = new(node);

    /// <summary>What each node needs in order to serve any keyspace.</summary>
    public static bool IsOfNodes(string keyspace) =>
        keyspace == AccessRows.Keyspace.Value || keyspace == RolloutNames.Keyspace.Value || keyspace == ShardTable.Keyspace.Value;

    /// <summary>A key that names no keyspace counts as the catalog here, and its grain refuses it.</summary>
    public static KeyspaceId KeyspaceOf(GatewayCall call) =>
        call.Target.GetIntegerKey() is >= 0 and <= uint.MaxValue and var key ? new((uint)key) : KeyspaceId.Catalog;

    /// <inheritdoc cref="KeyspaceOf"/>
    public static KeyspaceId KeyspaceOfShard(GatewayCall call) =>
        ShardId.TryFromGrainKey(call.Target.GetIntegerKey(), out var shard) ? shard.Keyspace : KeyspaceId.Catalog;

    public Decision<GetManyRequest> Get(LimitedCaller who, KeyspaceId keyspace, GetManyRequest get)
    {
        // Only a replica asks for the values behind stubs, and the View does not judge those.
        if (IsForAnother(who, get.Requirement) || get.Stubs.Length > 0)
        {
            return MayReadWhole(who, keyspace).For(get);
        }

        return JudgedByView(
            who, get with { Requirement = AsPrincipal(who, get.Requirement) },
            () => Forecast(keyspace, (view, target) => AccessGate.MayReadAll(who.Rights, target, (view, keyspace, get.Keys))));
    }

    public Decision<ScanRequest> Scan(LimitedCaller who, KeyspaceId keyspace, ScanRequest scan)
    {
        if (IsForAnother(who, scan.Requirement))
        {
            return MayReadWhole(who, keyspace).For(scan);
        }

        return JudgedByView(
            who, scan with { Requirement = AsPrincipal(who, scan.Requirement) },
            () => Forecast(keyspace, (_, target) => AccessGate.MayScan(who.Rights, target, scan)));
    }

    public Decision<WatchRequest> Watch(LimitedCaller who, KeyspaceId keyspace, WatchRequest watch)
    {
        if (IsForAnother(who, watch.Requirement))
        {
            return MayReadWhole(who, keyspace).For(watch);
        }

        return JudgedByView(
            who, watch with { Requirement = AsPrincipal(who, watch.Requirement) },
            () => Forecast(keyspace, (_, target) => who.Rights.May(AccessRight.Read, target, watch.Prefix.Span)));
    }

    public Decision<HistoryRequest> History(LimitedCaller who, KeyspaceId keyspace, HistoryRequest history)
    {
        if (IsForAnother(who, history.Requirement))
        {
            return MayReadWhole(who, keyspace).For(history);
        }

        return JudgedByView(
            who, history with { Requirement = AsPrincipal(who, history.Requirement) },
            () => Forecast(keyspace, (view, target) => AccessGate.MayReadPast(who.Rights, target, (view, keyspace, history))));
    }

    public Decision<(KeyspaceName, ReadRequirement)> Resolve(LimitedCaller who, (KeyspaceName Name, ReadRequirement Read) resolve)
    {
        if (IsForAnother(who, resolve.Read))
        {
            return MayResolve(who, resolve.Name).For(resolve);
        }

        return JudgedByView(who, (resolve.Name, AsPrincipal(who, resolve.Read)), () => MaySee(who, resolve.Name));
    }

    public static Decision<ListKeyspacesRequest> List(LimitedCaller who, ListKeyspacesRequest list)
    {
        if (IsForAnother(who, list.Requirement))
        {
            return MaySeeAllNames(who).For(list);
        }

        return JudgedByView(who, list with { Requirement = AsPrincipal(who, list.Requirement) }, () => Verdict.Permitted);
    }

    public Decision<AuditRequest> Audit(LimitedCaller who, AuditRequest audit)
    {
        if (IsNodeOfRegion(who) && who.Rights.MayReadAll("*"))
        {
            // The audit is made of the change log, which this node has anyway.
            return Decision.Allow(audit);
        }

        var verdict = Verdict.Of(who, AdminOperation.ReadAudit);
        if (IsForAnother(who, audit.Requirement))
        {
            return verdict.For(audit);
        }

        return JudgedByView(
            who, audit with { Requirement = AsPrincipal(who, audit.Requirement) }, () => ChangesKeys() ? Verdict.Permitted : verdict);

        // A principal also sees the audit of the keys that it may change.
        bool ChangesKeys() => audit.Keyspace is { } name ? !who.Rights.ForAuthors(TargetOf(name.Value)).IsEmpty : !who.Rights.IsReadOnly;
    }

    /// <summary>A summary has samples of values, so that of the access rights is left out unless the caller may read them.</summary>
    public static Decision<ReadRequirement> Summaries(LimitedCaller who, ReadRequirement read)
    {
        var decision = IsForAnother(who, read)
            ? MaySeeSummaries(who).For(read)
            : JudgedByView(who, AsPrincipal(who, read), () => Verdict.Permitted);
        if (decision is not Allow<ReadRequirement> allowed || AccessRowRules.MayReadAll(who))
        {
            return decision;
        }

        return allowed.Then<SummaryAnswer>(
            all => all with { Keyspaces = Array.FindAll(all.Keyspaces, one => one.Name != AccessRows.Keyspace.Value) });
    }

    public Verdict MayReadWhole(LimitedCaller who, KeyspaceId id)
    {
        if (id == KeyspaceId.Catalog)
        {
            return MaySeeAllNames(who);
        }

        using var view = node.Store.AcquireView();
        if (view.FindKeyspace(id)?.Name.Value is not { } keyspace)
        {
            // This node would ask its upstream for a keyspace that it does not know.
            return IsNodeOfRegion(who) && who.Rights.MayReadAll("*")
                ? Verdict.Permitted
                : new Refusal("read a keyspace that this node does not know") { Status = ReadStatus.KeyspaceNotFound };
        }

        var target = _access.RightsOf(view, keyspace);
        var may = (IsNodeOfRegion(who) && IsOfNodes(keyspace)) || who.Rights.May(AccessRight.Read, target, []);
        return may ? Verdict.Permitted : Refusal.ToRead(target.Name);
    }

    public Verdict MayResolve(LimitedCaller who, KeyspaceName name) =>
        MaySee(who, name) is Refusal ? MaySeeAllNames(who) : Verdict.Permitted;

    public static Verdict MaySeeSummaries(LimitedCaller who) => who.Rights.MayReadAll("*") ? MaySeeAllNames(who) : Refusal.ToRead("*");

    public Verdict MayReadSome(LimitedCaller who, KeyspaceName name)
    {
        var target = TargetOf(name.Value);
        return who.Rights.For(AccessRight.Read, target).IsEmpty ? Refusal.ToRead(target.Name) : Verdict.Permitted;
    }

    public Verdict MayEvaluateFlags(LimitedCaller who, string keyspace)
    {
        var target = TargetOf(keyspace);
        var shown = Names.Shown(target.Name);
        return who.Rights.ForFlags(target).IsEmpty
            ? new Refusal($"evaluate flags of keyspace '{shown}'", $"--evaluate {shown}")
            : Verdict.Permitted;
    }

    private Verdict MaySee(LimitedCaller who, KeyspaceName name)
    {
        var target = TargetOf(name.Value);
        return who.Rights.Sees(target) ? Verdict.Permitted : Refusal.ToRead(target.Name);
    }

    private static Verdict MaySeeAllNames(LimitedCaller who) =>
        who.Rights.May(AccessRight.Operate) ? Verdict.Permitted : new Refusal("see the names of all keyspaces", "--operate");

    private static bool IsNodeOfRegion(LimitedCaller who) => who.Name.IsNode && who.Rights.May(AccessRight.Operate);

    private static bool IsForAnother(LimitedCaller who, ReadRequirement read) => who.Name.IsNode || read.OnBehalf is not null;

    private static ReadRequirement AsPrincipal(LimitedCaller who, ReadRequirement read) =>
        read with { OnBehalf = who.Name.Principal, Credential = null };

    /// <summary>A certificate without a principal is denied here, because the View would not tell it which right it lacks.</summary>
    /// <param name="request">It names the caller's principal.</param>
    private static Decision<T> JudgedByView<T>(LimitedCaller who, T request, Func<Verdict> forecast)
    {
        if (!who.HasPrincipal)
        {
            return forecast() as Refusal ?? new Refusal("read");
        }

        return new Allow<T>(request) { Forecast = forecast };
    }

    private Verdict Forecast(KeyspaceId keyspace, Func<View, RightsTarget, bool> may)
    {
        using var view = node.Store.AcquireView();
        if (view.FindKeyspace(keyspace)?.Name.Value is not { } name)
        {
            return Verdict.Permitted;
        }

        var target = _access.RightsOf(view, name);
        try
        {
            return may(view, target) ? Verdict.Permitted : Refusal.ToRead(target.Name);
        }
        catch (MalformedDataException)
        {
            // The View refuses such a request to every caller.
            return Verdict.Permitted;
        }
    }

    private RightsTarget TargetOf(string? keyspace)
    {
        using var view = node.Store.AcquireView();
        return _access.RightsOf(view, keyspace ?? "");
    }
}
