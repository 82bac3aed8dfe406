using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Hosts;

/// <summary>Clients of the region eu read from its first node, until their connections go silent without being closed.</summary>
internal static class SilentConnections
{
    /// <summary>Open connections go silent and new ones work, as behind a load balancer or a NAT. Clients know one address.</summary>
    public static Task<Figures> OfOneAddressAsync(HostCluster cluster, int rounds, CancellationToken stop) => MeasureAsync(
        cluster, [cluster["eu-0"]], rounds,
        async node =>
        {
            if (await cluster.Network.SilenceConnectionsAsync(node.Place, stop) == 0)
            {
                throw new InvalidOperationException($"No client is connected to {node}.");
            }
        },
        stop);

    /// <summary>No packet reaches the node any more. Clients know the other node too.</summary>
    public static Task<Figures> OfLostHostAsync(HostCluster cluster, int rounds, CancellationToken stop) => MeasureAsync(
        cluster, [cluster["eu-0"], cluster["eu-1"]], rounds,
        node => cluster.Network.CutAsync([node.Place], [HostNetwork.Clients], stop), stop);

    private static async Task<Figures> MeasureAsync(
        HostCluster cluster, Host[] nodes, int rounds, Func<Host, Task> silence, CancellationToken stop)
    {
        var figures = new Figures();
        for (var round = 0; round < rounds; round++)
        {
            await using var certified = Connect(new() { Certificate = cluster.Certificate }, nodes.Select(node => node.Gateway));
            await using var principal = Connect(new() { Credentials = cluster.Credentials }, nodes.Select(node => node.Http));
            using var plain = new HostHttp(cluster.Certificate);
            var failures = 0;
            await using var certificate = await Caller.StartAsync(() => ReadAsync(certified), stop, periodMs: 5);
            await using var credentials = await Caller.StartAsync(() => ReadAsync(principal), stop, periodMs: 5);
            await using var http = await Caller.StartAsync(GetAsync, stop);
            failures = 0;

            var fault = TimeProvider.System.GetTimestamp();
            await silence(nodes[0]);
            figures.Add("SDK with certificate", await certificate.LongestPauseAsync(fault, stop));
            figures.Add("SDK with credentials", await credentials.LongestPauseAsync(fault, stop));
            figures.Add("HTTP/1.1", await http.LongestPauseAsync(fault, stop));
            await cluster.Network.HealAsync(stop);

            // As a script does it: the next address after a failure.
            async Task<bool> GetAsync()
            {
                var answer = await plain.GetAsync(nodes[failures % nodes.Length], $"/v1/{HostCluster.Keyspace}?key=k", Caller.Deadline);
                failures += answer.IsOk ? 0 : 1;
                return answer.IsOk;
            }
        }

        return figures;
    }

    public static QuicksilverClient Connect(QuicksilverClientOptions options, IEnumerable<string> gateways)
    {
        foreach (var gateway in gateways)
        {
            options.Gateways.Add(gateway);
        }

        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    private static async Task<bool> ReadAsync(QuicksilverClient client)
    {
        try
        {
            await client.Keyspace(HostCluster.Keyspace).GetAsync("k", ReadOptions.Eventual with { Deadline = Caller.Deadline });
            return true;
        }
        catch (QuicksilverException e) when (e.IsTransient)
        {
            return false;
        }
    }
}
