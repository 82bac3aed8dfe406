using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a region that is cut off from a busy hub goes on answering, never goes back, and is level again at once.
/// Method: a cluster with a network in between that swallows everything, a writer at the hub and a reader in the region.
/// </summary>
[Collection(Faults.Name)]
public sealed class LongCutTests(CuttableCluster cuttable)
{
    /// <summary>A backlog is caught up with at this rate at least, records per second.</summary>
    private const double CatchUpRate = 100_000;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    [Trait(Tier.Name, Tier.Proof)]
    public Task A_region_cut_off_under_a_writer_answers_all_the_time_and_is_level_soon_after_the_heal() => CutAsync("cut", CuttableCluster.Silence, TimeSpan.FromSeconds(10));

    [Fact(Explicit = true)]
    public Task A_region_cut_off_for_30_seconds_under_a_writer_answers_all_the_time_and_is_level_within_5_seconds_of_the_heal() =>
        CutAsync("long-cut", TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(5));

    /// <param name="soon">When the region has to be level after the heal. A connection that was swallowed would end by itself after a quarter of a minute at least.</param>
    private async Task CutAsync(string keyspace, TimeSpan cut, TimeSpan soon)
    {
        var cluster = await cuttable.HealedAsync(Stop);
        await using var hub = cluster.Connect("hub");
        await using var eu = cluster.Connect("eu");
        await hub.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await cluster.LevelAsync("eu", Stop);

        using var enough = new CancellationTokenSource();
        using var lull = new CancellationTokenSource();
        var writers = Enumerable.Range(0, 16).Select(writer => Task.Run(
            async () =>
            {
                for (var i = 1; !(writer == 0 ? enough : lull).IsCancellationRequested; i++)
                {
                    await hub.Keyspace(keyspace).PutAsync($"k{writer}", i.ToString(CultureInfo.InvariantCulture), cancellation: CancellationToken.None);
                }
            },
            Stop)).ToList();
        var reading = Task.Run(
            async () =>
            {
                var (reads, last) = (0, 0);
                for (; !enough.IsCancellationRequested; reads++)
                {
                    var read = await eu.Keyspace(keyspace).GetAsync("k0", ReadOptions.Eventual, CancellationToken.None);
                    var seen = read is null ? 0 : int.Parse(read.Text, CultureInfo.InvariantCulture);
                    Assert.True(seen >= last, $"{seen} after {last}");
                    last = seen;
                }

                return reads;
            },
            Stop);
        var begin = cluster["hub"].Status.Position.Revision.Value;
        await Eventually.TrueAsync(() => cluster["eu"].Status.Position.Revision.Value > begin + 1_000, "some writes in the region", Stop);

        // What a link made anew takes on this machine, where both sides are told at once that there is none any more.
        var start = TimeProvider.System.GetTimestamp();
        cluster.Network("eu").Cut();
        var marked = (await hub.Keyspace(keyspace).PutAsync("marked", "v", cancellation: Stop)).Revision;
        await Eventually.TrueAsync(() => cluster["eu"].Status.Position.Revision >= marked, "writes over the next link", Stop);
        var relink = TimeProvider.System.GetElapsedTime(start);

        cluster.Network("eu").BlackHole();
        await Task.WhenAny(Task.Delay(cut, Stop), reading, Task.WhenAny(writers));
        var stood = cluster["eu"].Status.Position.Revision.Value;

        // On a busy machine they may have had no processor meanwhile.
        await Eventually.TrueAsync(
            () => cluster["hub"].Status.Position.Revision.Value > stood + 100 || reading.IsCompleted || writers.Exists(writer => writer.IsCompleted), "writes that the region does not hear of", Stop);
        Assert.False(reading.IsCompleted || writers.Exists(writer => writer.IsCompleted), "Somebody has ended.");

        // One of them goes on. All would take from the region what it needs to catch up, and the more the fewer cores there are.
        await lull.CancelAsync();
        await Task.WhenAll(writers.Skip(1));
        using var holdUps = new HoldUps();
        cluster.Network("eu").Heal();
        var healed = TimeProvider.System.GetTimestamp();
        var backlog = cluster["hub"].Status.Position.Revision.Value;
        await Eventually.TrueAsync(() => cluster["eu"].Status.Position.Revision.Value >= backlog, "the region level with what the hub had at the heal", Stop);
        var (took, heldUp) = (TimeProvider.System.GetElapsedTime(healed), holdUps.Total);
        await enough.CancelAsync();
        await Task.WhenAll(writers);
        Assert.True(await reading > 100);

        // On a machine that needs more than is reckoned with here, three times what it needs for a link.
        var allowed = heldUp + TimeSpan.FromSeconds(Math.Max(Soak.Slowness * soon.TotalSeconds, 3 * relink.TotalSeconds) + ((backlog - stood) / CatchUpRate));
        Assert.True(took < allowed, $"{backlog - stood} records took {took}, {heldUp} held up; a link took {relink}.");
        await cluster.LevelAsync("eu", Stop);
        await cluster.EqualAsync("eu", Stop);
        TestContext.Current.TestOutputHelper?.WriteLine($"{backlog - stood} records behind at the heal, level after {took.TotalSeconds:0.00} s");
    }
}
