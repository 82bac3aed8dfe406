using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Hosting.ClusterRules;
using static Quicksilver.Hosting.RightsRow;

namespace Quicksilver.Hosting;

/// <summary>
/// The rule of each grain method that can be called at the gateway. A method without a row is denied to every caller.
/// <list type="bullet">
/// <item><c>Always</c> runs for every certificate in every mode. It holds a caller to its name, and keeps what later rules need.</item>
/// <item><c>Limited</c> holds for a <see cref="LimitedCaller"/>. An <see cref="UnrestrictedCaller"/> skips it.</item>
/// <item>An <see cref="UnknownCaller"/> is refused. With <c>AlsoAtNewNode</c>, a node that knows no rights answers any certificate.</item>
/// </list>
/// The <b>system keyspaces</b> are those of the access rights, the rollouts and the shard tables.
/// <see cref="ExternalCallerFilter"/> decides on the interfaces that only other nodes of this hub or region, or Orleans itself, call.
/// The reasons are in docs/internals/design/certificate-rights.md.
/// </summary>
[SuppressMessage("Reliability", "CA2012", Justification = "The calls are expressions that name a method. They never run.")]
internal sealed class RightsTable
{
    private readonly FrozenDictionary<MethodInfo, RightsRow> _rows;

    public RightsTable(ReadRules reads, WriteRules writes, PullRules pulls, ReportRules reports, ClusterRules cluster, RelayRules relay)
    {
        RightsRow[] rows =
        [
            // What every link needs. These calls tell positions and health, and no data.
            Row((IClusterGrain grain) => grain.Ping()).Limited(Anybody).AlsoAtNewNode(),
            Row((IClusterGrain grain) => grain.Health()).Limited(Anybody).AlsoAtNewNode(),
            Row((ILogSourceGrain grain) => grain.Describe()).Limited(Anybody).AlsoAtNewNode(),
            Row((ILogHeadGrain grain) => grain.After(default, default)).Limited(Anybody).AlsoAtNewNode(),
            Row((IOverviewGrain grain) => grain.Wanted()).Limited(Anybody).AlsoAtNewNode(),
            Row((IAccessGrain grain) => grain.Wait(default!)).Limited(Anybody).AlsoAtNewNode(),

            // PeerGate, behind this grain, admits only a node of this hub or region.
            Row((IPeerGrain grain) => grain.Open(default!)).Limited(Anybody).AlsoAtNewNode(),

            // Reads. An application reads as its principal. A node, and a caller that names another principal or asks for the values
            // behind stubs, needs --read for the whole keyspace. --operate is enough for the catalog, and for a node also for the system
            // keyspaces.
            Row((IShardGrain grain, GetManyRequest get) => grain.GetMany(get, default))
                .Limited((who, call, get) => reads.Get(who, ReadRules.KeyspaceOfShard(call), get)),
            Row((IKeyspaceGrain grain, ScanRequest scan) => grain.Scan(scan, default))
                .Limited((who, call, scan) => reads.Scan(who, ReadRules.KeyspaceOf(call), scan)),
            Row((IKeyspaceGrain grain, WatchRequest watch) => grain.Watch(watch, default))
                .Limited((who, call, watch) => reads.Watch(who, ReadRules.KeyspaceOf(call), watch)),
            Row((IKeyspaceGrain grain, HistoryRequest history) => grain.History(history, default))
                .Limited((who, call, history) => reads.History(who, ReadRules.KeyspaceOf(call), history)),

            // Reads about all keyspaces. An application reads as its principal here too. A node, and a caller that names another
            // principal, needs: to resolve, --operate or any right in the keyspace; to list, --operate; for summaries, also --read '*';
            // for the audit, --audit or --access, or as a node --operate and --read '*'.
            Row((ICatalogGrain grain, KeyspaceName name, ReadRequirement read) => grain.Resolve(name, read, default))
                .Limited(reads.Resolve),
            Row((ICatalogGrain grain, ListKeyspacesRequest list) => grain.List(list, default)).Limited(ReadRules.List),
            Row((ICatalogGrain grain, AuditRequest audit) => grain.Audit(audit, default)).Limited(reads.Audit),
            Row((ISummaryGrain grain, ReadRequirement read) => grain.List(default!, read, default)).Limited(ReadRules.Summaries),

            // A node with --operate, or an application with --access, gets all access rows. Others get only the revocations.
            Row((IAccessGrain grain, Payload start) => grain.Read(start)).Limited(AccessRowRules.AllRowsOrRevocations).AlsoAtNewNode(),

            // Writes. Unless the mode is "all", each command needs --write for its keys, --manage for a change of a keyspace, or --access
            // for the access rights. The caller needs that right itself, unless it is a node that passes on a token: the hub then demands
            // it of the token's owner. A node with --operate may write the shard table of its own region.
            Row((IShardGrain grain, CommitManyRequest commit) => grain.CommitMany(commit, default))
                .Always(writes.JudgeEachCommand).Limited(WriteRules.JudgedByCommand),
            Row((ICatalogGrain grain, CommitManyRequest commit) => grain.CommitMany(commit, default))
                .Always(writes.JudgeEachCommand).Limited(WriteRules.JudgedByCommand),
            Row((ICommitGrain grain, CommitManyRequest commit) => grain.CommitMany(commit, default))
                .Always(writes.JudgeEachCommand).Limited(WriteRules.JudgedByCommand),

            // The change log and snapshots. --backup permits everything, and is needed by a backup, and by an application that copies
            // the access rights. Others need --read for each whole keyspace; a node needs --operate too, which covers the system keyspaces.
            // The rights are judged again for each page.
            Row((ILogSourceGrain grain, OpenPullRequest pull) => grain.Open(pull))
                .Always(pulls.UnderOwnName).Limited(pulls.NeedsWholeKeyspaces),
            Row((ISnapshotSourceGrain grain, OpenSnapshotRequest snapshot) => grain.Open(snapshot))
                .Always(pulls.UnderOwnName).Limited(pulls.NeedsWholeKeyspaces),
            Row((ILogSourceGrain grain, NextPageRequest page) => grain.Next(page, default)).Limited(pulls.OnlyOwnSession),
            Row((ISnapshotSourceGrain grain, NextBlockRequest block) => grain.Next(block, default)).Limited(pulls.OnlyOwnSession),
            Row((ISnapshotSourceGrain grain, long session) => grain.Close(session)).Limited(pulls.OnlyOwnSession),

            // Reports. A node with --operate speaks for its own region, and with --upstream for any region. An application reports
            // on a keyspace that it may read, and retires a replica with --maintain.
            Row((IOverviewGrain grain, RegionReport report) => grain.Report(report))
                .Always(reports.UnderOwnName).Limited(ReportRules.ForOwnRegion),
            Row((IRosterGrain grain, RosterEntry[] entries) => grain.Exchange(default, entries))
                .Limited(reports.ForOwnRegionOrToRetire),
            Row((IReportGrain grain, KeyspaceName keyspace, ReaderReport report) => grain.Take(keyspace, report))
                .Limited(reports.AsOwnPrincipal),

            // The state of the cluster: --operate or --maintain.
            Row((IClusterGrain grain) => grain.Status()).Always(cluster.RememberPartialReplicas).Limited(MaySeeCluster).AlsoAtNewNode(),
            Row((IOverviewGrain grain) => grain.Look()).Limited(MaySeeCluster).AlsoAtNewNode(),
            Row((IOverviewGrain grain) => grain.LookAtNodes(default!)).Limited(MaySeeCluster).AlsoAtNewNode(),
            Row((INodeGrain grain) => grain.Status()).Limited(MaySeeCluster).AlsoAtNewNode(),
            Row((INodeGrain grain) => grain.Trend()).Limited(MaySeeCluster).AlsoAtNewNode(),
            Row((IRosterGrain grain) => grain.List()).Limited(MaySeeCluster).AlsoAtNewNode(),
            Row((IReplicationGrain grain) => grain.Status()).Limited(MaySeeCluster).AlsoAtNewNode(),
            Row((IHubGrain grain) => grain.Members()).Limited(MaySeeCluster).AlsoAtNewNode(),
            Row((IHubGrain grain) => grain.Progress()).Limited(MaySeeCluster),
            Row((IReadersGrain grain) => grain.Of(default)).Limited(MaySeeCluster),
            Row((IReadersGrain grain) => grain.OfRings()).Limited(MaySeeCluster),
            Row((IReadersGrain grain) => grain.Operations()).Limited(MaySeeCluster),
            Row((IIdentityGrain grain) => grain.FindIssuer(default!)).Limited(MaySeeCluster),
            Row((IIdentityGrain grain) => grain.Match(default!)).Limited(MaySeeCluster),
            Row((IIdentityGrain grain, CallerIdentity about) => grain.Describe(about)).Limited(AboutItselfOrMaySeeCluster),

            // Hashes: the same rights, for all data, for the keyspaces of a partial replica, for system keyspaces, or for keyspaces that
            // the caller may read.
            Row((INodeGrain grain) => grain.Pin()).Limited(MaySeeCluster),
            Row((INodeGrain grain, string[]? keyspaces) => grain.StateHash(0, default, keyspaces, false, default)).Limited(cluster.MayHash),
            Row((INodeGrain grain, string[]? keyspaces) => grain.StubHash(0, default, keyspaces, false, default)).Limited(cluster.MayHash),
            Row((INodeGrain grain, string[]? keyspaces) => grain.PollHash(0, default, keyspaces, false, false, default))
                .Limited(cluster.MayHash),

            // Steering: --maintain or --access. A forced change needs --maintain.
            Row((IReplicationGrain grain, string by) => grain.Pause(default, by)).Limited(MaySteerUnderOwnName),
            Row((IReplicationGrain grain, string by) => grain.Resume(by)).Limited(MaySteerUnderOwnName),
            Row((IReplicationGrain grain, string by) => grain.Pin(default!, default, by)).Limited(MaySteerUnderOwnName),
            Row((IReplicationGrain grain, string by) => grain.Unpin(by)).Limited(MaySteerUnderOwnName),
            Row((IHubGrain grain, NodeId from, NodeId? to) => grain.Transfer(from, to)).Limited(MaySteerLeader),
            Row((IHubGrain grain, NodeId target, bool force) => grain.Remove(target, force)).Limited(MaySteerMember),
            Row((IHubGrain grain, NodeId target, bool force) => grain.Repair(target, force)).Limited(MaySteerMember),

            // Changes of the cluster: --maintain.
            Row((IHubGrain grain, HubMemberInfo newcomer) => grain.Invite(newcomer)).Limited(MayAddMember),
            Row((IHubGrain grain) => grain.Upgrade()).Limited(MayChangeCluster),
            Row((IHubGrain grain) => grain.DismissRestore(default, false)).Limited(MayChangeCluster),
            Row((IHubGrain grain) => grain.CorrectTime(default)).Limited(MayChangeCluster),
            Row((IHubGrain grain) => grain.Move()).Limited(MayChangeCluster),

            // Only a hub node joins the hub, and its certificate is unrestricted.
            Row((IHubGrain grain) => grain.JoinAs(default, 0)).Limited(Nobody),

            // Administration for a principal, whose rights AdminHandler then judges. The caller needs the right for the inner call
            // itself, or at the hub that principal's token. A node must name a principal.
            Row((IAdminGrain grain, CallerIdentity? principal, AdminCall call) => grain.Call(principal, call, default))
                .Limited(relay.NeedsTokenOrSameRightAsync),
        ];
        _rows = rows.ToDictionary(row => row.Method).ToFrozenDictionary();
    }

    public RightsRow? Find(MethodInfo method) => _rows.GetValueOrDefault(method);
}
