using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Quicksilver.Client;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <content>The application that docs/getting-started.md builds, step by step.</content>
public sealed partial class DocumentSnippetTests
{
    [Fact]
    public async Task The_web_application_of_the_tutorial_follows_its_setting_and_its_flag()
    {
        await using var writer = await ConnectAsync("eu", "flags");
        await writer.Catalog.CreateAsync("shop", cancellation: Stop);
        await writer.Keyspace("flags").PutAsync("checkout", "on", cancellation: Stop);
        await writer.Keyspace("shop").PutAsync("Banner", "Welcome", cancellation: Stop);
        await Cluster.LevelAsync("eu", Stop);
        string[] args = ["--urls", "http://127.0.0.1:0", "--Logging:LogLevel:Default=None", $"--ConnectionStrings:quicksilver=http://127.0.0.1:{Cluster.HttpPort("eu")}"];

        // snippet: live setting and flag
        var builder = WebApplication.CreateBuilder(args);
        builder.AddQuicksilverConfiguration("shop");
        builder.AddQuicksilverFeatureManagement("flags");

        var app = builder.Build();
        app.MapGet("/", async (IConfiguration settings, IFeatureManager flags) =>
            await flags.IsEnabledAsync("checkout") ? settings["Banner"] : "The shop is closed.");
        await app.StartAsync(Stop);
        // end snippet

        await using var running = app;
        using var browser = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        Assert.Equal("Welcome", await ReadAsync());
        await writer.Keyspace("shop").PutAsync("Banner", "Half price today", cancellation: Stop);
        await Eventually.TrueAsync(async () => await ReadAsync() == "Half price today", "the new banner", Stop);
        await writer.Keyspace("flags").PutAsync("checkout", "off", cancellation: Stop);
        await Eventually.TrueAsync(async () => await ReadAsync() == "The shop is closed.", "a closed shop", Stop);
        await app.StopAsync(Stop);

        Task<string> ReadAsync() => browser.GetStringAsync(new Uri("/", UriKind.Relative), Stop);
    }

    [Fact]
    public async Task The_web_application_of_the_tutorial_reads_a_flag_and_sees_it_change()
    {
        await using var writer = await ConnectAsync("eu", "flags");
        await writer.Keyspace("flags").PutAsync("checkout", "on", cancellation: Stop);
        string[] args = ["--urls", "http://127.0.0.1:0", "--Logging:LogLevel:Default=None"];

        // snippet: first application
        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddQuicksilverClient(options => options.Gateways.Add(Cluster.Gateway("eu")));

        var app = builder.Build();
        app.MapGet("/", async (IQuicksilverClient client, CancellationToken cancellation) =>
        {
            var checkout = await client.Keyspace("flags").GetAsync("checkout", cancellation: cancellation);
            return checkout?.Text == "on" ? "The shop is open." : "The shop is closed.";
        });
        await app.StartAsync(Stop);
        // end snippet

        await using var running = app;
        using var browser = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        await Eventually.TrueAsync(() => ShowsAsync("The shop is open."), "an open shop", Stop);
        await writer.Keyspace("flags").PutAsync("checkout", "off", cancellation: Stop);
        await Eventually.TrueAsync(() => ShowsAsync("The shop is closed."), "a closed shop", Stop);
        await app.StopAsync(Stop);

        // No page where the cluster has not answered in the time of an application.
        async Task<bool> ShowsAsync(string text)
        {
            using var answer = await browser.GetAsync(new Uri("/", UriKind.Relative), Stop);
            return await answer.Content.ReadAsStringAsync(Stop) == text;
        }
    }

    [Fact]
    public async Task The_replica_of_the_tutorial_delivers_changes_to_its_application()
    {
        await using var writer = await ConnectAsync("eu", "flags");
        var builder = Host.CreateEmptyApplicationBuilder(null);

        // snippet: replica of the tutorial
        builder.Services.AddQuicksilverReplica(options =>
        {
            options.NodeId = "shop-0";
            options.Region = "eu";
            options.DataDirectory = _directory.Sub("shop");
            options.Upstreams.Add(Cluster.Gateway("eu"));
        });
        // end snippet

        using var host = builder.Build();
        await host.StartAsync(Stop);
        var put = await writer.Keyspace("flags").PutAsync("checkout", "on", cancellation: Stop);
        var flags = host.Services.GetRequiredService<IQuicksilverClient>().Keyspace("flags");
        await Eventually.TrueAsync(async () => (await flags.GetAsync("checkout", cancellation: Stop))?.Revision >= put.Revision, "the change in the replica", Stop);
        await host.StopAsync(Stop);
    }
}
