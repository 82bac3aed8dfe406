using System.Collections.Immutable;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a change that no application has put to use passes, with a doubt that names the key. Method: the product's state machine on
/// virtual time, with a strict plan, and with each combination of what two busy applications report.
/// </summary>
public sealed class UnusedChangeTests
{
    private const string Key = "sale";
    private const long Start = 1_000_000;
    private const string Unread = "no application in ring 1 has read 'sale' since the change";
    private const string Scheduled =
        "ring 1 has not tested the schedule of 'sale', which switches that flag in all regions at once at 1970-01-02 00:00:00Z";

    private static readonly Dictionary<string, (string[] Prefixes, UnusedKey[]? Unused)> s_reports = new()
    {
        ["uses it"] = ([], null),
        ["has not read it"] = ([], [new(Key)]),
        ["has not read an earlier change"] = ([], [new("sal"), new("sale2")]),
        ["reads other keys"] = (["other/"], null),
        ["knows its schedule"] = ([], [new(Key, DueAt: 86_400_000)]),
    };

    private readonly FleetHub _hub = new(ImmutableDictionary<string, int>.Empty.Add(Key, 1));
    private long _now = Start;

    public static MatrixTheoryData<string, string> Pairs => new(s_reports.Keys, s_reports.Keys);

    [Theory]
    [MemberData(nameof(Pairs))]
    public void A_key_is_unused_if_no_application_that_may_read_it_has_done_so(string first, string second)
    {
        string[] both = [first, second];
        RollOut(2, both);

        var isUnread = both.Contains("has not read it") && both.All(one => one is "has not read it" or "reads other keys");
        var texts = _hub.State.FinishedDoubts?.Select(one => one.Text).ToList() ?? [];
        Assert.Equal((both.Contains("knows its schedule"), isUnread), (texts.Contains(Scheduled), texts.Contains(Unread)));
    }

    [Fact]
    public void The_doubt_outlasts_a_write_that_changes_nothing_but_not_the_next_change()
    {
        RollOut(2, "has not read it");
        RollOut(2, "uses it");
        Assert.Equal(Unread, Assert.Single(_hub.State.FinishedDoubts!).Text);

        RollOut(3, "uses it");
        Assert.Null(_hub.State.FinishedDoubts);
    }

    private void RollOut(int value, params string[] reports)
    {
        _hub.Send(new(OrderKind.Set) { Plan = new(["eu"], TimeSpan.FromMinutes(1)) { IsStrict = true } });
        _hub.Run(_now, null);
        _hub.Write(Key, value);
        for (var end = _now + 180_000; _now < end; _now += 5_000)
        {
            var readers = reports.Select((report, i) => new ApplicationReaders(
                $"app{i}", "", s_reports[report].Prefixes, 1, 1, _hub.Store.Revision, TimeSpan.Zero, null, [])
            {
                Requests = new(_now - Start, 0), Unused = s_reports[report].Unused,
            });
            RingReaders ring = new(RolloutNames.Ring(FleetHub.Name, 1), [.. readers]);
            _hub.Run(_now, [new("eu", _now, true, _hub.Store.Revision, TimeSpan.FromMilliseconds(_now), [ring])]);
        }

        Assert.Equal(value, _hub.RowsOf(FleetHub.Name)[Key]);
    }
}
