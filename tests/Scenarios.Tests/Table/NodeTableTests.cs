using System.Collections.Concurrent;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Table;

/// <summary>
/// Goal: every kind of node, in every state, answers every caller as the rules of docs/consistency.md say, and its readiness and status
/// agree. Method: one secured cluster in this process goes through the states; real clients of each protocol make the calls.
/// </summary>
public sealed class NodeTableTests
{
    private const int MaxShown = 40;

    /// <summary>Certificates are limited, as in a new cluster. <see cref="WholeTableTests"/> gives them all rights.</summary>
    [Fact]
    public Task Every_pair_of_values_is_answered_by_the_rules() => RunAsync(Cell.Covering(axes: 2), isLimited: true);

    [Fact]
    public void The_chosen_cells_have_every_pair_and_every_rule()
    {
        var chosen = Cell.Covering(axes: 2);
        Assert.All(
            Enumerable.Range(0, 1 << 5).Where(mask => int.PopCount(mask) == 2),
            mask => Assert.Equal(Cell.All.Select(cell => cell.Project(mask)).ToHashSet(), chosen.Select(cell => cell.Project(mask)).ToHashSet()));
        Assert.Equal(Rules.All.ToHashSet(), chosen.Select(Rules.Of).ToHashSet());
    }

    [Fact]
    public void The_manual_has_the_same_rules()
    {
        var table = Assert.Single(Document.TablesWith("if", "answer"));
        Assert.Equal(Rules.All.Select(rule => (rule.When, rule.Answer)), table.Rows.Select(row => (row[0], row[1])));
    }

    internal static async Task RunAsync(IReadOnlyList<Cell> cells, bool isLimited)
    {
        Assert.NotEmpty(cells);
        var output = TestContext.Current.TestOutputHelper!;
        var failures = new ConcurrentDictionary<Cell, string>();
        await using var cluster = new TableCluster();
        await cluster.StartAsync(isLimited);
        foreach (var state in Enum.GetValues<State>())
        {
            var start = TimeProvider.System.GetTimestamp();
            List<Cell> own = [.. cells.Where(cell => cell.State == state)];
            if (own.Count == 0)
            {
                cluster.SetNetwork(isOpen: true);
                continue;
            }

            await using (var round = new Round(cluster, state, own, (cell, problem) => failures.AddOrUpdate(cell, problem, (_, other) => $"{other} | {problem}")))
            {
                await round.RunAsync();
            }

            var failed = failures.Where(failure => failure.Key.State == state).Select(failure => $"{failure.Key}: {failure.Value}").Order().ToList();
            output.WriteLine($"{state}: {own.Count} cells, {failed.Count} failed, {TimeProvider.System.GetElapsedTime(start).TotalSeconds:0.0} s");
            failed.ForEach(line => output.WriteLine($"  {line.ReplaceLineEndings(" ")}"));
        }

        if (failures.Keys.OrderBy(cell => cell.State).ToList() is [var first, ..] all)
        {
            Assert.Fail(
                $"{all.Count} of {cells.Count} cells failed: {string.Join(", ", all.Take(MaxShown))}. To run one again: {WholeTableTests.Filter}={first} "
                + (isLimited ? $"{WholeTableTests.Limited}=1 " : "")
                + $"artifacts/bin/Scenarios.Tests/release/Scenarios.Tests -explicit only -class '*.{nameof(WholeTableTests)}'");
        }
    }
}
