using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: the first sentence says the worst that there is. Method: overviews from good to bad.</summary>
public sealed class HeadlineTests
{
    private static HubOverview Hub(HealthLevel level) => new(level, new(1), 0, null, new(1), 0, ["hub-0"], [], [], RegionName.Parse("hub"), []);

    private static RegionOverview[] Regions(params HealthLevel[] levels) =>
        [.. levels.Select((level, i) => new RegionOverview(RegionName.Parse($"r{i}"), level, "", null, 1, 0, new(1), 0, default, 0, [], [], default))];

    private static void Says(HealthLevel level, string text, HubOverview? hub, RegionOverview[] regions, params Problem[] problems) =>
        Assert.Equal((level, text), Headline.Of(new(new(default, hub, default, regions, problems), 0, 1, null), default, []));

    private static Problem Of(ProblemKind kind) =>
        new(HealthLevel.Attention, "Evidence.", null, RegionName.Parse("hub"), NodeId.Parse("hub-0"), null) { Kind = kind, Subject = "shop" };

    [Fact]
    public void Each_kind_of_problem_has_a_short_title_of_its_own()
    {
        var words = Enum.GetValues<ProblemKind>().Except([ProblemKind.Unspecified]).Select(kind => ProblemWords.Of(Of(kind))).ToList();

        Assert.All(words, one => Assert.True(one is { Label.Length: <= 25, Title.Length: <= 50 }));
        Assert.Distinct(words.Select(one => one!.Title));
    }

    [Fact]
    public void The_end_of_a_callers_rights_is_not_a_fault_of_the_region_that_reports_it()
    {
        var problem = Of(ProblemKind.RightsExpire);
        var region = Regions(HealthLevel.Attention)[0] with { Problems = [problem] };

        Says(HealthLevel.Attention, "The rights of shop are expiring.", Hub(HealthLevel.Ok), [region], problem, problem);
        Says(HealthLevel.Attention, "The region needs attention.", Hub(HealthLevel.Ok), [region with { SilentNodes = 1 }], problem, problem);
    }

    [Fact]
    public void A_hold_is_not_a_fault_of_the_hub_that_reports_it()
    {
        Problem[] problems = [Of(ProblemKind.RolloutHeld) with { Subject = "pay" }];
        var hub = Hub(HealthLevel.Attention) with { Problems = problems };

        Assert.Equal(HealthLevel.Ok, ProblemPlaces.LevelOf(hub));
        Says(HealthLevel.Attention, "The rollout of keyspace pay is held.", hub, [], problems);
    }

    [Fact]
    public void The_worst_is_said_first()
    {
        const HealthLevel Ok = HealthLevel.Ok;
        const HealthLevel Bad = HealthLevel.Attention;
        Says(Ok, "All 3 regions are in sync.", Hub(Ok), Regions(Ok, Ok, Ok));
        Says(Ok, "Both regions are in sync.", Hub(Ok), Regions(Ok, Ok));
        Says(Ok, "The hub works. There are no regions.", Hub(Ok), []);
        Says(Ok, "1 region is a few seconds behind.", Hub(Ok), [Regions(Ok)[0] with { Lag = TimeSpan.FromSeconds(6), LagRevisions = 9 }]);
        Says(Bad, "Node hub-0 is low on disk space.", Hub(Bad), Regions(Ok), Of(ProblemKind.DiskLow));
        var (led, lost) = (Hub(Bad) with { Leader = NodeId.Parse("hub-1") }, Of(ProblemKind.MemberUnreachable));
        Says(Bad, "Hub member hub-0 is unreachable. The hub still takes writes.", led, Regions(Ok), lost);
        Says(Bad, "Hub member hub-0 is unreachable.", Hub(Bad), Regions(Ok), lost);
        Says(Bad, "2 rollouts are held.", Hub(Bad), Regions(Ok), Of(ProblemKind.RolloutHeld), Of(ProblemKind.RolloutHeld));
        Says(Bad, "The cluster needs attention.", Hub(Bad), Regions(Ok), Of((ProblemKind)byte.MaxValue));
        Says(Bad, "1 of 3 regions needs attention.", Hub(Ok), Regions(Bad, Ok, Ok));
        Says(HealthLevel.Failed, "2 of 3 regions need attention.", Hub(Bad), Regions(HealthLevel.Failed, Bad, Ok));
        Says(HealthLevel.Failed, "The hub takes no writes. Reads do not need the hub.", Hub(HealthLevel.Failed), Regions(Bad));
        Says(HealthLevel.Failed, "The hub does not answer: writes fail. Reads do not need the hub.", null, Regions(Ok));
    }

    [Fact]
    public void What_is_old_or_not_there_yet_says_so()
    {
        var overview = new Overview(default, Hub(HealthLevel.Ok), default, [], []);
        Assert.Equal("The cluster does not answer. What you see is 42 s old.", Headline.Of(new(overview, 0, 2, "gone"), TimeSpan.FromSeconds(42), []).Text);
        Assert.Equal("The cluster does not answer. What you see is 3 min old.", Headline.Of(new(overview, 0, 2, "gone"), TimeSpan.FromMinutes(3), []).Text);
        Assert.Equal("Connecting to 10.0.0.1:30000, 10.0.0.2:30000.", Headline.Of(new(null, 0, 0, null), default, ["10.0.0.1:30000", "10.0.0.2:30000"]).Text);
        Assert.Equal("The cluster does not answer.", Headline.Of(new(null, 0, 1, "gone"), default, []).Text);
    }
}
