using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Quicksilver.Dashboard;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: a web application has the dashboard beside its own pages. Method: what docs/dashboard.md shows.</summary>
public sealed class ApplicationTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    [Fact]
    public async Task A_web_application_has_it_at_a_path_of_its_own()
    {
        var key = Site.Key;
        var builder = WebApplication.CreateBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();

        // snippet: dashboard of an application
        builder.Services.AddQuicksilverDashboard(options =>
        {
            options.Gateways.Add(Cluster.Gateway("hub"));
            options.Users.Add(new("operator", key));
        });

        var app = builder.Build();
        app.MapQuicksilverDashboard("/quicksilver");
        await app.StartAsync(Stop);
        // end snippet

        await using var running = app;
        using var http = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        using var entered = await http.PostAsync(new Uri("/quicksilver/signin", UriKind.Relative), new StringContent($$"""{"ticket":"{{key}}"}"""), Stop);
        Assert.Equal(HttpStatusCode.NoContent, entered.StatusCode);
        Assert.Contains("keyspaces", await http.GetStringAsync(new Uri("/quicksilver/v1", UriKind.Relative), Stop), StringComparison.Ordinal);
        using var outside = await http.GetAsync(new Uri("/v1", UriKind.Relative), Stop);
        Assert.Equal(HttpStatusCode.NotFound, outside.StatusCode);
        await app.StopAsync(Stop);
    }
}
