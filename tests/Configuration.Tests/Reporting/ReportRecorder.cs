using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>A proxy in front of a node, which keeps the reports that the node has accepted.</summary>
internal sealed class ReportRecorder : IAsyncDisposable
{
    private readonly ConcurrentQueue<JsonNode> _reports = new();
    private readonly WebApplication _proxy;

    private ReportRecorder(WebApplication proxy) => _proxy = proxy;

    public string Url => _proxy.Urls.Single();

    public JsonNode[] Reports => [.. _reports];

    public static async Task<ReportRecorder> StartAsync(Node node)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRouting().AddHttpForwarder();
        var recorder = new ReportRecorder(builder.Build());
        recorder._proxy.Use(recorder.RecordAsync);
        recorder._proxy.MapForwarder("/{**all}", node.Url);
        await recorder._proxy.StartAsync();
        return recorder;
    }

    private async Task RecordAsync(HttpContext context, RequestDelegate next)
    {
        if (HttpMethods.IsPost(context.Request.Method))
        {
            context.Request.EnableBuffering();
            var report = await JsonNode.ParseAsync(context.Request.Body);
            context.Request.Body.Position = 0;
            context.Response.OnStarting(() =>
            {
                if (context.Response.StatusCode == StatusCodes.Status200OK)
                {
                    _reports.Enqueue(report!);
                }

                return Task.CompletedTask;
            });
        }

        await next(context);
    }

    /// <summary>Its flags that are set, and then its causes.</summary>
    public static string Describe(JsonNode report) => string.Join(
        ", ",
        ((string[])["healthy", "starting", "crashed", "shutdown"]).Where(flag => (bool?)report[flag] == true)
            .Concat(report["causes"]?.AsArray().Select(cause => $"{cause}") ?? []));

    /// <summary>Waits until the latest report has this description.</summary>
    public Task UntilAsync(string description) => Eventually.TrueAsync(
        () => Reports is [.., var last] && Describe(last) == description, description, TestContext.Current.CancellationToken,
        found: () => Reports.LastOrDefault()?.ToJsonString() ?? "no report");

    public ValueTask DisposeAsync() => _proxy.DisposeAsync();
}
