using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: with default options, a change that breaks one operation stops at the canary, and the hold names that operation. Method: real
/// applications in the canary and in a region without a ring, most of whose requests go to a route that works.
/// </summary>
public sealed class BrokenOperationTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_route_that_throws_one_that_hangs_and_a_grain_method_that_fails_are_named_by_their_holds()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await Task.WhenAll(
            BreakAsync(cluster, "throws", "GET /throws/{user}"), BreakAsync(cluster, "hangs", "GET /hangs/{user}"),
            BreakAsync(cluster, "divides", "IDivisionGrain.Divide"));
    }

    private static async Task BreakAsync(LiveCluster cluster, string keyspace, string operation)
    {
        await cluster.QsAsync("hub", "keyspace", "create", keyspace);
        await cluster.QsAsync("hub", "put", keyspace, "Broken", "false");
        await cluster.QsAsync("hub", "rollout", "set", keyspace, "--ring", "eu");
        await using var canary = await StartAsync(cluster.HttpPort("eu"), keyspace);
        await using var control = await StartAsync(cluster.HttpPort("us"), keyspace);
        using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        Task<QsRun>? rollout = null;
        for (var call = 0; rollout?.IsCompleted != true && await pace.WaitForNextTickAsync(Stop); call++)
        {
            var path = call % 10 == 0 ? $"{keyspace}/{call}" : "works";
            _ = http.GetAsync(new Uri($"{canary.Urls.Single()}/{path}"), Stop);
            _ = http.GetAsync(new Uri($"{control.Urls.Single()}/{path}"), Stop);
            if (call == 1_000)
            {
                await cluster.QsAsync("hub", "put", $"{keyspace}.next", "Broken", "true");
                rollout = cluster.QsAsync("hub", "rollout", "wait", keyspace);
            }
        }

        var held = (await rollout!).Errors;
        TestContext.Current.TestOutputHelper?.WriteLine((await cluster.QsAsync("hub", "rollout", "status", keyspace)).Output);
        Assert.Contains($"requests to {operation} failed in ring 1", held, StringComparison.Ordinal);
        Assert.Contains("in regions without the change)", held, StringComparison.Ordinal);
        Assert.Equal("false", control.Configuration["Broken"]);
        await Task.WhenAll(canary.StopAsync(Stop), control.StopAsync(Stop));
    }

    private static async Task<WebApplication> StartAsync(int port, string keyspace)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", $"http://127.0.0.1:{port}")]);
        builder.AddQuicksilverConfiguration(keyspace, options => options.StartTimeout = Eventually.Deadline);
        builder.UseOrleans(silo => silo.UseLocalhostClustering(Ports.Free(), Ports.Free()));
        var app = builder.Build();
        bool IsBroken() => app.Configuration.GetValue<bool>("Broken");

        app.MapGet("/works", () => "");
        app.MapGet("/throws/{user}", () => IsBroken() ? throw new InvalidOperationException() : "");
        app.MapGet("/hangs/{user}", () => IsBroken() ? new TaskCompletionSource().Task.WaitAsync(app.Lifetime.ApplicationStopping) : Task.CompletedTask);

        // The route hides the failure of its grain.
        var grains = app.Services.GetRequiredService<IGrainFactory>();
        app.MapGet("/divides/{user}", async () =>
            await Record.ExceptionAsync(() => grains.GetGrain<IDivisionGrain>(0).Divide(1, IsBroken() ? 0 : 1)) is null);
        await app.StartAsync(Stop);
        return app;
    }
}
