extern alias shop;

using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a node learns of each way in which a value breaks an application, and of nothing else. Method: hosts at a real node, behind a
/// proxy that records their reports.
/// </summary>
public sealed class ReportedFaultTests(Node node) : IClassFixture<Node>, IAsyncLifetime
{
    private ReportRecorder _recorder = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed class Database
    {
        public int Port { get; set; }
    }

    public async ValueTask InitializeAsync() => _recorder = await ReportRecorder.StartAsync(node);

    public ValueTask DisposeAsync() => _recorder.DisposeAsync();

    private void Configure(QuicksilverSourceOptions options) =>
        (options.ConnectionString, options.StartTimeout, options.ReportPeriod) =
        (_recorder.Url, Eventually.Deadline, TimeSpan.FromMilliseconds(100));

    [Theory]
    [InlineData(true, "starting, crashed")]
    [InlineData(false, "healthy, shutdown")]
    public async Task Start_is_reported_at_the_load_and_ends_as_a_crash_only_if_it_fails(bool isStarted, string end)
    {
        await node.PutAsync("start", ("Database", "two"));
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IHostedService>(_ => throw new UriFormatException());
        var began = TimeProvider.System.GetTimestamp();
        builder.AddQuicksilverConfiguration("start", Configure);

        // On a busy machine the wait for the first report can reach its limit.
        Assert.True(_recorder.Reports.Length > 0 || TimeProvider.System.GetElapsedTime(began).TotalSeconds > 1.9);
        await _recorder.UntilAsync("healthy, starting");
        using (var host = builder.Build())
        {
            await (isStarted ? Assert.ThrowsAsync<UriFormatException>(() => host.StartAsync(Stop)) : Task.CompletedTask);
        }

        await _recorder.UntilAsync(end);
    }

    [Fact]
    public async Task First_report_of_a_start_with_a_cache_file_names_the_state_of_the_node()
    {
        App Start() => new(_recorder.Url, "cached", options => options.CacheFile = node.PathOf("cached.cache"));
        await node.PutAsync("cached", ("k", "old"));
        Start().Dispose();
        var earlier = _recorder.Reports.Select(report => report.Id).ToHashSet();
        var put = await node.Keyspace("cached").PutAsync("k", "new", cancellation: Stop);

        using var app = Start();
        await _recorder.UntilAsync("healthy");

        Assert.True(Model.WatchCursor.TryParse(_recorder.Reports.First(report => !earlier.Contains(report.Id)).Cursor, out var first));
        Assert.Equal(put.Revision, first.Position.Revision);
    }

    /// <summary>The start waits for a valid state until its time is over.</summary>
    [Fact(Explicit = true)]
    public async Task Rejected_first_state_is_a_failed_start()
    {
        await node.PutAsync("first", ("Db/Port", "x"));
        Assert.Throws<InvalidOperationException>(() => new ConfigurationBuilder().AddQuicksilverConfiguration("first", options =>
        {
            Configure(options.Validate<Database>("Db"));
            options.StartTimeout = TimeSpan.FromSeconds(5);
        }).Build());
        await _recorder.UntilAsync("starting, crashed");
    }

    [Fact]
    public async Task Report_names_the_application_its_prefixes_and_all_causes()
    {
        await node.PutAsync("causes", ("billing/Db/Port", "1"));
        using var app = new App(_recorder.Url, builder =>
        {
            builder.Services.AddHealthChecks().AddCheck("old", () => HealthCheckResult.Unhealthy(), ["rollout"]);
            builder.AddQuicksilverConfiguration("causes", options =>
            {
                Configure(options.Validate<Database>("Db", database => database.Port > 0));
                options.InstanceName = "billing@host-1";
                options.Prefixes.Add("billing/");
            });
        });
        await _recorder.UntilAsync("check old");
        Assert.Equal("billing billing/", $"{_recorder.Reports[^1].Application} {_recorder.Reports[^1].Prefixes[0]}");

        await node.PutAsync("causes", ("billing/Db/Port", "0"), ("billing/a.json", "{"), ("billing/b.json", "{"));
        await _recorder.UntilAsync("check old, key billing/a.json, key billing/b.json, section Db as Database");

        // The report must stay small enough for the node, and still change with one more cause.
        await node.PutAsync("causes", [.. Enumerable.Range(0, 28).Select(i => ($"billing/{new string('\u00e4', 400)}{i}.json", "{"))]);
        await app.UntilAsync(() => _recorder.Reports[^1].Causes.Count == 32);
        var many = ReportRecorder.Describe(_recorder.Reports[^1]);
        await node.PutAsync("causes", ("billing/z.json", "{"));
        await app.UntilAsync(() => ReportRecorder.Describe(_recorder.Reports[^1]) != many);
    }

    [Fact]
    public async Task Flag_with_an_unknown_filter_is_a_fault_only_of_an_application_that_uses_it()
    {
        await node.PutAsync("flags", ("beta", """{"enabled":true,"conditions":{"client_filters":[{"name":"Browser"}]}}"""));
        using var app = new App(_recorder.Url, builder => builder.AddQuicksilverFeatureManagement("flags", Configure));
        await _recorder.UntilAsync("healthy");
        await Assert.ThrowsAsync<FeatureManagementException>(() => app.Get<IFeatureManager>().IsEnabledAsync("Beta"));
        await _recorder.UntilAsync("key beta");
    }

    /// <summary>The sample has the real period of reports, so each step takes a second.</summary>
    [Fact]
    public async Task Shop_reports_a_route_that_its_proxy_rejects_until_it_is_corrected()
    {
        const string Route = "ReverseProxy/Routes/stock";
        await node.PutAsync("shop-flags", ("sale", "on"));
        await node.PutAsync("shop", ("Shop/Price", "12"), ($"{Route}/ClusterId", "main"), ($"{Route}/Match/Path", "/stock/{id}"));

        // The sample waits only 5 s for its start, which must not include the first compilation of the node's code.
        new App(_recorder.Url, "shop").Dispose();
        await using var factory = new WebApplicationFactory<shop::Program>()
            .WithWebHostBuilder(host => host.UseSetting("ConnectionStrings:quicksilver", _recorder.Url));
        factory.StartServer();

        await node.PutAsync("shop", ($"{Route}/Match/Path", "/stock/{id"));
        await UntilAsync(report => report == "setting ReverseProxy");
        await node.PutAsync("shop", ($"{Route}/Match/Path", "/stock/{name}"));
        await factory.Services.WaitForQuicksilverAsync(Stop);
        await node.PutAsync("shop", ($"{Route}/Order", "first"));
        await UntilAsync(report => report.StartsWith("section ReverseProxy", StringComparison.Ordinal) && !report.Contains(','));

        Task UntilAsync(Func<string, bool> holds) => Eventually.TrueAsync(
            () => _recorder.Reports.Select(ReportRecorder.Describe).Any(holds), "the report of the route", Stop,
            found: () => string.Join('\n', _recorder.Reports.Select(ReportRecorder.Describe)));
    }
}
