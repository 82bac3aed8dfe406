using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a web application reports its failing requests with only the README's line, and only for a staged keyspace. Method: a real
/// host, whose reports a proxy records on their way to a real node.
/// </summary>
public sealed class FailingRequestTests(Node node) : IClassFixture<Node>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("staged", true, true, "5 2")]
    [InlineData("plain", false, true, null)]
    [InlineData("declined", true, false, null)]
    public async Task Requests_are_counted_only_where_a_rollout_uses_them(string keyspace, bool isStaged, bool reportsRequests, string? expected)
    {
        await node.PutAsync(keyspace, ("Banner", "tea"));
        await (isStaged ? node.QsAsync("rollout", "set", keyspace, "--ring", "hub") : Task.CompletedTask);
        await using var recorder = await ReportRecorder.StartAsync(node);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", recorder.Url)]);
        builder.AddQuicksilverConfiguration(keyspace, options =>
            (options.StartTimeout, options.ReportPeriod, options.ReportRequests) = (Eventually.Deadline, TimeSpan.FromMilliseconds(200), reportsRequests));
        await using var app = builder.Build();
        app.MapGet("/{number}", (int number) => number < 2 ? throw new InvalidOperationException() : "");
        await app.StartAsync(Stop);
        await MoreReportsAsync(recorder);

        using var http = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        foreach (var path in (string[])["0", "1", "2", "3", "no/such/page"])
        {
            (await http.GetAsync(new Uri(path, UriKind.Relative), Stop)).Dispose();
        }

        await MoreReportsAsync(recorder);
        string? Counted() => recorder.Reports[^1] is var last && last["requests"] is { } requests ? $"{requests} {last["failedRequests"]}" : null;
        await Eventually.TrueAsync(() => Counted() == expected, $"the counts {expected}", Stop, found: () => $"{recorder.Reports[^1]}");
    }

    private static Task MoreReportsAsync(ReportRecorder recorder)
    {
        var count = recorder.Reports.Length;
        return Eventually.TrueAsync(() => recorder.Reports.Length > count + 2, "further reports", Stop);
    }
}
