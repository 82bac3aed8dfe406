using Quicksilver.Cli.Import;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: the summaries stay true if something went wrong. Method: results that a healthy node does not give.</summary>
public sealed class SummaryWordingTests
{
    [Fact]
    public void An_import_with_an_unknown_outcome_does_not_claim_that_nothing_was_written()
    {
        var plan = new ImportPlan("rows", null, 1, 0, [], DeletesMissing: false, IsSure: false, OverridesGuard: false);
        var summary = new ImportSummary(plan, new(null) { Unknown = 1_200 }, isAtomic: true);
        Assert.Equal("The import did not finish. The outcome of 1,200 changes is unknown.", summary.OfResult(isFinished: false));
    }

    [Fact]
    public void An_undo_without_history_does_not_claim_that_nothing_has_changed() =>
        Assert.Equal("qs: No key can be restored.", UndoSummary.OfPreview(new(new(3), new(5), [], [Key.From("a")], [], new(2))));

    [Theory]
    [InlineData(Limits.MaxBulkMutations, "--yes")]
    [InlineData(Limits.MaxBulkMutations + 1, "--yes --in-parts")]
    public void The_preview_of_an_undo_names_the_options_that_its_size_needs(int keys, string options)
    {
        UndoStep[] steps = [.. Enumerable.Range(0, keys).Select(i => new UndoStep(Key.From($"{i}"), new(4), true, null))];
        var preview = UndoSummary.OfPreview(new(new(3), new(5), steps, [], [], new(1)));
        Assert.EndsWith($"add {options} --if-unchanged-since 5", preview, StringComparison.Ordinal);
    }

    [Fact]
    public void A_verification_tells_a_difference_from_a_node_that_was_not_compared()
    {
        var hub = new NodeComparison(NodeId.Parse("hub-0"), RegionName.Parse("hub"), default, default, default, 1, null);
        var eu = hub with { Node = NodeId.Parse("eu-0") };
        var equal = new Verification(new(7), [hub, eu], [], []);

        Assert.Equal("equal: 2 nodes at revision 7", VerifySummary.Of(equal, []));
        Assert.Equal("These 2 nodes have the same data at revision 7. Not reached: us-0.", VerifySummary.Of(equal, ["us-0"]));
        Assert.Equal("The data DIFFERS at revision 7 on eu-0.", VerifySummary.Of(equal with { Different = [eu.Node] }, []));
        Assert.Equal(
            "The data was NOT verified at revision 7. 1 node could not be compared.",
            VerifySummary.Of(equal with { Nodes = [hub, eu with { Problem = "paused" }] }, []));
    }

    [Fact]
    public void A_verification_counts_the_shards_that_lack_copies() => Assert.Equal(
        "Region eu has 8 shards. 1 shard has fewer than 2 complete copies; the lowest count is 0.",
        VerifySummary.Of(new CopyCount(RegionName.Parse("eu"), Shards: 8, Wanted: 2, Lacking: 1, Fewest: 0)));
}
