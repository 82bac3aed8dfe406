using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: rings work in a sharded region and with a value of 25 MiB, and a restore takes a running rollout back. Method: the first ring is
/// the sharded region, read at its edge after the change logs were emptied, so that values come from their owners.
/// </summary>
public sealed class ShardedRolloutTests
{
    private const string Routes = "s-routes";
    private const int LargeBytes = 25 << 20;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_sharded_ring_gets_a_large_change_first_and_loses_it_with_a_restore()
    {
        await using var sharded = new ShardedCluster();
        await sharded.InitializeAsync();
        await sharded.HealAsync();
        var (cluster, hub) = (sharded.Cluster, sharded.Hub);
        await hub.Catalog.CreateAsync(Routes, cancellation: Stop);
        await WriteAsync(Routes, "first");
        await QsAsync($"rollout set {Routes} --ring eu --ring us --bake 1h --quiet 2");
        await WriteAsync($"{Routes}.next", "second");
        await ReachAsync(RolloutPhase.Baking);
        await sharded.AgeAsync(withHub: false);
        Assert.Empty(sharded.KeptKeysOf(ShardedCluster.Edge, $"{Routes}.ring1"));
        await ExpectAsync("second", "first", "first");

        var (backup, restored) = (sharded.PathOf("backup"), sharded.PathOf("restored"));
        await QsAsync($"backup {backup}");
        await QsAsync($"rollout next {Routes} --skip-bake");
        await ExpectAsync("second", "second", "first");

        await cluster.StopAsync("hub");
        var run = await QsRun.StartAsync("restore", "--accept-loss", backup, restored);
        Assert.True(run.ExitCode == 0, run.Errors);
        cluster.Change("hub", settings => settings with { DataDirectory = restored });
        await cluster.StartAsync("hub", Stop);
        Assert.Contains("restored", (await ReachAsync(RolloutPhase.Held)).Reason, StringComparison.Ordinal);
        await ExpectAsync("first", "first", "first");
        await sharded.VerifyAsync();

        await QsAsync($"rollout resume {Routes}");
        await ReachAsync(RolloutPhase.Baking);
        await QsAsync($"rollout next {Routes} --skip-bake");
        await QsAsync($"rollout next {Routes} --skip-bake");
        await ExpectAsync("second", "second", "second");
        await sharded.VerifyAsync();

        async Task QsAsync(string line)
        {
            var done = await sharded.QsAsync("hub", line.Split(' '));
            Assert.True(done.ExitCode == 0, $"{line}: {done.Errors}");
        }

        async Task WriteAsync(string keyspace, string version) => await hub.Keyspace(keyspace).CommitAsync(
            [],
            [
                .. ShardedCluster.Keys.Select(key => Mutation.Put(key, Encoding.UTF8.GetBytes(ShardedCluster.ValueOf(key, version)))),
                Mutation.Put("large", LargeOf(version)),
            ],
            cancellation: Stop);

        Task<RolloutState> ReachAsync(RolloutPhase phase) => Eventually.AnswerAsync(
            () => new RolloutClient(hub).ReadAsync(Routes, ReadOptions.Linearizable, Stop), $"{phase}", Stop,
            state => state.Phase == phase);

        async Task ExpectAsync(params string[] versions)
        {
            await sharded.LevelAsync();
            foreach (var (node, version) in new[] { ShardedCluster.Edge, "us", "hub" }.Zip(versions))
            {
                await using var reader = sharded.Connect(node);
                var rows = await reader.Keyspace(Routes).ScanAsync(new() { Prefix = "k"u8.ToArray() }, Stop).ToListAsync(Stop);
                Assert.Equal(ShardedCluster.Keys.Select(key => ShardedCluster.ValueOf(key, version)), rows.Select(row => row.Entry.Text));
                var large = await reader.Keyspace(Routes).GetAsync("large", cancellation: Stop);
                Assert.True(large!.Value.Span.SequenceEqual(LargeOf(version)), $"The large value at {node} is not the {version} one.");
            }
        }
    }

    private static byte[] LargeOf(string version)
    {
        var value = new byte[LargeBytes];
        new Random(version[0]).NextBytes(value);
        return value;
    }
}
