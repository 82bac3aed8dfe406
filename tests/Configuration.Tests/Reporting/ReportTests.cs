using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: <c>qs readers</c> shows what each instance uses, and how it is. Method: hosts and requests against a real node.</summary>
public sealed class ReportTests(Node node) : IClassFixture<Node>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed class ShopOptions
    {
        public int Port { get; set; }
    }

    private sealed class Worker(Task failure) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => failure.WaitAsync(stoppingToken);
    }

    private App Start(string keyspace, Action<HostApplicationBuilder>? more = null) => new(node.Url, builder =>
    {
        builder.AddQuicksilverConfiguration(keyspace, options =>
        {
            (options.StartTimeout, options.InstanceName) = (Eventually.Deadline, "web-1");
            options.ReportPeriod = TimeSpan.FromMilliseconds(100);
            options.Prefixes.Add("app/");
            options.Validate<ShopOptions>("Shop");
        });
        more?.Invoke(builder);
    });

    private async Task<JsonNode[]> ReadersAsync(string keyspace) =>
        [.. (await node.QsAsync("readers", keyspace, "--json")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!)];

    private async Task<JsonNode> UntilAsync(string keyspace, string health, string problem = "")
    {
        JsonNode[] found = [];
        await Eventually.TrueAsync(
            async () => (found = await ReadersAsync(keyspace)) is [var one]
                && (bool)one["current"]! && $"{one["health"]}" == health && $"{one["problem"]}".Contains(problem),
            $"a current reader that is {health}", Stop, found: () => string.Join('\n', found.AsEnumerable()));
        return found[0];
    }

    private async Task<string> CursorAsync(string keyspace)
    {
        using var http = new HttpClient(new SocketsHttpHandler { MaxResponseDrainSize = 0 });
        using var lines = new StreamReader(await http.GetStreamAsync($"{node.Url}/v1/{keyspace}?watch", Stop));
        return (string)JsonNode.Parse((await lines.ReadLineAsync(Stop))!)!["cursor"]!;
    }

    private async Task<(HttpStatusCode Status, string Body)> ReportAsync(string keyspace, object report)
    {
        using var http = new HttpClient();
        using var response = await http.PostAsJsonAsync($"{node.Url}/v1/{keyspace}:report", report, Stop);
        return (response.StatusCode, (await response.Content.ReadAsStringAsync(Stop)).Trim());
    }

    [Fact]
    public async Task Application_reports_its_revision_its_health_and_its_shutdown()
    {
        await node.PutAsync("shop", ("app/Shop/Port", "1"));
        using var app = Start("shop", builder => builder.Services.AddHealthChecks()
            .AddCheck("untagged", () => HealthCheckResult.Unhealthy())
            .AddCheck(
                "port", () => new(builder.Configuration["Shop:Port"] == "2" ? HealthStatus.Unhealthy : HealthStatus.Healthy), ["rollout"]));
        Assert.Equal("web-1", $"{(await UntilAsync("shop", "healthy"))["name"]}");

        await node.PutAsync("shop", ("app/Shop/Port", "2"));
        await UntilAsync("shop", "unhealthy", "Failing health checks: port.");
        await node.PutAsync("shop", ("app/Shop/Port", "no number"));
        await UntilAsync("shop", "unhealthy", "is not applied");

        await app.Get<IHost>().StopAsync(Stop);
        Assert.Equal("no instance has reported\n", await node.QsAsync("readers", "shop"));
    }

    [Fact]
    public void Instances_report_at_common_ticks_and_within_their_period()
    {
        var (period, start) = (TimeSpan.FromSeconds(10), DateTimeOffset.UnixEpoch);
        var reports = Enumerable.Range(0, 250).Select(i => start.AddMilliseconds(i))
            .Select(now => (Now: now, Delay: StateReporter.NextAfter(period, now))).ToList();
        Assert.All(reports, report => Assert.InRange(report.Delay, period * 0.875, period));
        Assert.Equal(
            [9_000, 9_250, 9_500, 9_750, 10_000],
            reports.Select(report => (report.Now + report.Delay).ToUnixTimeMilliseconds()).Distinct().Order());
    }

    /// <summary>A watch of other keys delivers its progress after 3 s.</summary>
    [Fact(Explicit = true)]
    public async Task Reported_revision_advances_with_a_change_of_other_keys()
    {
        await node.PutAsync("wide", ("app/k", "1"));
        using var app = Start("wide");
        await node.PutAsync("wide", ("other/k", "1"));
        await UntilAsync("wide", "healthy");
    }

    [Fact(Explicit = true)]
    public async Task Running_application_moves_to_its_ring_and_its_failure_aborts_a_rollout()
    {
        await node.PutAsync("staged", ("app/Shop/Port", "1"));
        using var app = Start("staged");
        await node.QsAsync("rollout", "set", "staged", "--ring", "hub", "--quiet", "0");
        await Eventually.TrueAsync(
            async () => (await node.QsAsync("readers", "staged")).Contains("staged.ring1"), "a reader of the ring", Stop);
        await node.PutAsync("staged.next", ("app/Shop/Port", "no number"));
        await Eventually.TrueAsync(
            async () => (await node.RunQsAsync("rollout", "status", "staged")).Output.Contains("web-1"), "a hold", Stop);
        await UntilAsync("staged", "healthy");
    }

    [Fact]
    public async Task Failed_background_service_is_not_a_clean_shutdown()
    {
        await node.PutAsync("crash", ("app/k", "1"));
        var failure = new TaskCompletionSource();
        using var app = Start("crash", builder => builder.Services.AddHostedService(_ => new Worker(failure.Task)));
        await UntilAsync("crash", "healthy");
        failure.SetException(new InvalidOperationException());
        await UntilAsync("crash", "unhealthy", "Worker failed");
    }

    [Fact]
    public async Task Report_counts_only_for_the_copy_that_its_name_stands_for_and_a_foreign_one_is_rejected()
    {
        await node.PutAsync("routes", ("k", "1"));
        await node.PutAsync("routes.ring2", ("k", "1"));
        await node.PutAsync("foreign", ("k", "1"));
        var (own, ring, foreign) = (await CursorAsync("routes"), await CursorAsync("routes.ring2"), await CursorAsync("foreign"));
        Assert.Equal(
            (HttpStatusCode.OK, """{"reload":false}"""), await ReportAsync("routes", new { id = "a", cursor = own, healthy = true }));
        Assert.Equal(
            (HttpStatusCode.OK, """{"reload":true}"""),
            await ReportAsync("routes", new { id = "stray", cursor = ring }));
        await ReportAsync("routes.ring2", new { id = "b", name = "b\u001b[0m", cursor = ring, problem = "bad\nroute" });
        Assert.DoesNotContain("stray", await node.QsAsync("readers", "routes"));

        Assert.Equal(HttpStatusCode.BadRequest, (await ReportAsync("routes", new { id = "c", cursor = foreign })).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await ReportAsync("routes.ring2", new { id = "c", cursor = own })).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await ReportAsync("routes", new { id = new string('c', 65), cursor = own })).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await ReportAsync("none", new { id = "c", cursor = own })).Status);
        Assert.Equal(
            HttpStatusCode.RequestEntityTooLarge,
            (await ReportAsync("routes", new { id = "c", cursor = own, name = new string('c', 33_000) })).Status);

        await node.PutAsync("routes.ring2", ("k", "2"));
        Assert.Matches(
            @"\nhub +a +routes +\d+ +yes +healthy +\d+ s ago\nhub +b \[0m +routes.ring2 +\d+ +no +unhealthy +\d+ s ago +bad route\n$",
            await node.QsAsync("readers", "routes"));
    }

    [Fact]
    public async Task Application_moves_to_a_ring_and_back_without_a_reload_or_a_warning()
    {
        await node.PutAsync("moving", ("app/k", "1"));
        using var app = Start("moving");
        Task ReadsAsync(string copy) => Eventually.TrueAsync(
            async () => (await ReadersAsync("moving")).Any(reader => $"{reader["keyspace"]}" == copy), $"a reader of {copy}", Stop, found: () => app.Log);

        await node.QsAsync("rollout", "set", "moving", "--ring", "hub");
        await ReadsAsync("moving.ring1");
        await node.QsAsync("rollout", "off", "moving");
        await ReadsAsync("moving");

        Assert.Equal(("1", 0), (app.Settings["k"], app.Reloads));
        Assert.DoesNotContain("Cannot follow", app.Log);
    }
}
