using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Serialization;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: a cluster tells the truth of all below it, however old it is, and asks for more only while somebody looks. Method: reports in memory, on fake
/// time.
/// </summary>
public sealed class OverviewBookTests
{
    private static readonly RegionName Hub = RegionName.Parse("hub");
    private static readonly ClusterUuid Cluster = new(1, 1);

    private readonly FakeTimeProvider _time = new();

    private static NodeStatus Node(string name, RegionName region, long revision = 7, params ChildStatus[] children) => new(
        NodeId.Parse(name), region == Hub ? NodeRole.Hub : NodeRole.Replica, region, $"{name}:30000", Cluster, new(LogId.Main, new(1, 1), new(revision)), default,
        region == Hub ? RaftRole.Leader : RaftRole.None, new(1), 0, TimeSpan.Zero, region == Hub ? "leading" : "pulling", [], children, 0, "0.1.0",
        TimeSpan.FromHours(1), 100L << 30, 0, 0, region == Hub ? [name] : [], [], new(1))
    {
        Condition = region == Hub ? NodeCondition.Leading : NodeCondition.Pulling,
    };

    private OverviewBook NewHub(params ChildStatus[] children)
    {
        var book = new OverviewBook(Hub, isHub: true, _time);
        book.OnSurvey([Node("hub-0", Hub, 7, children)], []);
        return book;
    }

    private static RegionReport Report(params RegionOverview[] regions) => new(default, default, Cluster, regions);

    private static RegionOverview Region(string name, TimeSpan age = default) => new(
        RegionName.Parse(name), HealthLevel.Ok, "in sync", null, 1, 0, new(7), 0, TimeSpan.Zero, 10, [$"{name}-0:30000"], [], age);

    private static string Said(OverviewBook book) =>
        string.Join("; ", book.Look(default).Regions.Select(region => string.Create(CultureInfo.InvariantCulture, $"{region.Region} {region.State} {region.Age.TotalSeconds:0}")));

    /// <summary>Each region acts as <c>OverviewGrain</c> does. Their timers drift apart before qs asks.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_nodes_of_a_region_below_idle_tiers_reach_the_hub_while_qs_waits(int tiers)
    {
        var random = new Random(tiers);
        RegionName[] names = [Hub, .. Enumerable.Range(0, tiers + 1).Select(depth => RegionName.Parse($"r{depth}"))];
        for (var round = 0; round < 100; round++)
        {
            var books = Array.ConvertAll(names, name => new OverviewBook(name, name == Hub, _time));
            var due = Array.ConvertAll(names, _ => _time.GetUtcNow().AddSeconds(5 * random.NextDouble()));
            var askedAt = _time.GetUtcNow().AddSeconds(100 + (5 * random.NextDouble()));
            while (books[0].Look(default, _ => true).Regions.All(region => region.Region != names[^1] || region.Details is null))
            {
                _time.SetUtcNow(due.Min());
                if (_time.GetUtcNow() >= askedAt)
                {
                    books[0].OnNodesWanted();
                }

                var depth = Array.IndexOf(due, due.Min());
                Step(books, names, depth);
                var drift = _time.GetUtcNow() < askedAt ? random.NextDouble() : 0;
                due[depth] += books[depth].Pause - TimeSpan.FromSeconds(drift);
                Assert.True(_time.GetUtcNow() < askedAt.AddMinutes(1), "The nodes were never reported.");
            }

            Assert.InRange(_time.GetUtcNow() - askedAt, TimeSpan.Zero, NodeReports.PatienceFor(names[^1], books[0].Look(default)));
        }
    }

    private static void Step(OverviewBook[] books, RegionName[] names, int depth)
    {
        var book = books[depth];
        var child = names.Skip(depth + 1).Take(1).Select(name => new ChildStatus(NodeId.Parse($"{name}-0"), name, "below:30000", new(7)));
        if (book.IsSurveyDue)
        {
            book.OnSurvey([Node($"{names[depth]}-0", names[depth], 7, [.. child])], []);
        }

        if (depth == 0)
        {
            return;
        }

        var (isReport, wasWatched) = (book.IsReportDue, book.IsWatched);
        if (isReport)
        {
            books[depth - 1].OnReport(Report(book.ToReport()));
        }

        book.OnAnswer(books[depth - 1].Answer(), isReport);
        if (!isReport && !wasWatched && book.IsWatched)
        {
            Step(books, names, depth);
        }
    }

    [Fact]
    public void A_region_that_stopped_pulling_is_silent_at_the_first_look_although_its_report_is_not_due()
    {
        var hub = NewHub();
        _time.Advance(TimeSpan.FromSeconds(20));
        hub.OnReport(Report(Region("eu")));
        hub.OnReport(Report(Region("us")));
        _time.Advance(TimeSpan.FromSeconds(20));
        hub.OnLooked();
        hub.OnSurvey([Node("hub-0", Hub, 7, new ChildStatus(NodeId.Parse("eu-0"), RegionName.Parse("eu"), "eu-0:30000", new(7)))], []);
        Assert.Equal("us silent for 20 s 20; eu in sync 20", Said(hub));
    }

    [Fact]
    public void A_region_of_the_roster_is_shown_without_any_report_until_its_nodes_are_retired()
    {
        RosterEntry[] roster = [new(NodeId.Parse("us-0"), RegionName.Parse("us"), NodeRole.Replica, "us-0:30000", "us-0:30000", 1, IsRetired: false)];
        var hub = new OverviewBook(Hub, isHub: true, _time) { Roster = () => roster };
        hub.OnSurvey([Node("hub-0", Hub)], []);
        Assert.Equal(HealthLevel.Attention, Assert.Single(hub.Look(default).Regions).Level);

        hub.OnReport(Report(Region("us")));
        _time.Advance(TimeSpan.FromDays(2));
        var problem = Assert.Single(hub.Look(default).Problems);
        Assert.Equal(HealthLevel.Silent, problem.Level);
        Assert.Contains("'qs node retire us-0'", problem.Text, StringComparison.Ordinal);

        hub.OnReport(Report(Region("us")));
        _time.Advance(TimeSpan.FromMinutes(5));
        roster = [roster[0] with { IsRetired = true }];
        Assert.Empty(hub.Look(default).Regions);
    }

    [Fact]
    public void Reports_are_wanted_often_only_while_somebody_looks()
    {
        var (hub, region) = (NewHub(), new OverviewBook(RegionName.Parse("eu"), isHub: false, _time));
        region.OnSurvey([Node("eu-0", RegionName.Parse("eu"))], []);
        _time.Advance(TimeSpan.FromSeconds(20));
        Assert.Equal((OverviewBook.Idle, OverviewBook.Idle, OverviewBook.AskPeriod), (hub.Answer().Next, hub.Pause, region.Pause));
        Assert.False(region.IsSurveyDue);

        // Whoever reports to the region hears it, too.
        hub.OnLooked();
        region.OnAnswer(hub.Answer(), isReport: false);
        Assert.Equal((OverviewBook.Soon, OverviewBook.Soon), (region.Pause, region.Answer().Next));
        Assert.True(region.IsSurveyDue);

        _time.Advance(TimeSpan.FromSeconds(20));
        region.OnAnswer(hub.Answer(), isReport: true);
        Assert.Equal((OverviewBook.Idle, OverviewBook.AskPeriod, false), (hub.Answer().Next, region.Pause, region.IsSurveyDue));
        _time.Advance(OverviewBook.Idle);
        Assert.True(region.IsSurveyDue);
    }

    [Fact]
    public void Nodes_are_reported_only_while_somebody_asks_for_them()
    {
        var (hub, region, edge) = (NewHub(), new OverviewBook(RegionName.Parse("eu"), isHub: false, _time), new OverviewBook(RegionName.Parse("eu-edge"), isHub: false, _time));
        string Nodes() => string.Join("; ", hub.Look(default, known => known.Value != "us").Regions.Select(known => $"{known.Region} {known.Details?.Length} {known.Silent?.Length}"));
        void ReportAll()
        {
            foreach (var (below, above) in new[] { (region, hub), (edge, region), (region, hub) })
            {
                below.OnAnswer(above.Answer(), isReport: false);
                above.OnReport(Report(below.ToReport()));
            }
        }

        region.OnSurvey([Node("eu-0", RegionName.Parse("eu"))], ["eu-1"]);
        edge.OnSurvey([Node("eu-edge-0", RegionName.Parse("eu-edge"))], []);
        ReportAll();
        Assert.Equal("eu  ; eu-edge  ", Nodes());

        hub.OnNodesWanted();
        ReportAll();
        Assert.Equal("eu 1 1; eu-edge 1 0", Nodes());
        Assert.All(hub.Look(default).Regions, known => Assert.Null(known.Details));

        _time.Advance(TimeSpan.FromSeconds(20));
        ReportAll();
        Assert.Equal("eu  ; eu-edge  ", Nodes());
    }

    [Fact]
    public void Shard_status_of_a_report_is_bounded()
    {
        var shards = new ShardStatus(new(3), int.MaxValue, 2, [1, 1, 5_000], null!, false) { Progress = double.NaN, Problem = new('\n', 9_000) };
        var hub = NewHub();
        hub.OnReport(Report(Region("eu") with { Details = [Node("eu-0", RegionName.Parse("eu")) with { Shards = shards }] }));
        var kept = hub.Look(default, _ => true).Regions[0].Details![0].Shards!;
        Assert.Equal((Limits.SlotCount, 1, 0, 0.0, new string(' ', 400)), (kept.ShardCount, kept.Owned.Length, kept.Complete.Length, kept.Progress, kept.Problem));
    }

    [Fact]
    public void A_region_that_neither_reports_nor_pulls_is_silent_and_its_report_is_dropped_after_a_day()
    {
        var hub = NewHub();
        _time.Advance(TimeSpan.FromSeconds(20));
        hub.OnReport(Report(Region("eu"), Region("eu-edge", TimeSpan.FromSeconds(5))));
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal("eu in sync 10; eu-edge in sync 15", Said(hub));
        _time.Advance(TimeSpan.FromSeconds(170));
        Assert.Equal("eu silent for 3 min 180; eu-edge silent for 3 min 185", Said(hub));
        Assert.Equal(HealthLevel.Silent, hub.Look(default).Problems[0].Level);

        // One that goes to another upstream is told of by both.
        hub.OnReport(Report(Region("eu-edge")));
        Assert.Equal("eu silent for 3 min 180; eu-edge in sync 0", Said(hub));
        _time.Advance(TimeSpan.FromDays(1));
        Assert.Equal("", Said(hub));
    }

    [Fact]
    public void A_region_without_the_hub_tells_of_itself_and_how_old_the_rest_is()
    {
        var region = new OverviewBook(RegionName.Parse("eu"), isHub: false, _time);
        region.OnSurvey([Node("eu-0", RegionName.Parse("eu"))], ["eu-1"]);
        Assert.Null(region.Look(default).Hub);
        region.OnAnswer(NewHub().Answer(), isReport: true);
        region.OnSurvey([Node("eu-0", RegionName.Parse("eu"))], ["eu-1"]);
        _time.Advance(TimeSpan.FromMinutes(2));
        region.OnReport(Report(Region("eu-edge")));

        var overview = region.Look(default);
        Assert.Equal((HealthLevel.Silent, TimeSpan.FromMinutes(2), 7L), (overview.Hub!.Level, overview.HubAge, overview.Hub.Revision.Value));
        Assert.Equal(["eu", "eu-edge"], overview.Regions.Select(known => known.Region.Value));
        Assert.Equal((HealthLevel.Attention, 1, 1, (RegionName?)Hub), (overview.Regions[0].Level, overview.Regions[0].Nodes, overview.Regions[0].SilentNodes, overview.Regions[0].Upstream));
        Assert.Contains("writes fail", overview.Problems[0].Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Regions_that_do_not_report_are_known_because_they_pull()
    {
        var hub = NewHub(
            new ChildStatus(NodeId.Parse("eu-0"), RegionName.Parse("eu"), "eu-0:30000", new(5)), new ChildStatus(NodeId.Parse("app-0"), RegionName.Parse("app"), "", new(7)));
        var eu = Assert.Single(hub.Look(default).Regions);
        Assert.Equal(("eu", HealthLevel.Ok, 2L), (eu.Region.Value, eu.Level, eu.LagRevisions));
        hub.OnReport(Report(Region("eu")));
        Assert.Equal("eu in sync 0", Said(hub));
    }

    [Fact]
    public void What_a_region_says_is_bounded()
    {
        var hub = NewHub();
        hub.OnReport(Report(Region("hub")));
        hub.OnReport(Report());
        var problem = new Problem((HealthLevel)99, new string('x', 10_000) + "\e[2J", "a\nb", null, default(NodeId), null);
        hub.OnReport(Report(
            Region("eu") with { State = "\e[2J", ReadsPerSecond = double.NaN, Age = TimeSpan.FromDays(-1), Gateways = ["no gateway", .. Enumerable.Repeat("a:1", 50)], Problems = [.. Enumerable.Repeat(problem, 50)] },
            Region("hub"), Region("eu")));
        var eu = Assert.Single(hub.Look(default).Regions);
        Assert.Equal((" [2J", 0d, TimeSpan.Zero, 4, 4), (eu.State, eu.ReadsPerSecond, eu.Age, eu.Gateways.Length, eu.Problems.Length));
        Assert.Equal((HealthLevel.Attention, 400, "a b", null), (eu.Problems[0].Level, eu.Problems[0].Text.Length, eu.Problems[0].Command, eu.Problems[0].Node));

        hub.OnReport(Report([.. Enumerable.Range(0, OverviewBook.MaxRegions).Select(i => Region($"a{i}"))]));
        Assert.Single(hub.Look(default).Regions);
        hub.OnReport(Report([.. Enumerable.Range(0, OverviewBook.MaxRegions - 1).Select(i => Region($"a{i}"))]));
        Assert.Equal(OverviewBook.MaxRegions, hub.Look(default).Regions.Length);
    }

    [Fact]
    public async Task A_look_at_330_regions_with_10_000_nodes_is_small_and_fast()
    {
        var hub = NewHub();
        var reports = 0L;
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        foreach (var i in Enumerable.Range(0, 330))
        {
            var name = RegionName.Parse($"region-{i}");
            var region = new OverviewBook(name, isHub: false, _time);

            // One in ten has a node that lags.
            region.OnSurvey([.. Enumerable.Range(0, 31).Select(node => Node($"region-{i}-{node}", name) with { Lag = TimeSpan.FromSeconds(i % 10 == 0 && node == 9 ? 30 : 1) })], []);
            var report = Report(region.ToReport());
            reports += serializer.SerializeToArray(report).Length;
            hub.OnReport(report);
        }

        // One at least is that fast: this machine may be busy with something else at any moment.
        var (size, took) = (0, TimeSpan.Zero);
        await Eventually.TrueAsync(
            () =>
            {
                var start = TimeProvider.System.GetTimestamp();
                size = serializer.SerializeToArray(hub.Look(default)).Length;
                took = TimeProvider.System.GetElapsedTime(start);
                return took < TimeSpan.FromMilliseconds(50);
            },
            "a look within 50 ms", TestContext.Current.CancellationToken, found: () => took);
        TestContext.Current.TestOutputHelper?.WriteLine($"A look: {size:#,0} bytes in {took.TotalMilliseconds:0.00} ms; all reports: {reports:#,0} bytes.");
        Assert.Equal((330, 33), (hub.Look(default).Regions.Length, hub.Look(default).Problems.Length));
        Assert.InRange(size, 10_000, 200_000);
    }
}
