using System.Text;
using Microsoft.AspNetCore.Http;
using Quicksilver.Api;

namespace Quicksilver.Dashboard;

/// <summary>A request for a <see cref="Route"/>. The features of a person's request have their <c>CallerIdentity</c>.</summary>
/// <param name="raw">Path and query as the browser sent them, without the dashboard's root.</param>
internal sealed class RouteCall(HttpContext context, Route route, string raw)
{
    public HttpContext Context => context;

    public Route Route => route;

    public string Raw => raw;

    /// <summary>The caller's name for logs; empty at a route that needs no sign-in.</summary>
    public string By { get; set; } = "";

    public RequestTarget Target => field ??= RequestTarget.Parse(raw, route.Root);

    /// <summary>The first variable part of the route's path.</summary>
    public string First => Target.Keyspace!;

    /// <summary>The second one, as text; null if the path has none.</summary>
    public string? Rest => Target.Key is { } rest ? Encoding.UTF8.GetString(rest) : null;

    public CancellationToken Cancellation => context.RequestAborted;

    public static BadRequestException NotFound(string why = "There is nothing here.") => new(why, StatusCodes.Status404NotFound);

    public async Task WriteAsync(ReadOnlyMemory<byte> json)
    {
        (context.Response.ContentType, context.Response.ContentLength) = (HttpApi.Json, json.Length);
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            await context.Response.BodyWriter.WriteAsync(json, Cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Starts no stream for HEAD: it would keep the connection, on which the client sends its next request.</summary>
    public Task StreamAsync(Func<Task> stream)
    {
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            return stream();
        }

        context.Response.ContentType = HttpRules.Events;
        return Task.CompletedTask;
    }
}
