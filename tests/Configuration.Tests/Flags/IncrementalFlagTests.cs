using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: flags that follow changes equal those that are built from nothing, and a change or an evaluation costs what it touches.
/// Method: a set of flags gets its states without a node. Seeded changes of few names make layers and spellings meet. Costs are the
/// allocated bytes at two sizes.
/// </summary>
public sealed class IncrementalFlagTests
{
    private const string Germans = """{"enabled":false,"constraints":[{"contextName":"country","operator":"IN","values":["DE"]}]}""";
    private const string ForSegment = """
        {"enabled":true,"conditions":{"client_filters":[{"name":"Targeting","parameters":
        {"Audience":{"Groups":[{"Name":"segments/s7","RolloutPercentage":100}]}}}]}}
        """;

    private static readonly string[] s_names = ["pay", "Pay", "PAY", "tea", "segments/de", "segments/DE"];
    private static readonly string[] s_texts =
        ["on", "off", "{", Germans, ForSegment, """{"enabled":true,"conditions":{"client_filters":[{"name":"Weather"}]}}"""];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 4)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void EachStateEqualsOneThatIsBuiltFromTheRowsInUse(int seed)
    {
        var (random, rows, log) = (new Random(seed), new RowSet(), new ConcurrentQueue<string>());
        var (flags, inUse, logged) = (new FlagSet(PlanOf(log)), new Dictionary<string, Row>(), Array.Empty<string>());
        static bool IsValid(Row? row) => row is not null && Flag.Read(row.Key.Split('/', 2)[1], row.Text).Fault is null;
        for (var revision = 1; revision < 300; revision++)
        {
            var key = $"{(random.Next(2) == 0 ? "z" : "top")}/{s_names[random.Next(s_names.Length)]}";
            switch (random.Next(10))
            {
                case < 6:
                    rows.Put(new(key, s_texts[random.Next(s_texts.Length)], revision));
                    break;
                case < 8:
                    rows.Remove(key);
                    break;
                case 8:
                    rows = Copy(rows.Snapshot());
                    break;
            }

            var state = new KeyspaceState("", revision, rows.Snapshot());
            if (random.Next(4) == 0)
            {
                continue;
            }

            // An invalid flag keeps its last valid version.
            inUse = state.Rows.ToDictionary(row => row.Key, row =>
                !IsValid(row) && IsValid(inUse.GetValueOrDefault(row.Key)) ? inUse[row.Key] : row);
            log.Clear();
            var (applied, freshLog) = (flags.Apply(state), new ConcurrentQueue<string>());
            var fresh = new FlagSet(PlanOf(freshLog));
            var expected = fresh.Apply(state with { Rows = Copy(inUse.Values).Snapshot() });
            Assert.Equal(Describe(fresh, expected), Describe(flags, applied));
            Assert.Equal(new FlagSet(PlanOf(new())).Apply(state with { Rows = Copy(state.Rows).Snapshot() }).Faults, applied.Faults);

            static bool IsCollision(string line) => line.Contains("names the same flag", StringComparison.Ordinal);
            Assert.Equal(freshLog.Except(logged).Where(IsCollision).Order(), log.Where(IsCollision).Order());
            logged = [.. freshLog];
        }
    }

    [Theory]
    [InlineData("z/f7", "off")]
    [InlineData("z/f7", "{")]
    [InlineData("z/segments/s7", Germans)]
    public void TenTimesTheFlagsDoNotMakeAChangeMuchDearer(string key, string text)
    {
        long Allocated(int count)
        {
            var (flags, rows) = (new FlagSet(PlanOf(new())), RowsOf(count));
            flags.Apply(new("", 1, rows.Snapshot()));
            return ChangeCostTests.Least(round =>
            {
                rows.Put(new(key, text, round + 2));
                flags.Apply(new("", round + 2, rows.Snapshot()) { IsTested = true });
            });
        }

        var (small, large) = (Allocated(200), Allocated(2_000));
        Assert.True(large < 2 * small, $"{small} bytes, and then {large}.");
    }

    [Fact]
    public void ARuleFindsItsSegmentWithoutTheListOfAllSegments()
    {
        long Allocated(int count)
        {
            var (plan, rows) = (PlanOf(new()), RowsOf(count));
            var flags = new FlagSet(plan);
            var (groups, rule) = (new ComputedGroups([new(plan, flags, null!)]), Flag.Read("pay", ForSegment).Rules!.Audiences.Single());
            return ChangeCostTests.Least(round =>
            {
                // The first walk over all segments after such a change would allocate their list.
                rows.Put(new("z/segments/s7", Germans, round + 2));
                flags.Apply(new("", round + 2, rows.Snapshot()));
                Assert.Equal(["segments/s7"], groups.Of("ada", null, new Dictionary<string, object?> { ["country"] = "DE" }, rule));
            });
        }

        var (small, large) = (Allocated(200), Allocated(2_000));
        Assert.True(large - small < 1_800 * IntPtr.Size / 2, $"{small} bytes, and then {large}.");
    }

    private static RowSet RowsOf(int count) =>
        Copy(Enumerable.Range(0, count).SelectMany(i => new Row[] { new($"z/f{i}", "on", 1), new($"z/segments/s{i}", Germans, 1) }));

    private static RowSet Copy(IEnumerable<Row> rows)
    {
        var copy = new RowSet();
        rows.ToList().ForEach(row => copy.Put(new(row.Key, row.Text, row.Revision)));
        return copy;
    }

    private static SourcePlan PlanOf(ConcurrentQueue<string> log)
    {
        var options = new QuicksilverSourceOptions { ConnectionString = ConnectionSettings.None, Prefixes = { "z/", "top/" } };
        return SourcePlan.Of("flags", options, new ConfigurationBuilder()) with { Logger = new App.Lines(log) };
    }

    private static string[] Describe(FlagSet flags, Applied applied) =>
    [
        $"cached: {applied.IsCached}",
        .. applied.InUse!.Select(row => $"in use: {row}"),
        .. s_names.Select(name => $"{name}: {flags.Find(name)?.Row}, {flags.Current[name].FindSegment(name)?.Row}"),
        .. flags.Current.All.Select(flag => $"flag: {flag.Row}"),
        .. flags.Current.Segments.Select(flag => $"segment: {flag.Row}"),
    ];
}
