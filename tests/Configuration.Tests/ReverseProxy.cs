using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Quicksilver.Configuration.Tests;

/// <summary>An HTTP/1.1 proxy that has a node below a path, and that refuses upgrades.</summary>
internal sealed class ReverseProxy(WebApplication server, string path) : IAsyncDisposable
{
    public string Url => $"{server.Urls.Single()}{path}";

    /// <summary>The whole path of each request so far.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    /// <param name="path">Is empty, or starts with a slash.</param>
    /// <param name="inspect">Runs before a request is passed on.</param>
    public static async Task<ReverseProxy> StartAsync(Node node, string path = "", Func<HttpContext, Task>? inspect = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRouting().AddHttpForwarder();
        var server = builder.Build();
        var proxy = new ReverseProxy(server, path);
        server.Use(async (context, next) =>
        {
            proxy.Requests.Enqueue(context.Request.Path.Value!);
            if (context.Request.Headers.Upgrade.Count > 0 || !context.Request.Path.StartsWithSegments(path, out var rest))
            {
                context.Response.StatusCode = StatusCodes.Status404NotFound;
                return;
            }

            context.Request.Path = rest;
            await (inspect?.Invoke(context) ?? Task.CompletedTask);
            await next(context);
        });
        server.MapForwarder("/{**all}", node.Url);
        await server.StartAsync();
        return proxy;
    }

    public ValueTask DisposeAsync() => server.DisposeAsync();
}
