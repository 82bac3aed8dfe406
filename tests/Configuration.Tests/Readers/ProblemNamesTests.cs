using Microsoft.Extensions.Time.Testing;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: a node sees a new cause if, and only if, a reader has a new fault. Method: sequences of faults, on fake time.</summary>
public sealed class ProblemNamesTests
{
    private static readonly StateReport Reader = StateReport.Of("shop", []);

    private readonly FakeTimeProvider _time = new();
    private ProblemNames _names;

    public ProblemNamesTests() => _names = new(_time);

    private static string[] Keys(int first, int count) => [.. Enumerable.Range(first, count).Select(i => $"key k{i}")];

    /// <summary>The causes as a node of any version records them.</summary>
    private int[] Report(IEnumerable<string?> causes, bool isStarting = false)
    {
        ReaderFault[] faults = [.. causes.Select(cause => new ReaderFault(cause, $"The {cause} is bad."))];
        var report = _names.Describe(Reader with { IsStarting = isStarting }, "", faults);
        Assert.InRange(report.Causes.Length, 0, StateReport.MaxCauses);
        Assert.InRange(report.Problem?.Length ?? 0, 0, StateReport.MaxProblemLength);
        return report is { Problem: { } text, Causes: [] } ? [ProblemCauses.OfText(text)] : ProblemCauses.Of(report.Causes);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(45)]
    [InlineData(70)]
    [InlineData(300)]
    public void Only_a_fault_that_appears_adds_a_cause_and_its_end_leaves_none(int keys)
    {
        var (random, all) = (new Random(keys), (string[])[.. Keys(0, keys), "check db", "setting a"]);
        var (faults, before) = (new HashSet<string>(), Array.Empty<int>());
        for (var step = 0; step < 500; step++)
        {
            string[] Some() => random.GetItems(all, random.GetItems([0, 0, 1, 1, 2, 40], 1)[0]);
            HashSet<string> next = [.. faults.Except(Some()), .. Some()];
            var after = Report(next);
            Assert.Equal((!next.IsSubsetOf(faults), next.Count > 0), (after.Except(before).Any(), after.Length > 0));
            if (random.Next(4) == 0)
            {
                next.IntersectWith(faults);
                after = Report(next);
                Assert.Empty(after.Except(before));
            }

            (faults, before) = (next, after);
        }
    }

    [Fact]
    public void Restarted_instance_has_the_old_causes_and_shows_a_new_failing_check()
    {
        var baseline = Report([.. Keys(0, 40), "check db"]);
        _names = new(_time);
        Report(Keys(1, 20), isStarting: true);
        Assert.Equal(baseline, Report([.. Keys(1, 39), "check db"]));
        _names = new(_time);
        Assert.NotEmpty(Report([.. Keys(1, 39), "check price"]).Except(baseline));
    }

    [Fact]
    public void Corrected_key_that_returns_is_new_at_first_and_old_later()
    {
        var baseline = Report(Keys(0, 40));
        Report(Keys(1, 39));
        Assert.NotEmpty(Report(Keys(0, 40)).Except(baseline));
        _time.Advance(ProblemNames.ReturnLimit);
        Assert.Equal(baseline, Report(Keys(0, 40)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    public void Text_of_a_fault_without_a_cause_changes_only_with_a_new_fault(int keys)
    {
        Report([null, .. Keys(0, keys)], isStarting: true);
        var baseline = Report([null, .. Keys(0, keys)]);
        Assert.Equal(baseline, Report([null, .. Keys(1, keys - 1)]));
        var one = Report([null, .. Keys(1, keys)]);
        Assert.NotEqual(baseline, one);
        Assert.NotEqual(one, Report([null, .. Keys(1, keys - 1), "key k99"]));
        Assert.Equal(baseline, Report([null, .. Keys(1, keys - 1)]));
    }
}
