using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the snapshot of a new region crosses the WAN once, however long it takes. Method: live nodes behind proxies that count and
/// limit the bytes, with values that cannot be compressed.
/// </summary>
[Collection(Alone.Name)]
public sealed class LongCopyTests : IAsyncLifetime
{
    /// <summary>So many records that a new node takes a snapshot.</summary>
    private const int Rows = 12_000;

    private const int ValueBytes = 1_000;

    /// <summary>Each value is in a row and in the change log.</summary>
    private const int SnapshotBytes = 2 * Rows * ValueBytes;

    private readonly LiveCluster _cluster = LiveCluster.Create(hubs: 1, proxied: true, settings => settings);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _cluster.StartAsync("hub", Stop);
        await using var client = _cluster.Connect("hub");
        await client.Catalog.CreateAsync("routes", cancellation: Stop);
        var options = new ParallelOptions { MaxDegreeOfParallelism = 256, CancellationToken = Stop };
        await Parallel.ForAsync(0, Rows, options, async (i, stop) =>
        {
            var value = new byte[ValueBytes];
            new Random(i).NextBytes(value);
            await client.Keyspace("routes").PutAsync($"k{i}", value, cancellation: stop);
        });
    }

    private Task CopiedAsync(string node) => Eventually.TrueAsync(
        () => _cluster[node].Status.Position.Revision.Value > Rows, $"the data at {node}", Stop, TimeSpan.FromMinutes(3));

    [Fact(Explicit = true)]
    public async Task A_neighbour_waits_for_an_installation_that_takes_40_seconds()
    {
        var installations = 0;
        FailPoint.Handler = point =>
        {
            if (point == FailPoint.InstallIngested && Interlocked.Increment(ref installations) == 1)
            {
                Stop.WaitHandle.WaitOne(TimeSpan.FromSeconds(40));
            }
        };
        _cluster.Add("eu-1", like: "eu");
        await Task.WhenAll(_cluster.StartAsync("eu", Stop), _cluster.StartAsync("eu-1", Stop));
        await Task.WhenAll(CopiedAsync("eu"), CopiedAsync("eu-1"));
        Assert.InRange(_cluster.Network("eu").BytesToClients, SnapshotBytes, SnapshotBytes * 3 / 2);
        await _cluster.EqualAsync("hub", Stop);
    }

    [Fact(Explicit = true)]
    public async Task The_first_upstream_returns_during_a_slow_copy_from_the_second_and_is_used_after_it()
    {
        await _cluster.StartAsync("us", Stop);
        await CopiedAsync("us");
        await using var second = new TcpProxy(_cluster.SettingsOf("us").Ports.Gateway);
        var first = _cluster.Network("eu");
        first.BlackHole();
        second.Set(ProxyMode.Open, ProxyMode.Open, bytesPerSecond: SnapshotBytes / 80);
        _cluster.Change("eu", settings => settings with { Upstreams = [first.Address, second.Address] });
        await _cluster.StartAsync("eu", Stop);
        await Eventually.TrueAsync(() => second.BytesToClients > SnapshotBytes / 20, "the start of the copy", Stop);

        first.Heal();
        await CopiedAsync("eu");
        Assert.InRange(first.BytesToClients + second.BytesToClients, SnapshotBytes, SnapshotBytes * 5 / 4);
        Assert.InRange(first.BytesToClients, 0, SnapshotBytes / 20);
        await Eventually.TrueAsync(
            () => _cluster["eu"].Status.Path is [.., { Value: "hub" }] path && path.All(node => node.Value != "us"),
            "the return to the first upstream", Stop, TimeSpan.FromMinutes(3));
    }

    public ValueTask DisposeAsync()
    {
        FailPoint.Handler = null;
        return _cluster.DisposeAsync();
    }
}
