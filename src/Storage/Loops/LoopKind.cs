namespace Quicksilver.Storage;

/// <summary>The periodic work that nodes and embedded replicas do.</summary>
/// <param name="Name">In the status, the log and the metric.</param>
/// <param name="Effect">What an operator has to expect while the loop fails.</param>
internal sealed record LoopKind(string Name, string Effect)
{
    public static readonly LoopKind Expiry = new("expiry", "expired keys are not deleted");
    public static readonly LoopKind LargeValues = new("large-values", "unused parts of large values are not deleted");
    public static readonly LoopKind Rollouts = new("rollouts", "staged changes may neither advance nor be taken back");
    public static readonly LoopKind Audit = new("audit", "this member logs no changes to the audit trail");
    public static readonly LoopKind Clocks = new("clocks", "the clocks of the hub members are not compared");
    public static readonly LoopKind Moves = new("moves", "other hub members may not learn the new address of a member");
    public static readonly LoopKind OldHub = new("old-hub", "a hub from before a restore may take writes if it returns");
    public static readonly LoopKind Truncation = new("truncation", "the change log grows");
    public static readonly LoopKind IdleStamp = new("idle-stamp", "the last minutes of the change log stay until the next write");
    public static readonly LoopKind FeatureLevel = new("feature-level", "the hub keeps its old feature level, and may reject writes");
    public static readonly LoopKind DiskSpace = new("disk-space", "the disk space of deleted data is not reclaimed");
    public static readonly LoopKind Scrub = new("scrub", "the data is not checked for corruption");
    public static readonly LoopKind Snapshots = new("snapshots", "abandoned snapshots keep their disk space");
    public static readonly LoopKind Comparisons = new("comparisons", "abandoned runs of 'qs verify' keep their disk space");
    public static readonly LoopKind Shards = new("shards", "the node does not fetch or drop the values of shards");
    public static readonly LoopKind RowCache = new("row-cache", "rows do not enter the row cache, so reads are slower");
    public static readonly LoopKind Access = new("access", "the node may accept removed credentials while it lags");
    public static readonly LoopKind Revocations = new("revocations", "the node accepts certificates that were revoked since");
    public static readonly LoopKind Certificate = new("certificate", "the node keeps its certificate, and does not use the new files");
    public static readonly LoopKind Renewal = new("renewal", "the certificate of the node is not renewed, and will expire");
    public static readonly LoopKind HubMembers = new("hub-members", "nodes that have joined may not learn of new hub members");
    public static readonly LoopKind IssuerKeys = new("issuer-keys", "tokens are rejected if the node lacks their issuer's signing key");
    public static readonly LoopKind Peers = new("peers", "the node does not learn of new nodes and relays");
    public static readonly LoopKind Overview = new("overview", "the hub and the dashboard may lack the state of this region");
    public static readonly LoopKind OverviewStart = new("overview-start", "the node may stop reporting the state of its region");
    public static readonly LoopKind Trend = new("trend", "the dashboard's charts of this node get no new samples");
}
