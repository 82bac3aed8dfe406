using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>
/// What one cluster knows of itself, of the regions below it and of the hub; and when it should know more. Decides only: <c>OverviewGrain</c> asks and sends.
/// Not safe for concurrent use.
/// </summary>
/// <param name="isHub">False for a region, which has a cluster above it.</param>
internal sealed class OverviewBook(RegionName self, bool isHub, TimeProvider time)
{
    /// <summary>Time between two reports while somebody looks.</summary>
    public static readonly TimeSpan Soon = TimeSpan.FromSeconds(2);

    /// <summary>Time between two reports while nobody does.</summary>
    public static readonly TimeSpan Idle = TimeSpan.FromMinutes(1);

    /// <summary>How often a region asks meanwhile whether somebody looks.</summary>
    public static readonly TimeSpan AskPeriod = TimeSpan.FromSeconds(5);

    /// <summary>Whoever has looked this lately looks still.</summary>
    private static readonly TimeSpan WatchedFor = TimeSpan.FromSeconds(15);

    /// <summary>Periods without a report after which a region counts as silent.</summary>
    private const int MissedReports = 3;

    /// <summary>But not sooner than this: a link that goes to another node of the hub takes its time.</summary>
    private static readonly TimeSpan MinSilence = TimeSpan.FromSeconds(15);

    /// <summary>The report of a region is dropped after this long. The roster still has its nodes.</summary>
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromDays(1);

    /// <summary>Most regions that are kept: with all that they may say, an answer still fits a message.</summary>
    public const int MaxRegions = 2_000;

    /// <summary>Most nodes that are kept of all regions. Those of a region that would be more are left out, and whoever wants them asks the region.</summary>
    private const int MaxNodes = 30_000;

    private readonly Dictionary<RegionName, Report> _reports = [];
    private readonly RateMeter _writes = new(time);

    // One that has just begun knows nothing, and wants reports at once, as if somebody looked.
    private long _lookedAt = time.GetTimestamp();
    private long _watchedSince = time.GetTimestamp();
    private readonly long _begunAt = time.GetTimestamp();
    private Survey? _own;
    private Heard? _above;
    private long? _reportedAt;
    private long? _nodesWantedAt;

    /// <summary>What one region said of itself, first, and of those below it.</summary>
    private sealed record Report(RegionOverview[] Regions, long At, TimeSpan Period);

    /// <param name="Region">With its nodes: they are here anyway.</param>
    private sealed record Survey(HubOverview? Hub, RegionOverview? Region, RegionOverview[] Children, long At);

    private sealed record Heard(ReportAnswer Answer, long At);

    /// <summary>The nodes that have been there. The hub shows their regions also if it has no report of them.</summary>
    public Func<IReadOnlyList<RosterEntry>> Roster { get; init; } = static () => [];

    /// <summary>Whether somebody looks, here or above.</summary>
    public bool IsWatched => time.GetElapsedTime(_lookedAt) < WatchedFor || (_above is { } above && above.Answer.Next <= Soon && time.GetElapsedTime(above.At) < WatchedFor);

    /// <summary>Whether somebody asks for each node, here or above.</summary>
    private bool WantsNodes =>
        (_nodesWantedAt is { } wanted && time.GetElapsedTime(wanted) < WatchedFor) || (_above is { Answer.WantsNodes: true } above && time.GetElapsedTime(above.At) < WatchedFor);

    /// <summary>Time until the next step: a survey, a report, or the question whether one is wanted.</summary>
    public TimeSpan Pause => IsWatched ? Soon : isHub ? Idle : AskPeriod;

    /// <summary>Whether the nodes are to be asked.</summary>
    public bool IsSurveyDue => _own is null || IsWatched || IsOld(_own.At, Idle);

    /// <summary>Whether the cluster above does not know yet what the nodes said last.</summary>
    public bool IsReportDue => _own is { } own && !(_reportedAt >= own.At);

    private bool IsOld(long since, TimeSpan limit) => time.GetElapsedTime(since) >= limit;

    /// <summary>Whether the own figures are too old to be shown.</summary>
    public bool IsStale => _own is null || IsOld(_own.At, 2 * Soon);

    /// <summary>Somebody looks.</summary>
    public void OnLooked()
    {
        NoteWatchBegins();
        _lookedAt = time.GetTimestamp();
    }

    private void NoteWatchBegins() => _watchedSince = IsWatched ? _watchedSince : time.GetTimestamp();

    /// <summary>Somebody looks, and wants to see each node.</summary>
    public void OnNodesWanted()
    {
        OnLooked();
        _nodesWantedAt = _lookedAt;
    }

    /// <summary>The nodes of this cluster have said how they are.</summary>
    /// <param name="nodes">At least one.</param>
    /// <param name="silent">Names of those that did not answer.</param>
    /// <param name="starting">Those of the silent ones that run and have not finished their start.</param>
    public void OnSurvey(
        IReadOnlyList<NodeStatus> nodes, IReadOnlyList<string> silent, IReadOnlyList<StartingNode>? starting = null,
        ReaderSummary? readers = null)
    {
        var newest = nodes.Max(node => node.Position.Revision.Value);

        // A region may not have reported yet. That it pulls is known all the same.
        var children =
            from child in nodes.SelectMany(node => node.Children)
            where child.Gateway.Length > 0 && child.Region != self
            group child by child.Region into region
            let revision = region.Min(child => child.Revision.Value)
            select new RegionOverview(
                region.Key, HealthLevel.Ok, "replicating, no report", self, region.Count(), 0, new(revision), Math.Max(0, newest - revision), null, 0,
                [.. region.Select(child => child.Gateway).Take(OverviewSummary.MaxGateways)], [], TimeSpan.Zero);
        _own = new(
            isHub ? OverviewSummary.OfHub(nodes, _writes.Of(newest), starting) with { Readers = readers } : null,
            isHub ? null : OverviewSummary.OfRegion(self, nodes, silent, _above?.Answer.Region) with
            {
                Details = [.. nodes], Silent = [.. silent], Readers = readers,
            },
            [.. children], time.GetTimestamp());
    }

    /// <summary>Takes the report of a region below, which was admitted. What is not as it must be is left out.</summary>
    public void OnReport(RegionReport report)
    {
        var regions = ReportCheck.Clean(report.Regions, self);
        if (regions is not [var first, ..])
        {
            return;
        }

        regions[0] = first with { Upstream = self };
        var others = _reports.Where(other => other.Key != first.Region).Select(other => other.Value.Regions).ToList();
        if (others.Sum(other => other.Length) + regions.Length <= MaxRegions)
        {
            if (others.Append(regions).Sum(CountNodes) > MaxNodes)
            {
                regions = [.. regions.Select(WithoutNodes)];
            }

            _reports[first.Region] = new(regions, time.GetTimestamp(), Answer().Next);
        }
    }

    /// <summary>What a region below is told.</summary>
    public ReportAnswer Answer()
    {
        var (hub, age) = Hub();

        // Only the hub uses its readers.
        return new(IsWatched ? Soon : Idle, hub is null ? null : hub with { Readers = null }, age, self) { WantsNodes = WantsNodes };
    }

    /// <summary>The cluster above has answered.</summary>
    /// <param name="isReport">Whether it was told how this one is.</param>
    public void OnAnswer(ReportAnswer answer, bool isReport)
    {
        NoteWatchBegins();
        _above = new(answer, time.GetTimestamp());
        _reportedAt = isReport ? time.GetTimestamp() : _reportedAt;
    }

    /// <summary>What the cluster above is to be told; to be asked for after a survey.</summary>
    public RegionOverview[] ToReport() => WantsNodes ? All() : [.. All().Select(WithoutNodes)];

    private RegionOverview[] All() => isHub ? [.. Below()] : [Aged(_own!.Region!, _own.At), .. Below()];

    private static int CountNodes(RegionOverview[] regions) => regions.Sum(region => region.Details?.Length ?? 0);

    private static RegionOverview WithoutNodes(RegionOverview region) => region.Details is null ? region : region with { Details = null, Silent = null };

    /// <summary>All that is known but for single nodes; to be asked for after a survey.</summary>
    public Overview Look(AnswerContext context) => Look(context, static _ => false);

    /// <summary>All that is known; to be asked for after a survey.</summary>
    /// <param name="withNodes">Of which regions each node is wanted.</param>
    public Overview Look(AnswerContext context, Func<RegionName, bool> withNodes)
    {
        var (hub, age) = Hub();
        return OverviewSummary.Assemble(context, hub, age, All().Select(region => withNodes(region.Region) ? region : WithoutNodes(region)));
    }

    private (HubOverview? Hub, TimeSpan Age) Hub()
    {
        if (isHub)
        {
            return (_own?.Hub, _own is null ? TimeSpan.Zero : time.GetElapsedTime(_own.At));
        }

        if (_above is null)
        {
            return (null, TimeSpan.Zero);
        }

        var age = _above.Answer.HubAge + time.GetElapsedTime(_above.At);
        return (_above.Answer.Hub is { } hub && IsOld(_above.At, MinSilence) ? OverviewSummary.Silence(hub, age) : _above.Answer.Hub, age);
    }

    private RegionOverview Aged(RegionOverview region, long since) => region with { Age = region.Age + time.GetElapsedTime(since) };

    /// <summary>The regions below, each as it was heard of last.</summary>
    private List<RegionOverview> Below()
    {
        var newest = new Dictionary<RegionName, RegionOverview>();
        foreach (var (reporter, report) in _reports.ToList())
        {
            if (IsOld(report.At, ForgetAfter))
            {
                _reports.Remove(reporter);
                continue;
            }

            var isSilent = IsSilent(reporter, report);
            foreach (var region in report.Regions.Select(region => Aged(region, report.At)))
            {
                // A region that goes to another upstream is told of by both for a while.
                if (region.Age < ForgetAfter && (!newest.TryGetValue(region.Region, out var known) || region.Age < known.Age))
                {
                    newest[region.Region] = isSilent ? OverviewSummary.Silence(region) : region;
                }
            }
        }

        foreach (var child in _own?.Children ?? [])
        {
            if (!newest.TryGetValue(child.Region, out var known) || known.Level == HealthLevel.Silent)
            {
                newest[child.Region] = Aged(child, _own!.At);
            }
        }

        if (isHub)
        {
            CompareWithRoster(newest);
        }

        return [.. newest.Values];
    }

    private bool IsSilent(RegionName reporter, Report report)
    {
        if (!IsOld(report.At, MinSilence))
        {
            return false;
        }

        // A region that has not been asked to report may be quiet for a minute, but then it still pulls.
        var isAsked = IsWatched && IsOld(_watchedSince, MinSilence);
        var pulls = _own is null || Array.Exists(_own.Children, child => child.Region == reporter);
        return isAsked || !pulls || IsOld(report.At, report.Period * MissedReports);
    }

    /// <summary>Adds the regions that have been there and do not report, and removes the silent ones whose nodes were all retired.</summary>
    private void CompareWithRoster(Dictionary<RegionName, RegionOverview> regions)
    {
        foreach (var region in Roster().Where(entry => entry.Role == NodeRole.Replica).GroupBy(entry => entry.Region))
        {
            var expected = region.Where(entry => entry.IsExpected).ToList();
            var known = regions.GetValueOrDefault(region.Key);
            if (expected.Count == 0 && known?.Level == HealthLevel.Silent)
            {
                regions.Remove(region.Key);
            }
            else if (expected.Count > 0 && known is null && regions.Count < MaxRegions)
            {
                regions[region.Key] = OverviewSummary.Unheard(region.Key, expected, time.GetElapsedTime(_begunAt), isOverdue: IsOld(_begunAt, MinSilence));
            }
            else if (known is not null)
            {
                regions[region.Key] = OverviewSummary.WithAbsent(known, expected);
            }
        }
    }
}
