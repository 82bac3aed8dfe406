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
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await cluster.StopAsync("eu");
        await cluster.StopAsync("us");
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

        // .NET limits its heap so in a container of 128 MiB.
        ChildProcess Start() => ChildProcess.Start(
            "SteadyWriter", "SteadyWriter", ["--table", cluster.UrlOf("hub"), "tenants"],
            new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "0x6000000", ["DOTNET_GCgen0size"] = "0" });
        await WriteAsync("old", fitting);
        await using var running = Start();
        await running.WaitForOutputAsync($"It has {fitting} keys. It is current.", Stop);

        await WriteAsync("new", 2 * fitting);

        await running.WaitForOutputAsync(Full, Stop);
        await using var restarted = Start();
        Assert.Equal((0, ""), (await restarted.WaitAsync(Stop), restarted.Errors.Trim()));
        Assert.Contains(Full, restarted.Output, StringComparison.Ordinal);
        Assert.False(running.HasExited, running.Errors);
        if (bytes > 0)
        {
            await keys.CommitAsync([], [Mutation.DeletePrefix("new/"), Mutation.Put("last", value)], cancellation: Stop);
            await running.WaitForOutputAsync($"It has {fitting + 1} keys. It is current.", Stop);
        }
    }
}
