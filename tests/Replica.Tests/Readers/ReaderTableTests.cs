using Microsoft.Extensions.Time.Testing;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: the gate of a rollout learns which readers have failed, and no others, whichever nodes got their reports. Method: the tables
/// of two nodes, on fake time.
/// </summary>
public sealed class ReaderTableTests
{
    private const string Ring = "routes.ring1";

    private readonly FakeTimeProvider _time = new();
    private readonly ReaderTable[] _nodes;

    public ReaderTableTests() => _nodes = [new(_time, capacity: 100), new(_time, capacity: 100)];

    private void Report(string id, char kind = 'h', int node = 0, long revision = 1, string keyspace = Ring, string principal = "")
    {
        var cursor = new WatchCursor(default, default, new(default, default, new(revision)));
        _nodes[node].Add(principal, KeyspaceName.Parse(keyspace), new(id, id, cursor, kind == 'h', "bad\nvalue", kind == 's'));
    }

    private ReaderSummary Summary() => ReaderTally.Summarize(
        [.. _nodes.Select(node => node.Describe())], _nodes.SelectMany(node => node.List(name => name.Value == Ring)));

    private ApplicationReaders[] Applications() => [.. Summary().Rings.SelectMany(ring => ring.Applications)];

    private void Pass(int seconds) => _time.Advance(TimeSpan.FromSeconds(seconds));

    /// <param name="reports">Healthy, unhealthy, shutdown or none, each followed by 10 s. Capitals go to the second node.</param>
    [Theory]
    [InlineData("hH", "healthy at 2, quiet for 10")]
    [InlineData("hU", "healthy at 2, quiet for 20")]
    [InlineData("huHu", "healthy at 4, quiet for 20")]
    [InlineData("huuH", "healthy at 4, quiet for 10")]
    [InlineData("h...H", "healthy at 5, quiet for 10")]
    [InlineData("huU", "Unhealthy for 20")]
    [InlineData("huuuuuu", "Unhealthy for 60")]
    [InlineData("uHuuuuuuuu", "Unhealthy for 60")]
    [InlineData("huuS", "Crashed for 30")]
    [InlineData("hH..", "Lost for 30")]
    [InlineData("hu..", "Crashed for 30")]
    [InlineData("hS....", "")]
    [InlineData("hus....", "")]
    [InlineData("uUu....", "Lost for 50")]
    public void Reader_is_judged_by_its_reports_to_all_nodes(string reports, string expected)
    {
        foreach (var (i, kind) in reports.Index())
        {
            if (kind != '.')
            {
                Report("a", char.ToLowerInvariant(kind), char.IsUpper(kind) ? 1 : 0, i + 1);
            }

            Pass(10);
        }

        Assert.Equal(expected, Applications() switch
        {
            [] => "",
            [{ Running: 1, Troubles: [] } one] => $"healthy at {one.Revision}, quiet for {one.QuietFor.TotalSeconds}",
            [{ Witnesses: 0, Troubles: [{ Ages: [var age] } trouble] }] => $"{trouble.Kind} for {age.TotalSeconds}",
            _ => "counted twice",
        });
    }

    /// <param name="readers">The reports of each, as above. Their ring gets a change before the fifth.</param>
    [Theory]
    [InlineData("hhhhhhhhhhhh hhhhhhs..... hhhhhhhS....", true)] // Scaling down.
    [InlineData("hhhhhs...... ....uHhhhhhh hhhhhhhs.... ......uuhhhh", true)] // A rolling restart.
    [InlineData("hhhhhhhhhhhh huuuuuuuuuuu uuuuuuuuuuuu h...........", true)] // Unhealthy or dead before the change.
    [InlineData("hhhhhhhhhhhh hhhhhhuuuuuu", false)]
    [InlineData("hhhhhhhhhhhh hhhhhh...... hhhhhhh.....", false)]
    [InlineData("hhhhhhhhhhhhhhhh hhhhhh..........", true)] // A lost machine.
    public void Gate_aborts_only_for_readers_that_the_change_has_broken(string readers, bool advances)
    {
        const int Step = 4;
        var began = _time.GetUtcNow().AddSeconds(10 * Step).ToUnixTimeMilliseconds();
        var gate = new RolloutGate("routes", new() { Plan = new(["eu"], TimeSpan.FromSeconds(50)), Steps = [new(began, 1)] }, _ => true);
        var (all, outcomes) = (readers.Split(' '), new List<RolloutGate.Outcome>());
        for (var i = 0; i < all[0].Length; i++, Pass(10))
        {
            foreach (var (id, reports) in all.Index().Where(reader => reader.Item[i] != '.'))
            {
                Report($"{id}", char.ToLowerInvariant(reports[i]), char.IsUpper(reports[i]) ? 1 : 0);
            }

            var now = _time.GetUtcNow().ToUnixTimeMilliseconds();
            outcomes.AddRange(i < Step ? [] : [gate.Judge([RolloutEvidence.Of("eu", now, default, true, new(1), Summary())], now).Outcome]);
        }

        var first = outcomes.First(outcome => outcome is RolloutGate.Outcome.Advance or RolloutGate.Outcome.Abort);
        Assert.Equal(advances ? RolloutGate.Outcome.Advance : RolloutGate.Outcome.Abort, first);
    }

    [Theory]
    [InlineData("Shop.V2@web-1", "Shop.V2")]
    [InlineData("edge-2", "edge")]
    [InlineData("web12", "web")]
    [InlineData("order-api-7d9f8-xkqzv", "order-api")]
    [InlineData("error-rate", "error-rate")]
    [InlineData("ab5c1f0e9d2b4c7a8e3f6a1b2c3d4e5f", "unnamed")]
    public void Application_is_derived_from_the_name(string name, string application)
    {
        Report(name);
        Assert.Equal(application, Applications()[0].Name);
    }

    [Fact]
    public void Principal_with_too_many_applications_does_not_hide_that_of_another()
    {
        _nodes[0] = new(_time);
        Report("shop@1", principal: "web");
        for (var i = 0; i < 2 * ApplicationTally.MaxApplications; i++)
        {
            Report($"{i}@1", principal: "flood");
        }

        Assert.Equal([("shop", 1), ("", 400)], Applications().Select(one => (one.Name, one.Running)));
    }

    [Fact]
    public void Short_program_that_rejects_a_value_and_ends_cleanly_has_failed_to_start()
    {
        var job = new ReaderReport("a", "job", default, IsHealthy: false);
        ReaderReport[] reports = [job with { IsStarting = true }, job with { Causes = ["price"] }, job with { IsShutdown = true }];
        Array.ForEach(reports, report => _nodes[0].Add("", KeyspaceName.Parse(Ring), report));
        Assert.Equal(TroubleKind.FailedStart, Assert.Single(Applications()[0].Troubles).Kind);
    }

    [Fact]
    public void Shutdown_counts_although_another_node_seems_to_have_a_later_report()
    {
        Report("a", 's');
        Pass(1);
        Report("a", node: 1);
        Pass(60);
        Assert.Empty(Summary().Rings);
    }

    [Fact]
    public void Principal_cannot_shut_down_the_reader_of_another()
    {
        Report("a", principal: "web", revision: 5);
        Report("b", principal: "web", revision: 3);
        Report("a", 's', principal: "other");
        Assert.Equal([("web", 1, 5L), ("web", 1, 3L)], Applications().Where(one => one.Running > 0).Select(one => (one.Principal, one.Witnesses, one.Revision)));
    }

    [Fact]
    public void Failures_are_kept_for_an_hour_and_the_latest_is_the_example()
    {
        for (var i = 0; i < 7; i++)
        {
            Array.ForEach(['h', 'u', 'u'], kind => Report($"r{i}", kind));
            Pass(1);
        }

        Pass(3_600);
        Assert.True(Applications() is [{ Troubles: [{ Ages.Length: 7, Example: "r6 has stopped reporting" or "r6: bad value" }] }]);
        _time.Advance(ReaderTable.Retention);
        Assert.Equal(0, _nodes[0].Describe().RingReaders);
    }

    [Theory]
    [InlineData("other", true)]
    [InlineData("other.ring1", false)]
    public void Flood_of_readers_evicts_no_reader_of_a_ring(string keyspace, bool isComplete)
    {
        Report("crashed");
        Pass(30);
        Report("running");
        for (var i = 0; i < 300; i++)
        {
            Report($"f{i}", keyspace: keyspace, principal: "flood");
        }

        Assert.InRange(_nodes[0].List(_ => true).Length, 90, 100);
        Assert.Equal(isComplete, Summary().IsComplete);
        Pass(30);
        Report("running");
        Report("new");
        Assert.True(Summary().IsComplete);
        Assert.Equal(
            [("crashed", 0, 1), ("new", 1, 0), ("running", 1, 0)],
            Applications().Select(one => (one.Name, one.Witnesses, one.Troubles.Length)).Order());
    }

    [Fact]
    public void Summary_without_a_node_is_not_complete()
    {
        Pass(5);
        _nodes[1].Start();
        Pass(2);
        Assert.Equal((true, 2), (Summary().IsComplete, Summary().CollectedFor.TotalSeconds));
        Assert.False(ReaderTally.Summarize([_nodes[0].Describe(), null], []).IsComplete);
    }

    [Fact]
    public void Summary_of_a_region_below_is_bounded()
    {
        var applications = Enumerable.Repeat(new ApplicationReaders(new('\a', 999), null!, null!, -1, -1, 0, default, null, null!), 2_000);
        var region = new RegionOverview(RegionName.Parse("eu"), HealthLevel.Ok, "", null, 1, 0, default, null, null, 0, [], [], default)
        {
            Readers = new([null!, new(KeyspaceName.Parse(Ring), [null!, .. applications])], default, true),
        };
        var readers = ReportCheck.Clean([region], RegionName.Parse("hub"))[0].Readers!;
        Assert.True(readers is { IsComplete: false, Rings: [{ Applications.Length: ApplicationTally.MaxApplications }] });
        var first = readers.Rings[0].Applications[0];
        Assert.Equal((new string(' ', ReaderReport.MaxNameLength), "", 0), (first.Name, first.Principal, first.Running));
    }
}
