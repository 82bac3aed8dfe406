using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>The Consul port of a node serves one keyspace. This opens a second one over the same node, for the staged keyspace.</summary>
internal static class StagedConsulPort
{
    public static async Task<string?> GetAsync(TableCluster cluster, Node node, Identity identity, string key, CancellationToken stop)
    {
        var port = new ConsulPort(Ports.Free(), KeyspaceName.Parse(Staging.Keyspace));
        var answers = new ApplicationBuilder(cluster[node].HttpServices);
        port.Map(answers, cluster[node].Engines, TimeProvider.System);

        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore();
        port.Listen(builder, cluster[node].Settings, TimeProvider.System);
        await using var server = builder.Build();
        server.Run(answers.Build());
        await server.StartAsync(stop);
        try
        {
            await using var caller = new ConsulCaller(cluster.AddressOf(node) with { Consul = port.Port }, identity);
            return await caller.GetAsync(Staging.Keyspace, key, stop);
        }
        finally
        {
            await server.StopAsync(CancellationToken.None);
        }
    }
}
