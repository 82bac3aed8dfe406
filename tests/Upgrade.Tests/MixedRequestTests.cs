using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster.Tests;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: failing requests stop a change while packages and nodes of the last release run beside today's. Method: one instance with each
/// package at a node of each version. The change breaks only one of the two instances.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class MixedRequestTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task The_failures_of_each_package_stop_a_change_at_each_node()
    {
        using var build = new ReleasedBuild(Releases.Last);
        await using var cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: ["eu", "us"], under: node => node == "us-0" ? build.InPlaceOfNode : []);
        await using var admin = cluster.Connect(Eventually.Deadline, "hub-0");
        await admin.Catalog.CreateAsync(RolloutNames.Keyspace.Value, cancellation: Stop);
        var reasons = await Task.WhenAll(BreakAsync("eu", "old"), BreakAsync("us", "new"), BreakAsync("eu", "new"));

        Assert.All(reasons, reason => Assert.Contains("requests to GET / failed in ring 1", reason, StringComparison.Ordinal));

        async Task<string?> BreakAsync(string region, string broken)
        {
            var keyspace = $"{region}-{broken}";
            var node = new Uri($"http://{cluster.Nodes[$"{region}-0"].Http}");
            var rollouts = new RolloutClient(admin);
            await admin.Catalog.CreateAsync(keyspace, cancellation: Stop);
            await rollouts.OrderAsync(keyspace, new(OrderKind.Set) { Plan = new([region], TimeSpan.FromMinutes(10)) }, Stop);
            await using var old = await StartAsync(build, node, keyspace, "old");
            await using var current = await StartAsync(null, node, keyspace, "new");
            using var http = new HttpClient();
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
            for (var call = 0; call < 3_000 && await pace.WaitForNextTickAsync(Stop); call++)
            {
                (await http.GetAsync(new Uri(old.Urls.Single()), Stop)).Dispose();
                (await http.GetAsync(new Uri(current.Urls.Single()), Stop)).Dispose();
                if (call == 200)
                {
                    await admin.Keyspace(RolloutNames.Next(keyspace)).PutAsync(broken, "off", cancellation: Stop);
                }

                if ((await rollouts.ReadAsync(keyspace, ReadOptions.Session, Stop)).Reason is { } reason)
                {
                    return reason;
                }
            }

            return null;
        }
    }

    private static async Task<WebApplication> StartAsync(ReleasedBuild? build, Uri node, string keyspace, string setting)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        PackageHost.AddPackages(builder, build, node, keyspace);
        var app = builder.Build();
        app.MapGet("/", () => app.Configuration[setting] == "off" ? throw new InvalidOperationException() : "");
        await app.StartAsync(Stop);
        return app;
    }
}
