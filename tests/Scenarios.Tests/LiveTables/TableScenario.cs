using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>The steps that the tests of tables and of stale watches share.</summary>
internal static class TableScenario
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static async Task RunAsync(this LiveCluster cluster, params string[] lines)
    {
        foreach (var line in lines)
        {
            var run = await cluster.QsAsync("hub", line.Split(' '));
            Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        }
    }

    public static string UrlOf(this LiveCluster cluster, string node) => $"http://127.0.0.1:{cluster.HttpPort(node)}";

    public static QuicksilverClient ClientAt(params string[] addresses)
    {
        var options = new QuicksilverClientOptions { Deadline = Eventually.Deadline, ReturnAfter = TimeSpan.FromSeconds(1) };
        Array.ForEach(addresses, options.Gateways.Add);
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    public static Task<LiveTable<int>> OpenAsync(this QuicksilverClient client, string keyspace) =>
        client.Keyspace(keyspace).OpenTableAsync<int>(new() { StartTimeout = Eventually.Deadline }, Stop);

    public static Task HasAsync(this ITable<int> table, string key, int value) => Eventually.TrueAsync(
        () => table.IsLoaded && table.Current.GetValueOrDefault(key) == value, $"{key} = {value} in the table", Stop, found: () => $"{table.Problem}");

    /// <param name="text">Null waits until the table is current.</param>
    public static Task SaysAsync(this ITable<int> table, string? text) => Eventually.TrueAsync(
        () => text is null ? table.Problem is null : table.Problem?.Contains(text, StringComparison.Ordinal) == true,
        $"the problem '{text}'", Stop, found: () => $"{table.Problem}");
}
