using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>Goal: a node knows how it was for a quarter of an hour, and no longer. Method: the recorder over a store, with a clock of the test.</summary>
public sealed class NodeRecorderTests
{
    [Fact]
    public async Task The_last_quarter_of_an_hour_is_kept_and_what_was_before_is_dropped()
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        var time = new FakeTimeProvider();
        await using var recorder = new NodeRecorder(
            new(NodeId.Parse("n-0"), NodeRole.Hub, RegionName.Parse("hub"), "hub:1", [], hub.Store, new HubLogClock(hub.Store, () => true, time)), time);
        Assert.Empty(recorder.Trend.Samples);
        recorder.Start();
        time.Advance(NodeRecorder.Period);
        var before = recorder.Trend.Samples;
        Assert.Equal([before[0].Revision, before[0].Revision], before.Select(sample => sample.Revision));

        hub.ApplyOne(hub.Commands.Put(HubStore.Flags, "k", "v"));
        for (var i = 0; i < NodeRecorder.MaxSamples - 1; i++)
        {
            time.Advance(NodeRecorder.Period);
        }

        time.Advance(TimeSpan.FromSeconds(2));
        var trend = recorder.Trend;
        Assert.Equal((NodeRecorder.MaxSamples, TimeSpan.FromSeconds(2)), (trend.Samples.Length, trend.Age));
        Assert.Equal([before[0].Revision, before[0].Revision.Next], trend.Samples.Take(2).Select(sample => sample.Revision));
        Assert.Equal(before[0].Revision.Next, trend.Samples[^1].Revision);
    }
}
