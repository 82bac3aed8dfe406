using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a table that outgrows the heap does not end its application. Method: a process with the heap of a small container.</summary>
public sealed class TableMemoryTests
{
    private const string Full = "do not fit into the memory of this process, whose heap is limited to 96 MiB";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(4_000, 6_000, 500)]
    [InlineData(0, 250_000, 10_000)]
    public async Task A_table_stops_before_the_heap_is_full_and_loads_again_when_its_keys_fit(int bytes, int fitting, int batch)
    {
        await using var cluster = LiveCluster.Create(hubs: 1, proxied: false, settings => settings);
        await cluster.StartAsync("hub", Stop);
        await using var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync("tenants", cancellation: Stop);
        var (keys, value) = (client.Keyspace("tenants"), new string('x', bytes));
        async Task WriteAsync(string prefix, int rows)
        {
            foreach (var part in Enumerable.Range(0, rows).Chunk(batch))
            {
                await keys.CommitAsync([], [.. part.Select(i => Mutation.Put($"{prefix}/{i}.tenant.shop.example", value))], cancellation: Stop);
            }
        }

        await WriteAsync("old", fitting);
        await using var running = Start(cluster);
        await running.WaitForOutputAsync($"It has {fitting} keys. It is current.", Stop);

        await WriteAsync("new", 2 * fitting);

        await running.WaitForOutputAsync(Full, Stop);
        await using var restarted = Start(cluster);
        Assert.Equal((0, ""), (await restarted.WaitAsync(Stop), restarted.Errors.Trim()));
        Assert.Contains(Full, restarted.Output, StringComparison.Ordinal);
        Assert.False(running.HasExited, running.Errors);
        if (bytes > 0)
        {
            await keys.CommitAsync([], [Mutation.DeletePrefix("new/"), Mutation.Put("last", value)], cancellation: Stop);
            await running.WaitForOutputAsync($"It has {fitting + 1} keys. It is current.", Stop);
        }
    }

    [Fact]
    public async Task Six_tables_that_fit_only_one_by_one_leave_their_application_running_after_one_import()
    {
        const int Rows = 2_500;
        await using var cluster = LiveCluster.Create(hubs: 1, proxied: false, settings => settings);
        await cluster.StartAsync("hub", Stop);
        await using var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync("tenants", cancellation: Stop);
        var (keys, value) = (client.Keyspace("tenants"), Enumerable.Repeat((byte)'x', 4_000).ToArray());
        string[] prefixes = ["0/", "1/", "2/", "3/", "4/", "5/"];
        async Task WriteAsync(int rows) => await keys.CommitAsync(
            [], [.. prefixes.SelectMany(prefix => Enumerable.Range(0, rows).Select(i => Mutation.Put($"{prefix}{i}", value)))], cancellation: Stop);
        await WriteAsync(50);
        await using var running = Start(cluster, prefixes);
        string[] States() => running.HasExited
            ? throw new InvalidOperationException($"The application has ended. {running.Errors}")
            : running.Output.TrimEnd().Split('\n')[^1].Split('|');
        await running.WaitForOutputAsync("It has 50 keys. It is current.", Stop);

        await WriteAsync(Rows);

        // The tables that were refused load again side by side, and then at least one of them fits.
        var complete = $"It has {Rows} keys. It is current.";
        await Eventually.TrueAsync(
            () => States() is var states && states.Contains(complete)
                && states.All(state => state == complete || state.Contains(Full, StringComparison.Ordinal)),
            "tables that are complete or say why not", Stop, found: () => running.Output);
        Assert.Contains(States(), state => state != complete);
        Assert.Equal("", running.Errors.Trim());
    }

    /// <summary>.NET limits its heap so in a container of 128 MiB.</summary>
    private static ChildProcess Start(LiveCluster cluster, params string[] prefixes) => ChildProcess.Start(
        "SteadyWriter", "SteadyWriter", ["--table", cluster.UrlOf("hub"), "tenants", .. prefixes],
        new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "0x6000000", ["DOTNET_GCgen0size"] = "0" });
}
