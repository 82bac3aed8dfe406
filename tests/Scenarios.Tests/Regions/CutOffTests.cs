using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a region that loses the hub goes on serving and later catches up from its own revision. Method: a cluster
/// whose hub is stopped and started again.
/// </summary>
[Collection(Faults.Name)]
[Trait(Tier.Name, Tier.Proof)]
public sealed class CutOffTests(CuttableCluster cuttable)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_region_serves_without_the_hub_and_resumes_when_it_is_back()
    {
        var cluster = await cuttable.HealedAsync(Stop);
        var copies = cluster["us"].Status.FullCopies;
        await using var us = cluster.Connect("us");
        await us.Catalog.CreateAsync("cut-off", cancellation: Stop);
        await us.Keyspace("cut-off").PutAsync("k", "before", cancellation: Stop);
        await cluster.LevelAsync("us", Stop);
        await cluster.LevelAsync("eu", Stop);
        await using var reader = new OverviewReader([cluster.Gateway("us")], TimeProvider.System, NullLoggerFactory.Instance);
        await Eventually.AnswerAsync(() => reader.LookAsync(Stop), "reports of both regions", Stop, overview => overview.Regions.Count(region => region.Lag is not null) == 2);
        await cluster.StopAsync("hub");

        // What was known of the others is still there, with its age.
        var overview = await Eventually.AnswerAsync(() => reader.LookAsync(Stop), "what is known without the hub", Stop);
        Assert.Equal(["eu", "us"], overview.Regions.Select(region => region.Region.Value).Order());
        Assert.Equal("hub", overview.Hub?.Region.Value);

        Assert.Equal("before", (await us.Keyspace("cut-off").GetAsync("k", cancellation: Stop))!.Text);

        // A client of its own for the write that cannot be made: one of little patience.
        await using var writer = cluster.Connect("us", TimeSpan.FromSeconds(1.5));
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await writer.Keyspace("cut-off").PutAsync("k", "lost", cancellation: Stop));
        Assert.True(e is { Code: QuicksilverErrorCode.Unavailable, Outcome: WriteOutcome.NotCommitted } or { Code: QuicksilverErrorCode.OutcomeUnknown, Outcome: WriteOutcome.Unknown }, $"{e.Code} {e.Outcome}");
        var ahead = us.Session!.Value.Position with { Revision = new(us.Session.Value.Position.Revision.Value + 1) };
        e = await Assert.ThrowsAsync<QuicksilverException>(async () => await us.Keyspace("cut-off").GetAsync("k", ReadOptions.AtLeast(ahead), Stop));
        Assert.Equal(QuicksilverErrorCode.NotYet, e.Code);
        var stale = await us.Keyspace("cut-off").GetAsync("k", ReadOptions.AtLeast(ahead) with { AllowStaleWhenCutOff = true }, Stop);
        Assert.Equal("before", stale!.Text);

        await cluster.StopAsync("eu");
        await cluster.StartAsync("hub", Stop);
        await cluster.StartAsync("eu", Stop);
        await using var again = cluster.Connect("us", TimeSpan.FromSeconds(60));
        await again.Keyspace("cut-off").PutAsync("k", "after", cancellation: Stop);
        Assert.Equal("after", (await again.Keyspace("cut-off").GetAsync("k", cancellation: Stop))!.Text);
        await cluster.LevelAsync("eu", Stop);
        await cluster.LevelAsync("us", Stop);
        Assert.Equal(copies, cluster["us"].Status.FullCopies);
        await cluster.EqualAsync("eu", Stop);
    }
}
