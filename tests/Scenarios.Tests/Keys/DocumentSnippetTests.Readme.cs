using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <content>The web application that the README shows.</content>
public sealed partial class DocumentSnippetTests
{
    [Fact]
    public async Task The_web_application_of_the_readme_follows_its_setting_and_its_flag()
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
}
