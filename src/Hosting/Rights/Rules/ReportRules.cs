using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>The rules for what regions and applications report about themselves.</summary>
internal sealed class ReportRules(
    NodeContext node, NodeCalls calls, CertificateRights rights, ReadRules reads, AdminArguments arguments, NodeRoster roster)
{
    private readonly ReaderIntake _readers = new(node, calls);

    /// <summary>A report that begins with another node or region than that of the certificate is emptied.</summary>
    public Decision<RegionReport> UnderOwnName(GatewayCall call, RegionReport report)
    {
        var certificate = call.Certificate;
        var isOwn = report.Regions is [{ } first, ..] && report.From == certificate.Name && first.Region == certificate.Region;
        if (isOwn || certificate.Region == node.Region)
        {
            return Decision.Allow(report);
        }

        rights.OnForeignReport(certificate);
        return Decision.Allow(report with { Regions = [] });
    }

    /// <summary>Reports of other regions are left out, not refused, so that the region's own still arrives.</summary>
    public static Decision<RegionReport> ForOwnRegion(LimitedCaller who, RegionReport report)
    {
        if (report.Regions.Length > 0 && ClusterRules.MaySeeCluster(who) is Refusal refusal)
        {
            return refusal;
        }

        if (report.Regions.Length <= 1 || who.Rights.May(AccessRight.Upstream))
        {
            return Decision.Allow(report);
        }

        return new Allow<RegionReport>(report with { Regions = report.Regions[..1] })
        {
            LeftOut = new("report for the regions below it", "--upstream"),
        };
    }

    /// <summary>A node enters the nodes that it speaks for. An application can only retire one replica that is already known.</summary>
    public Decision<RosterEntry[]> ForOwnRegionOrToRetire(LimitedCaller who, RosterEntry[] entries)
    {
        if (who.Name.IsNode)
        {
            return ClusterRules.MaySeeCluster(who).For(Array.FindAll(entries, entry => MayEnter(who, entry)));
        }

        if (ClusterRules.MayChangeCluster(who) is Refusal refusal)
        {
            return refusal;
        }

        if (entries is not [{ IsRetired: true } asked])
        {
            return new Refusal("enter nodes in the roster");
        }

        if (arguments.FindReplica(asked) is not { } known)
        {
            return new AnswerInstead<RosterEntry[]>(() => throw arguments.UnknownReplica());
        }

        return Decision.Allow<RosterEntry[]>([known with { IsRetired = true }]);
    }

    /// <summary>A node speaks for its own region, and a tier for any region. Only the hub enters hub nodes.</summary>
    private bool MayEnter(LimitedCaller who, RosterEntry? entry)
    {
        bool MaySpeakFor(RosterEntry one) =>
            one.Role == NodeRole.Replica && (one.Region == who.Name.Region || who.Rights.May(AccessRight.Upstream));
        return entry is not null && MaySpeakFor(entry) && roster.Entries.All(known => known.Node != entry.Node || MaySpeakFor(known));
    }

    /// <summary>The grain has no argument for a principal, so the rule hands the report to the <see cref="ReaderIntake"/> itself.</summary>
    public Decision<(KeyspaceName, ReaderReport)> AsOwnPrincipal(LimitedCaller who, (KeyspaceName Keyspace, ReaderReport Report) sent) =>
        new AnswerInstead<(KeyspaceName, ReaderReport)>(() => TakeAsync(who, sent.Keyspace, sent.Report))
        {
            Forecast = () => reads.MayReadSome(who, sent.Keyspace),
        };

    /// <summary>Answers as the grain does: with the problem of the report, or null.</summary>
    private async Task<object?> TakeAsync(LimitedCaller who, KeyspaceName keyspace, ReaderReport report)
    {
        try
        {
            await _readers.TakeAsync(keyspace, report, who.Name.Principal, credential: null, CancellationToken.None);
            return null;
        }
        catch (QuicksilverException e)
        {
            return e.Message;
        }
    }
}
