using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Bounds what a region can say of itself: it is kept, sent on, and shown to people.</summary>
internal static class ReportCheck
{
    private const int MaxTextLength = 400;
    private const int MaxStateLength = 60;
    private const int MaxGatewayLength = 300;
    private const int MaxNodes = 1_000;
    private const int MaxNames = 100;
    private const int MaxLoops = 32;

    /// <summary>The regions of a report, its own first; empty where that cannot be taken. Others that are not as they must be are left out.</summary>
    /// <param name="self">Who is told: nobody is told of himself.</param>
    public static RegionOverview[] Clean(RegionOverview[] regions, RegionName self)
    {
        bool IsTaken(RegionOverview? region) => region is not null && RegionName.TryParse(region.Region.Value, out _) && region.Region != self;
        return regions is [var own, ..] && IsTaken(own)
            ? [.. regions.Where(IsTaken).DistinctBy(region => region.Region).Take(OverviewBook.MaxRegions).Select(Clean)]
            : [];
    }

    private static RegionOverview Clean(RegionOverview region) => region with
    {
        Level = LevelOf(region.Level),
        State = Clean(region.State, MaxStateLength),
        Upstream = region.Upstream is { } upstream && RegionName.TryParse(upstream.Value, out _) ? upstream : null,
        Nodes = Math.Max(0, region.Nodes),
        SilentNodes = Math.Max(0, region.SilentNodes),
        ReadsPerSecond = double.IsFinite(region.ReadsPerSecond) ? Math.Max(0, region.ReadsPerSecond) : 0,
        Gateways = [.. (region.Gateways ?? []).Where(IsGateway).Take(OverviewSummary.MaxGateways)],
        Problems = [.. (region.Problems ?? []).Where(problem => problem is not null).Take(OverviewSummary.MaxRegionProblems).Select(problem => Clean(problem, region.Region))],
        Age = region.Age < TimeSpan.Zero ? TimeSpan.Zero : region.Age,
        Details = region.Details is null ? null : [.. region.Details.Where(node => node is not null && NodeId.TryParse(node.Node.Value, out _)).Take(MaxNodes).Select(node => Clean(node, region.Region))],
        Silent = region.Silent is null ? null : CleanNames(region.Silent, MaxNodes),
        Readers = region.Readers is { } readers ? Clean(readers) : null,
    };

    public static ReaderSummary Clean(ReaderSummary readers)
    {
        var rings = (readers.Rings ?? []).Where(ring => ring is not null && KeyspaceName.TryParse(ring.Keyspace.Value, out _))
            .DistinctBy(ring => ring.Keyspace).Take(ReaderTally.MaxRings).Select(ring => ring with
            {
                Applications = [.. (ring.Applications ?? []).Where(one => one is not null).Take(ApplicationTally.MaxApplications).Select(Clean)],
            }).ToArray();
        return new(rings, Bound(readers.CollectedFor), readers.IsComplete && rings.Length == readers.Rings?.Length)
        {
            Operations = readers.Operations is { } operations ? OperationTally.Clean(operations) : null,
        };
    }

    private static ApplicationReaders Clean(ApplicationReaders readers) => new(
        Clean(readers.Name, ReaderReport.MaxNameLength), Clean(readers.Principal, MaxTextLength),
        ApplicationTally.Bound(readers.Prefixes) ?? [], Bound(readers.Running), Bound(readers.Witnesses), readers.Revision,
        Bound(readers.QuietFor), readers.StartAge is { } age ? Bound(age) : null,
        [.. (readers.Troubles ?? []).Where(one => one is { Causes.Length: > 0, Ages.Length: > 0 }).Take(ApplicationTally.MaxTroubles)
            .Select(Clean)])
    {
        StartRevision = readers.StartRevision, Requests = readers.Requests.Bounded(), RecentRequests = readers.RecentRequests.Bounded(),
        Unused = UnusedTally.Bound(readers.Unused), IsJob = readers.IsJob, CleanEndAge = readers.CleanEndAge is { } end ? Bound(end) : null,
    };

    private static ReaderTrouble Clean(ReaderTrouble trouble) => new(
        trouble.Kind, [.. trouble.Causes.Take(ReaderReport.MaxCauses)], Bound(trouble.Instances),
        [.. trouble.Ages.Take(ReaderTrouble.MaxAges).Select(Bound).Order()], Clean(trouble.Example, MaxTextLength));

    /// <summary>Ages and counts are added to, which must not overflow.</summary>
    private static TimeSpan Bound(TimeSpan age) => new(Math.Clamp(age.Ticks, 0, TimeSpan.TicksPerDay * 10_000));

    private static int Bound(int readers) => Math.Clamp(readers, 0, 100_000);

    /// <summary>Without what only its own region needs to know.</summary>
    private static NodeStatus Clean(NodeStatus node, RegionName region) => node with
    {
        Role = NodeRole.Replica, Region = region, RaftRole = RaftRole.None, Members = [], Upstreams = [], Children = [],
        ConfiguredMembers = null, CertificateKey = null, CannotForward = null, RevokedNodes = null, Setup = null, RaftEndpoint = null,
        AwaitsMove = null,
        OldDownstreams = node.OldDownstreams?
            .Where(child => child is not null && NodeId.TryParse(child.Node.Value, out _) && RegionName.TryParse(child.Region.Value, out _))
            .Take(OldReplicas.MaxListed).Select(child => child with { Gateway = Clean(child.Gateway, MaxGatewayLength) }).ToArray(),
        Unreached = null, Invited = null, Revocation = node.Revocation is { } advice ? Clean(advice, MaxTextLength) : null,
        Gateway = Clean(node.Gateway, MaxGatewayLength), State = Clean(node.State, MaxTextLength), Version = Clean(node.Version, MaxStateLength),
        Path = [.. (node.Path ?? []).Where(source => NodeId.TryParse(source.Value, out _)).Take(MaxNames)],
        Keyspaces = node.Keyspaces is null ? null : CleanNames(node.Keyspaces, MaxNames),
        AllKeyspaces = node.AllKeyspaces is null ? null : CleanNames(node.AllKeyspaces, MaxNames),
        CopyProblems = node.CopyProblems?.Take(CopyCheck.MaxProblems).Select(problem => Clean(problem, MaxTextLength)).ToArray(),
        AccessEnds = node.AccessEnds?.Where(end => end is not null).Take(2 * AccessEnd.MaxListed)
            .Select(end => end with { Caller = Clean(end.Caller, MaxStateLength * 2) }).ToArray(),
        NotReady = node.NotReady is { } notReady ? Clean(notReady, MaxTextLength) : null,
        Steering = node.Steering is { } steering ? new(null, [], Clean(steering.Pause), Clean(steering.Pin)) : null,
        Shards = node.Shards is { } shards ? Clean(shards) : null,
        FailingLoops = node.FailingLoops?.Where(loop => loop is not null).Take(MaxLoops).Select(Clean).ToArray(),
        Copy = node.Copy is { } copy && NodeId.TryParse(copy.Source.Value, out _) ? copy : null,
        Scrub = node.Scrub is { } scrub ? scrub with { Damage = scrub.Damage is { } damage ? Clean(damage, MaxTextLength) : null } : null,
        Disk = node.Disk is { ChangeLogKeptBecause: { } because } disk ? disk with { ChangeLogKeptBecause = Clean(because, MaxTextLength) } : node.Disk,
    };

    private static FailingLoop Clean(FailingLoop loop) => new(
        Clean(loop.Name, MaxStateLength), Clean(loop.Effect, MaxStateLength * 2), loop.For < TimeSpan.Zero ? TimeSpan.Zero : loop.For,
        Clean(loop.Error, MaxStateLength));

    private static ShardStatus Clean(ShardStatus shards)
    {
        var count = Math.Clamp(shards.ShardCount, 0, Limits.SlotCount);
        ushort[] Known(ushort[]? numbers) => [.. (numbers ?? []).Where(shard => shard < count).Distinct()];
        return shards with
        {
            ShardCount = count, Owned = Known(shards.Owned), Complete = Known(shards.Complete), Values = shards.Values ?? new(0, 0, 0, 0, 0),
            Owners = CleanNames(shards.Owners), NextOwners = CleanNames(shards.NextOwners),
            Progress = double.IsFinite(shards.Progress) ? Math.Clamp(shards.Progress, 0, 1) : 0,
            Problem = shards.Problem is { } problem ? Clean(problem, MaxTextLength) : null,
        };
    }

    private static PullOverride? Clean(PullOverride? set) =>
        set is null ? null : new(Clean(set.By, MaxStateLength * 2), set.Until, set.Source is null ? null : Clean(set.Source, MaxGatewayLength));

    private static string[] CleanNames(string[] names, int most) => [.. names.Take(most).Select(name => Clean(name, MaxStateLength * 2))];

    private static NodeId[]? CleanNames(NodeId[]? nodes) => nodes?.Where(node => NodeId.TryParse(node.Value, out _)).Take(MaxNodes).ToArray();

    private static Problem Clean(Problem problem, RegionName region) => new(
        LevelOf(problem.Level), Clean(problem.Text, MaxTextLength), problem.Command is { } command ? Clean(command, MaxTextLength) : null, region,
        problem.Node is { } node && NodeId.TryParse(node.Value, out _) ? node : null, problem.Help is { } help ? Clean(help, MaxStateLength * 2) : null)
    {
        StopsWrites = problem.StopsWrites,
        Kind = problem.Kind,
        Subject = problem.Subject is { } subject ? Clean(subject, MaxStateLength * 2) : null,
    };

    /// <summary>One of a later build is worth a look.</summary>
    private static HealthLevel LevelOf(HealthLevel level) => Enum.IsDefined(level) ? level : HealthLevel.Attention;

    /// <summary>People see it in terminals: no control characters.</summary>
    public static string Clean(string? text, int length)
    {
        var kept = text is null ? "" : text.Length <= length ? text : text[..length];
        return kept.AsSpan().ContainsAnyExceptInRange(' ', '~')
            ? new([.. kept.Select(letter => char.IsControl(letter) ? ' ' : letter)])
            : kept;
    }

    /// <summary>True for a text of another node that can be kept and shown as the address of a gateway.</summary>
    public static bool IsGateway(string? text) => text?.Length <= MaxGatewayLength && GatewayAddress.TryParse(text, out _);
}
