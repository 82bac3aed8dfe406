using System.Reflection;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;
using static Quicksilver.Model.AdminOperation;

namespace Quicksilver.Api;

/// <summary>
/// The operation of each grain method for a principal whose call a node relays. A method that is not listed is refused. The rules for
/// its arguments are in RelayTable, and the rights of a certificate at the gateway are in RightsTable.
/// </summary>
internal static class AdminMethods
{
    public static IReadOnlyList<AdminMethod> All { get; } =
    [
        .. Of<IClusterGrain>(SeeCluster, "Ping", "Health", "Status"),
        .. Of<IOverviewGrain>(SeeCluster, "Look", "LookAtNodes"),
        .. Of<INodeGrain>(SeeCluster, "Status", "Trend", "Pin", "StateHash", "StubHash", "PollHash"),
        .. Of<IReadersGrain>(SeeCluster, "Of"),
        .. Of<IRosterGrain>(SeeCluster, "List"),
        .. Of<IRosterGrain>(ChangeCluster, "Exchange"),
        .. Of<IHubGrain>(SeeCluster, "Members"),
        .. Of<IHubGrain>(SteerCluster, "Remove", "Repair", "Transfer"),
        .. Of<IHubGrain>(ChangeCluster, "Invite", "Upgrade", "DismissRestore", "CorrectTime", "Move"),
        .. Of<IReplicationGrain>(SeeCluster, "Status"),
        .. Of<IReplicationGrain>(SteerCluster, "Pause", "Resume", "Pin", "Unpin"),
        .. Of<ILogSourceGrain>(TakeBackup, "Describe", "Open", "Next"),
        .. Of<ISnapshotSourceGrain>(TakeBackup, "Open", "Next", "Close"),

        // The dashboard asks each region for the revision of a key. That region also judges the right to read it.
        .. Of<ICatalogGrain>(SeeCluster, "Resolve"),
        .. Of<IKeyspaceGrain>(SeeCluster, "Scan"),

        // These describe the caller's own rights.
        .. Of<IIdentityGrain>(Connect, "Describe"),
        .. Of<ISummaryGrain>(Connect, "List"),

        // Not relayed. Principals have these through the SDK's own protocol.
        .. Of<ICatalogGrain>(Unspecified, "List", "Audit", "CommitMany"),
        .. Of<IKeyspaceGrain>(Unspecified, "Watch", "History"),
        .. Of<IShardGrain>(Unspecified, "GetMany", "CommitMany"),
        .. Of<IReportGrain>(Unspecified, "Take"),

        // Not relayed. Only callers with a certificate make these calls.
        .. Of<IOverviewGrain>(Unspecified, "Report", "Wanted"),
        .. Of<IHubGrain>(Unspecified, "JoinAs", "Progress"),
        .. Of<IReadersGrain>(Unspecified, "OfRings", "Operations"),
        .. Of<ILogHeadGrain>(Unspecified, "After"),
        .. Of<IAccessGrain>(Unspecified, "Wait", "Read"),
        .. Of<ICommitGrain>(Unspecified, "CommitMany"),
        .. Of<IPeerGrain>(Unspecified, "Open"),
        .. Of<IIdentityGrain>(Unspecified, "FindIssuer", "Match"),
        .. Of<IAdminGrain>(Unspecified, "Call"),
    ];

    private static readonly Dictionary<string, AdminMethod> s_byName = All.ToDictionary(method => method.Name);

    private static readonly Dictionary<MethodInfo, AdminMethod> s_byMethod = All.ToDictionary(method => method.Info);

    public static AdminMethod? Find(string name) => s_byName.GetValueOrDefault(name);

    public static AdminMethod? Find(MethodInfo method) => s_byMethod.GetValueOrDefault(method);

    private static IEnumerable<AdminMethod> Of<TGrain>(AdminOperation operation, params string[] methods) =>
        methods.Select(name => new AdminMethod(typeof(TGrain).GetMethod(name)!, operation));
}
