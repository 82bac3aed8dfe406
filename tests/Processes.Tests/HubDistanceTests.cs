using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: hub nodes that are far apart take the largest values, and keep their leader. Method: real nodes and the kernel's own TCP, on
/// wires that take their time; and what a write costs, for the manual.
/// </summary>
[Collection(Alone.Name)]
public sealed class HubDistanceTests : IDisposable
{
    private readonly Dictionary<string, List<double>> _took = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory(Explicit = true)]
    [InlineData(20)]
    [InlineData(80)]
    [InlineData(200)]
    public async Task Hub_nodes_that_are_apart_take_large_writes_and_catch_up_without_an_election(int roundTripMilliseconds)
    {
        Assert.SkipWhen(MemberNetwork.Missing is not null, $"Nothing was put apart: this needs {MemberNetwork.Missing}.");
        await using var network = await MemberNetwork.CreateAsync(3, Stop, TimeSpan.FromMilliseconds(roundTripMilliseconds));
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: [], network: network);
        var leader = await cluster.LeaderAsync(Stop);
        await using var client = cluster.Connect(TimeSpan.FromSeconds(60), leader);
        await client.Catalog.CreateAsync("far", cancellation: Stop);
        var far = client.Keyspace("far");
        var random = new Random(roundTripMilliseconds);
        for (var i = 0; i < 5; i++)
        {
            await TimeAsync("put", 2_000 / roundTripMilliseconds, async () => await far.PutAsync("small", "v", cancellation: Stop));

            // TCP finds out over several round trips how much a new connection can carry.
            await TimeAsync(i == 0 ? "first put of 1 MiB" : "put of 1 MiB", 1, PutLargeAsync);
        }

        await TimeAsync("linearizable get", 20, async () => await far.GetAsync("small", ReadOptions.Linearizable, Stop));
        await TimeAsync("four of 1 MiB at once", 3, () => Task.WhenAll(Enumerable.Range(0, 4).Select(_ => PutLargeAsync())));

        var follower = cluster.Nodes.Hubs.First(hub => hub != leader);
        await cluster.Nodes.KillAsync(follower, Stop);
        await TimeAsync("put of 1 MiB after another", 30, PutLargeAsync);
        await TimeAsync("start and catch up with 30 MiB", 1, async () =>
        {
            cluster.Start(follower);
            await cluster.ReadyAsync(Stop);
            await cluster.EqualAsync(Stop);
        });
        Assert.Equal(leader, await cluster.LeaderAsync(Stop));

        for (var i = 0; i < 3; i++)
        {
            leader = await cluster.LeaderAsync(Stop);
            await using var other = cluster.Connect(TimeSpan.FromSeconds(60), [.. cluster.Nodes.Hubs.Where(hub => hub != leader)]);
            await other.Keyspace("far").PutAsync("small", "v", cancellation: Stop);
            await TimeAsync("put after the leader was killed", 1, async () =>
            {
                await cluster.Nodes.KillAsync(leader, Stop);
                await other.Keyspace("far").PutAsync("small", "w", cancellation: Stop);
            });
            cluster.Start(leader);
            await cluster.ReadyAsync(Stop);
        }

        async Task PutLargeAsync()
        {
            var value = new byte[Limits.MaxValueBytes];
            random.NextBytes(value);
            await far.PutAsync("large", value, cancellation: Stop);
        }
    }

    private async Task TimeAsync(string what, int times, Func<Task> call)
    {
        if (!_took.TryGetValue(what, out var took))
        {
            _took.Add(what, took = []);
        }

        for (var i = 0; i < times; i++)
        {
            var begun = TimeProvider.System.GetTimestamp();
            await call();
            took.Add(TimeProvider.System.GetElapsedTime(begun).TotalMilliseconds);
        }
    }

    public void Dispose()
    {
        foreach (var (what, took) in _took.Where(measured => measured.Value.Count > 0))
        {
            took.Sort();
            TestContext.Current.TestOutputHelper?.WriteLine($"{what}: median {took[took.Count / 2]:0} ms, {took[0]:0} to {took[^1]:0}, {took.Count} times");
        }
    }
}
