using System.Diagnostics.CodeAnalysis;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Hosting.AdminArguments;
using static Quicksilver.Hosting.RelayRow;

namespace Quicksilver.Hosting;

/// <summary>
/// The rule for the arguments of each grain method that a node calls for a principal. A method without a row is not relayed.
/// <see cref="AdminMethods"/> has the operation of each method, because tools need it too.
/// </summary>
[SuppressMessage("Reliability", "CA2012", Justification = "The calls are expressions that name a method. They never run.")]
internal sealed class RelayTable(AdminArguments arguments, RelayedBackups backups)
{
    /// <summary>Built at the first relayed call, so that it does not slow down the start of a node.</summary>
    private readonly Lazy<Dictionary<AdminMethod, RelayRow>> _rows = new(() => Rows(arguments, backups).ToDictionary(row => row.Method));

    public RelayRow? Find(AdminMethod method) => _rows.Value.GetValueOrDefault(method);

    private static RelayRow[] Rows(AdminArguments arguments, RelayedBackups backups) =>
    [
        // The state of the cluster.
        Row((IClusterGrain grain) => grain.Ping()),
        Row((IClusterGrain grain) => grain.Health()),
        Row((IClusterGrain grain) => grain.Status()).Then<ClusterStatus>((_, status) => arguments.Learn(status)),
        Row((IOverviewGrain grain) => grain.Look()),
        Row((IOverviewGrain grain) => grain.LookAtNodes(Any<RegionName[]>())),
        Row((INodeGrain grain) => grain.Status()),
        Row((INodeGrain grain) => grain.Trend()),
        Row((IReadersGrain grain) => grain.Of(Any<KeyspaceName>())),
        Row((IRosterGrain grain) => grain.List()),
        Row((IHubGrain grain) => grain.Members()),
        Row((IReplicationGrain grain) => grain.Status()),

        // Hashes.
        Row((INodeGrain grain) => grain.Pin()),
        Row((INodeGrain grain, string[]? keyspaces) => grain.StateHash(Any<long>(), Any<Revision>(), keyspaces, Any<bool>(), default),
            arguments.AllOrOfPartialReplica),
        Row((INodeGrain grain, string[]? keyspaces) => grain.StubHash(Any<long>(), Any<Revision>(), keyspaces, Any<bool>(), default),
            arguments.AllOrOfPartialReplica),
        Row((INodeGrain grain, string[]? keyspaces) =>
                grain.PollHash(Any<long>(), Any<Revision>(), keyspaces, Any<bool>(), Any<bool>(), default),
            arguments.AllOrOfPartialReplica),

        // Steering.
        Row((IReplicationGrain grain, string by) => grain.Pause(Any<TimeSpan>(), by), UnderOwnName),
        Row((IReplicationGrain grain, string by) => grain.Resume(by), UnderOwnName),
        Row((IReplicationGrain grain, string by) => grain.Pin(Any<string>(), Any<TimeSpan>(), by), UnderOwnName),
        Row((IReplicationGrain grain, string by) => grain.Unpin(by), UnderOwnName),
        Row((IHubGrain grain, NodeId from, NodeId? to) => grain.Transfer(from, to), WithValidNames),
        Row((IHubGrain grain, NodeId target, bool force) => grain.Remove(target, force), WithValidTarget).ForcedIf(HasForce),
        Row((IHubGrain grain, NodeId target, bool force) => grain.Repair(target, force), WithValidTarget).ForcedIf(HasForce),

        // Changes of the cluster.
        Row((IHubGrain grain, HubMemberInfo newcomer) => grain.Invite(newcomer), WithValidMember),
        Row((IHubGrain grain) => grain.Upgrade()),
        Row((IHubGrain grain) => grain.DismissRestore(Any<HistoryId>(), Any<bool>())),
        Row((IHubGrain grain) => grain.CorrectTime(Any<LogTime>())),
        Row((IHubGrain grain) => grain.Move()),
        Row((IRosterGrain grain, RosterEntry[] entries) => grain.Exchange(Any<ClusterUuid>(), entries), arguments.OnlyToRetire),

        // Backups.
        Row((ILogSourceGrain grain) => grain.Describe()).JudgedByTarget(),
        Row((ILogSourceGrain grain, OpenPullRequest pull) => grain.Open(pull), backups.OpenPull)
            .Then<OpenPullAnswer>(backups.Remember).JudgedByTarget(),
        Row((ILogSourceGrain grain, NextPageRequest page) => grain.Next(page, default), backups.NextPage).JudgedByTarget(),
        Row((ISnapshotSourceGrain grain, OpenSnapshotRequest snapshot) => grain.Open(snapshot), backups.OpenSnapshot)
            .Then<OpenSnapshotAnswer>(backups.Remember).JudgedByTarget(),
        Row((ISnapshotSourceGrain grain, NextBlockRequest block) => grain.Next(block, default), backups.NextBlock).JudgedByTarget(),
        Row((ISnapshotSourceGrain grain, long session) => grain.Close(session), (_, session) => backups.CloseSnapshot(session))
            .JudgedByTarget(),

        // Reads, which the grain judges by the caller that their arguments name.
        Row((ICatalogGrain grain, ReadRequirement read) => grain.Resolve(Any<KeyspaceName>(), read, default), ReadAsCaller)
            .JudgedByTarget(),
        Row((ISummaryGrain grain, ReadRequirement read) => grain.List(Any<SummaryRequest>(), read, default), ReadAsCaller)
            .JudgedByTarget(),
        Row((IKeyspaceGrain grain, ScanRequest scan) => grain.Scan(scan, default), ScanAsCaller).JudgedByTarget(),
        Row((IIdentityGrain grain, CallerIdentity about) => grain.Describe(about), AboutCaller).JudgedByTarget(),
    ];
}
