using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Quicksilver.Core.Protocol;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: settings and flags need only an HTTP/1.1 proxy, and one connection for both. Method: a real node behind a proxy that lists
/// its requests.
/// </summary>
public sealed class ProxiedSourceTests(Node node) : IClassFixture<Node>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Settings_load_follow_and_report_below_a_path()
    {
        await node.PutAsync("below", ("k", "old"));
        await using var proxy = await ReverseProxy.StartAsync(node, "/base");
        using var app = new App($"{proxy.Url}/", "below", options => options.InstanceName = "shop@proxied");
        Assert.Equal("old", app.Settings["k"]);

        await node.Keyspace("below").PutAsync("k", new string('x', 1_100_000), cancellation: Stop);

        await app.UntilAsync(() => app.Settings["k"]!.Length == 1_100_000);
        await node.QsAsync("readers", "below", "--wait", "60");
        Assert.All(proxy.Requests, path => Assert.StartsWith("/base/", path, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_wrong_path_is_named_with_the_status_of_the_proxy()
    {
        await using var proxy = await ReverseProxy.StartAsync(node, "/base");

        using var app = new App($"{proxy.Url}ment", "below", options => (options.Optional, options.StartTimeout) = (true, TimeSpan.Zero));

        await app.IsAsync(HealthStatus.Degraded, "status 404");
        await app.IsAsync(HealthStatus.Degraded, $"{proxy.Url}ment/");
    }

    [Fact]
    public async Task Settings_and_flags_of_one_host_share_a_connection_that_outlives_either()
    {
        await node.PutAsync("shop", ("k", "v"));
        await node.PutAsync("flags", ("sale", "off"));
        await using var proxy = await ReverseProxy.StartAsync(node);

        // The search for a second node would greet the node too.
        static void Configure(QuicksilverSourceOptions options) => (options.StartTimeout, options.SecondNode) = (Eventually.Deadline, false);
        using var app = new App(proxy.Url, builder =>
            builder.AddQuicksilverConfiguration("shop", Configure).AddQuicksilverFeatureManagement("flags", Configure));
        var greetings = proxy.Requests.TakeWhile(path => path != $"{PlainCalls.Path}Scan").Count(IsGreeting);

        HostedSource.FollowersOf(app.Get<IServiceProvider>()).First().Dispose();
        await node.PutAsync("flags", ("sale", "on"));
        await app.Get<IServiceProvider>().WaitForQuicksilverAsync(Stop);

        Assert.True(await app.Get<IFeatureManager>().IsEnabledAsync("sale"));
        Assert.Equal((true, greetings), (greetings > 0, proxy.Requests.Count(IsGreeting)));
    }

    /// <summary>Each connection starts with one. A busy machine may repeat the first.</summary>
    private static bool IsGreeting(string path) => path == $"{PlainCalls.Path}Hello";
}
