using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: an <c>EventSource</c>, which gives up for good at any other answer than a stream, outlives errors that pass. Method: the API over a node that fails.
/// </summary>
public sealed class EventSourceTests
{
    private const string Events = "text/event-stream";

    private readonly ApplicationLifetime _host = new(NullLogger<ApplicationLifetime>.Instance);

    private async Task<(int Status, string? Type, string RetryAfter, string Body)> WatchAsync(string accept, Func<IQuicksilverClient> open)
    {
        var node = new Node(open);
        using var body = new MemoryStream();
        var context = new DefaultHttpContext { Request = { Method = "GET", QueryString = new("?watch"), Headers = { Accept = accept } }, Response = { Body = body } };
        await new HttpApi(node, new(node, new(), _host, TimeProvider.System), new(), NullLogger<HttpApi>.Instance).HandleAsync(context, "/v1/flags?watch");
        return (context.Response.StatusCode, context.Response.ContentType, context.Response.Headers.RetryAfter.ToString(), Encoding.UTF8.GetString(body.ToArray()));
    }

    [Fact]
    public async Task Only_an_error_that_passes_is_a_stream_and_only_for_who_asks_for_events()
    {
        Assert.Equal(
            (200, Events, "", ": Too many. Wait.\nretry: 3000\n"),
            await WatchAsync(Events, () => throw new QuicksilverException(QuicksilverErrorCode.Overloaded, "Too many.\nWait.") { RetryAfter = TimeSpan.FromSeconds(3) }));
        Assert.Equal(403, (await WatchAsync(Events, () => throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, "No."))).Status);
        var other = await WatchAsync("*/*", () => throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "Not now."));
        Assert.Equal((503, "1"), (other.Status, other.RetryAfter));
    }

    [Fact]
    public async Task A_node_that_stops_before_the_first_event_says_to_come_back()
    {
        await using var client = new QuicksilverClient(new QuicksilverClientOptions { Gateways = { $"127.0.0.1:{Ports.Free()}" } }, TimeProvider.System, NullLoggerFactory.Instance);
        _host.StopApplication();
        var answer = await WatchAsync(Events, () => client);
        Assert.Equal((200, Events), (answer.Status, answer.Type));
        Assert.EndsWith("\nretry: 1000\n", answer.Body, StringComparison.Ordinal);
    }

    private sealed class Node(Func<IQuicksilverClient> open) : IApiNode
    {
        public bool IsLocal => true;

        public ValueTask<IQuicksilverClient> OpenAsync(HttpContext request, SessionToken? session, int writes) => new(open());

        public ValueTask CheckAsync(HttpContext request) => default;

        public void OnRefused(HttpContext request, string why)
        {
        }

        public ValueTask<NodeCaller> CallAsync(HttpContext request, int? writes) => throw new NotSupportedException();

        public ValueTask<(string Principal, IReadOnlyList<string> Rights)?> FindCallerAsync(HttpContext request) => throw new NotSupportedException();

        public ValueTask<NodeStatus> StatusAsync(HttpContext request) => throw new NotSupportedException();
    }
}
