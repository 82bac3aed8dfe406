using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Hosting;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// An application of the last release that follows a list, with a table and a watch. Only <c>build.sh</c> compiles it. It prints each state
/// of the table, and its current one for each line of input.
/// </summary>
public static class ListReader
{
    /// <param name="data">The directory of its embedded replica <c>shop-0</c>; null for a client.</param>
    public static async Task RunAsync(string gateway, string keyspace, string? data)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        if (data is null)
        {
            builder.Services.AddQuicksilverClient(options => options.Gateways.Add(gateway));
        }
        else
        {
            builder.Services.AddQuicksilverReplica(options =>
            {
                (options.NodeId, options.Region, options.DataDirectory) = ("shop-0", "eu", data);
                options.Upstreams.Add(gateway);
            });
        }

        builder.Services.AddQuicksilverTable<string>(keyspace, options => options.StartTimeout = TimeSpan.FromMinutes(1));
        using var host = builder.Build();
        await host.StartAsync();
        var table = host.Services.GetRequiredService<ITable<string>>();
        using var listener = table.OnChange(change => Say("table", change.Current));
        Say("table", table.Current);

        var watching = WatchAsync(host.Services.GetRequiredService<IQuicksilverClient>().Keyspace(keyspace));
        while (await Task.Run(Console.ReadLine) is { } question)
        {
            Say(question, table.Current);
        }

        await host.StopAsync();
    }

    private static void Say(string what, TableState<string> state) =>
        Console.WriteLine($"{what}: {string.Join(", ", state.Values.CountBy(value => value).Select(same => $"{same.Value} {same.Key}"))}");

    private static async Task WatchAsync(IKeyspace keyspace)
    {
        await foreach (var happened in keyspace.WatchAsync())
        {
            Console.WriteLine($"watch: {happened.GetType().Name}");
        }
    }
}
