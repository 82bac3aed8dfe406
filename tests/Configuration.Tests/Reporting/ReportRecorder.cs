using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Quicksilver.Core.Protocol;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>A proxy in front of a node, which keeps the reports that the node has accepted.</summary>
internal sealed class ReportRecorder(ReverseProxy proxy, ConcurrentQueue<ReportRequest> reports) : IAsyncDisposable
{
    public string Url => proxy.Url;

    public ReportRequest[] Reports => [.. reports];

    public static async Task<ReportRecorder> StartAsync(Node node)
    {
        var reports = new ConcurrentQueue<ReportRequest>();
        return new(await ReverseProxy.StartAsync(node, inspect: context => RecordAsync(context, reports)), reports);
    }

    private static async Task RecordAsync(HttpContext context, ConcurrentQueue<ReportRequest> reports)
    {
        if (context.Request.Path != $"{PlainCalls.Path}Report")
        {
            return;
        }

        var body = new byte[context.Request.ContentLength!.Value];
        await context.Request.Body.ReadExactlyAsync(body);
        context.Request.Body = new MemoryStream(body);
        context.Response.OnStarting(() =>
        {
            if (context.Response.StatusCode == StatusCodes.Status200OK)
            {
                reports.Enqueue(ReportRequest.Parser.ParseFrom(body));
            }

            return Task.CompletedTask;
        });
    }

    /// <summary>Its flags that are set, and then its causes.</summary>
    public static string Describe(ReportRequest report)
    {
        (string Name, bool IsSet)[] flags =
            [("healthy", report.Healthy), ("starting", report.Starting), ("crashed", report.Crashed), ("shutdown", report.Shutdown)];
        return string.Join(", ", flags.Where(flag => flag.IsSet).Select(flag => flag.Name).Concat(report.Causes));
    }

    /// <summary>Waits until the latest report has this description.</summary>
    public Task UntilAsync(string description) => Eventually.TrueAsync(
        () => Reports is [.., var last] && Describe(last) == description, description, TestContext.Current.CancellationToken,
        found: () => Reports.LastOrDefault()?.ToString() ?? "no report");

    public ValueTask DisposeAsync() => proxy.DisposeAsync();
}
