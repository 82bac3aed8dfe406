using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Hosts;

/// <summary>Clients that know both nodes of the region eu make a get every 5 ms, while each node is stopped and started in turn.</summary>
/// <param name="keys">The size of the store. With 0, the clients read one absent key.</param>
internal sealed class RollingRestart(int keys)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(10);

    /// <summary>Between the readiness of a node and the stop of the next one: one period of a readiness probe.</summary>
    private static readonly TimeSpan Between = TimeSpan.FromSeconds(5);

    private int _seed;

    public async Task MeasureAsync(HostCluster cluster, int rounds, CancellationToken stop)
    {
        Host[] nodes = [cluster["eu-0"], cluster["eu-1"]];
        await ImportAsync(cluster, stop);
        await using var certified = SilentConnections.Connect(new() { Certificate = cluster.Certificate }, nodes.Select(node => node.Gateway));
        await using var principal = SilentConnections.Connect(new() { Credentials = cluster.Credentials }, nodes.Select(node => node.Http));
        (string Name, QuicksilverClient Client)[] clients = [("certificate", certified), ("credentials", principal)];
        await ReadAsync("warm-up", clients, Task.Delay(Idle, stop));
        for (var round = 0; round < rounds; round++)
        {
            await ReadAsync("idle", clients, Task.Delay(Idle, stop));
            await ReadAsync("restart", clients, RestartAsync());
        }

        for (var round = 0; round < rounds; round++)
        {
            await MeasureFirstSecondsAsync(cluster, nodes[1], stop);
        }

        async Task RestartAsync()
        {
            foreach (var node in nodes)
            {
                await node.Service.StopAsync();
                node.Service.Start();
                await cluster.ReadyAsync([node], stop);
                await Task.Delay(Between, stop);
            }
        }
    }

    private async Task ImportAsync(HostCluster cluster, CancellationToken stop)
    {
        if (keys == 0)
        {
            return;
        }

        var file = cluster.PathOf("rows.jsonl");
        var rows = Enumerable.Range(0, keys).Select(i => $$"""{"key":"{{KeyOf(i)}}","value":"{{KeyOf(i + 1)}} {{KeyOf(i * 7)}} {{i}}"}""");
        await File.WriteAllLinesAsync(file, rows, stop);
        await using var qs = cluster.StartQs(cluster.Hubs, ["import", HostCluster.Keyspace, file]);
        new QsResult("import", await qs.WaitAsync(stop, TimeSpan.FromHours(3)), qs.Output, qs.Errors).Success();
        await cluster.ReadyAsync(cluster.Nodes, stop);
    }

    /// <summary>The multiplication spreads consecutive numbers over all keys.</summary>
    private static string KeyOf(int number) => $"rule/{unchecked((uint)number * 2_654_435_761):x8}";

    /// <summary>New clients, in a process that is warm, connect to a node as soon as it is ready.</summary>
    private async Task MeasureFirstSecondsAsync(HostCluster cluster, Host node, CancellationToken stop)
    {
        await node.Service.StopAsync();
        node.Service.Start();
        await cluster.ReadyAsync([node], stop);
        await using var certified = SilentConnections.Connect(new() { Certificate = cluster.Certificate }, [node.Gateway]);
        await using var principal = SilentConnections.Connect(new() { Credentials = cluster.Credentials }, [node.Http]);
        (string Name, QuicksilverClient Client)[] clients = [("certificate", certified), ("credentials", principal)];

        // The first get also waits for the client's own connection.
        await Task.WhenAll(clients.Select(async one =>
        {
            var start = TimeProvider.System.GetTimestamp();
            await one.Client.Keyspace(HostCluster.Keyspace).GetAsync("k", cancellation: stop);
            Console.WriteLine($"  first get, {one.Name}: {TimeProvider.System.GetElapsedTime(start).TotalMilliseconds:0} ms");
        }));
        await ReadAsync("first 10 s", clients, Task.Delay(Idle, stop));
        await ReadAsync("later", clients, Task.Delay(Idle, stop));
        Console.WriteLine(node.Service.Log.LastOrDefault(line => line.Contains("warm", StringComparison.OrdinalIgnoreCase)));
    }

    private async Task ReadAsync(string phase, (string Name, QuicksilverClient Client)[] clients, Task until)
    {
        Console.WriteLine(string.Join('\n', await Task.WhenAll(clients.Select(one => ReadAsync($"{phase}, {one.Name}", one.Client, until)))));
        await until;
    }

    /// <summary>A get starts whether or not the last one has ended, so a pause counts for all gets that it delays.</summary>
    private async Task<string> ReadAsync(string what, QuicksilverClient client, Task until)
    {
        var (times, gets, failed) = (new ConcurrentBag<double>(), new List<Task>(), 0);
        var random = new Random(Interlocked.Increment(ref _seed));
        using var timer = new PeriodicTimer(Period);
        while (!until.IsCompleted && await timer.WaitForNextTickAsync())
        {
            gets.Add(GetAsync());
        }

        await Task.WhenAll(gets);
        var sorted = times.Order().ToList();
        return string.Create(
            CultureInfo.InvariantCulture,
            $"  {what,-24} p50 {sorted[sorted.Count / 2],6:0.0} ms, p99 {sorted[sorted.Count * 99 / 100],6:0.0} ms, maximum {sorted[^1],6:0} ms, {failed} of {gets.Count} failed");

        async Task GetAsync()
        {
            var start = TimeProvider.System.GetTimestamp();
            try
            {
                await client.Keyspace(HostCluster.Keyspace).GetAsync(KeyOf(random.Next(keys)));
            }
            catch (QuicksilverException)
            {
                Interlocked.Increment(ref failed);
            }

            times.Add(TimeProvider.System.GetElapsedTime(start).TotalMilliseconds);
        }
    }
}
