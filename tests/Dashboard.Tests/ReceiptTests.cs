using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: a receipt waits for each instance that may run without the change, and for no other. Method: censuses in memory.</summary>
public sealed class ReceiptTests
{
    private static readonly KeyspaceName Flags = KeyspaceName.Parse("flags");
    private static readonly DateTimeOffset Now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(40, 35, false)]
    [InlineData(240, 0, false)]
    [InlineData(3_000, 2_990, false)]
    [InlineData(360, 0, true)]
    [InlineData(3_000, 600, true)]
    public void A_silent_instance_counts_unless_it_stopped_long_before_the_write(int silentSeconds, int writtenSeconds, bool isComplete)
    {
        var receipt = ReaderReceipt.Of(CensusOf(10, writtenSeconds, silentSeconds), null, null, Now);
        Assert.Equal((isComplete, $"1 of {(isComplete ? 1 : 2)} instances of 'flags' have the change."), (receipt.IsComplete, receipt.Summary(Flags)));
    }

    [Fact]
    public void A_later_write_does_not_end_the_wait_for_a_silent_instance()
    {
        var first = ReaderReceipt.Of(CensusOf(10, 0, 40), null, null, Now);
        Assert.False(ReaderReceipt.Of(CensusOf(20, 0, 1_240), null, first.Goals, Now.AddSeconds(1_200)).IsComplete);
    }

    [Fact]
    public void Nodes_that_may_lack_the_change_set_no_goal() =>
        Assert.Null(ReaderReceipt.Of(CensusOf(10, 0, 40) with { HasLeader = false }, null, null, Now).Goals);

    private static ReaderCensus CensusOf(long latest, int writtenSeconds, int silentSeconds) => new(
        [Instance("well", latest, ReaderHealth.Healthy, 1), Instance("cut", 5, ReaderHealth.Silent, silentSeconds), Instance("dead", 5, ReaderHealth.Crashed, 1)], [])
    {
        Latest = new Dictionary<KeyspaceName, LatestChange> { [Flags] = new(Flags, new(latest)) { Age = TimeSpan.FromSeconds(writtenSeconds) } },
        HasLeader = true,
    };

    private static ReaderInstance Instance(string name, long revision, ReaderHealth health, int seconds) =>
        new(RegionName.Parse("eu"), name, "", name, Flags, new(revision), false, health, "", TimeSpan.FromSeconds(seconds), "shop");
}
