using System.IO.Compression;
using Grpc.Net.Compression;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Puts the API into the web server of a node.</summary>
internal static class ApiEndpoints
{
    private const string Description = "/openapi.yaml";
    private const string Page = "docs";

    private static readonly string[] Reads = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>The routes of a node that are only read, beside the files of <see cref="Page"/>.</summary>
    private static readonly HashSet<string> ReadOnly = new(
        ["/status", "/access", "/login", Description, "/metrics", "/healthz/live", "/healthz/ready"], StringComparer.OrdinalIgnoreCase);

    /// <summary>Services of the API of a node.</summary>
    public static IServiceCollection AddQuicksilverApi(this IServiceCollection services, Func<IServiceProvider, IApiNode> node)
    {
        services.AddSingleton(node);
        services.AddSingleton<NodeAnswers>();
        services.AddSingleton<FrameApi>();
        services.AddSingleton<PlainApi>();
        services.AddHttpApi<IApiNode>();
        services.AddGrpc(options =>
        {
            options.MaxReceiveMessageSize = Limits.MaxMessageBytes;
            options.CompressionProviders =
                [new BoundedCompression(new GzipCompressionProvider(CompressionLevel.Fastest)), new BoundedCompression(new DeflateCompressionProvider(CompressionLevel.Fastest))];
            options.Interceptors.Add<GrpcErrors>();
        });
        services.AddGrpcReflection();
        return services;
    }

    /// <summary>Only what answers below <c>/v1</c> and <c>/flags</c>, for whoever has clients and is no node.</summary>
    internal static IServiceCollection AddHttpApi<TClients>(this IServiceCollection services)
        where TClients : IApiClients => services.AddFlagApi<TClients>().AddSingleton<AnswerMemory>().AddSingleton(provider =>
    {
        var clients = provider.GetRequiredService<TClients>();
        var watches = new WatchStreams(clients, provider.GetRequiredService<AnswerMemory>(), provider.GetRequiredService<IHostApplicationLifetime>(), provider.GetRequiredService<TimeProvider>());
        return new HttpApi(clients, watches, provider.GetRequiredService<AnswerMemory>(), provider.GetRequiredService<ILogger<HttpApi>>());
    });

    private static IServiceCollection AddFlagApi<TClients>(this IServiceCollection services)
        where TClients : IApiClients => services.AddSingleton<FlagCache>().AddSingleton<FlagEvents>().AddSingleton(provider => new FlagApi(
            provider.GetRequiredService<TClients>(), provider.GetRequiredService<HttpApi>(), provider.GetRequiredService<FlagCache>(), provider.GetRequiredService<FlagEvents>(),
            provider.GetRequiredService<AnswerMemory>()));

    /// <summary>HTTP below <c>/v1</c>, OFREP below <c>/flags</c> and <c>/ofrep</c>, gRPC, and a page to try it.</summary>
    public static void MapQuicksilverApi(this WebApplication app)
    {
        var node = app.Services.GetRequiredService<IApiNode>();
        var http = app.Services.GetRequiredService<HttpApi>();
        var flags = app.Services.GetRequiredService<FlagApi>();
        app.Use((context, next) => AnswerAsync(context, next, node, http, flags));
        app.UseSwaggerUI(options =>
        {
            options.SwaggerEndpoint(Description, "Quicksilver");
            options.RoutePrefix = Page;
            options.DocumentTitle = "Quicksilver API";
        });
        app.MapMethods(Description, Reads, async context =>
        {
            context.Response.ContentType = "application/yaml";
            using var text = typeof(ApiEndpoints).Assembly.GetManifestResourceStream("openapi.yaml")!;
            await text.CopyToAsync(context.Response.Body, context.RequestAborted).ConfigureAwait(false);
        });
        var answers = app.Services.GetRequiredService<NodeAnswers>();
        app.MapMethods("/status", Reads, answers.StatusAsync);
        app.MapMethods("/access", Reads, answers.AccessAsync);
        app.MapGrpcService<GrpcService>();
        app.MapGrpcService<SdkService>();
        app.MapGrpcReflectionService();
    }

    private static async Task AnswerAsync(HttpContext context, RequestDelegate next, IApiNode node, HttpApi http, FlagApi flags)
    {
        var raw = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
        var request = context.Request;

        // The path has lost its dot segments, which are part of a key.
        var isOfApi = RequestTarget.IsOfApi(raw);
        var isForMonitoring = !isOfApi && HttpRules.IsForMonitoring(request.Path);
        if (FlagApi.IsForNode(raw))
        {
            var refusal = BrowserGuard.ProblemOfHost(request, node);
            await (refusal is null ? flags.HandleAtNodeAsync(context, raw) : http.RefuseAsync(context, refusal)).ConfigureAwait(false);
        }
        else if (!isForMonitoring && BrowserGuard.ProblemOf(request, node) is { } problem)
        {
            await http.RefuseAsync(context, problem).ConfigureAwait(false);
        }
        else if (raw.StartsWith(PlainCalls.Path, StringComparison.Ordinal))
        {
            await context.RequestServices.GetRequiredService<PlainApi>().HandleAsync(context, raw[PlainCalls.Path.Length..]).ConfigureAwait(false);
        }
        else if (isOfApi)
        {
            await http.HandleAsync(context, raw).ConfigureAwait(false);
        }
        else if (raw == FrameFormat.Path)
        {
            await context.RequestServices.GetRequiredService<FrameApi>().HandleAsync(context).ConfigureAwait(false);
        }
        else if (raw == "*")
        {
            // OPTIONS, of the server as a whole.
            context.Response.StatusCode = StatusCodes.Status204NoContent;
        }
        else if (ReadOnly.Contains(request.Path.Value?.TrimEnd('/') ?? "") || request.Path.StartsWithSegments($"/{Page}"))
        {
            if (await HttpRules.IsAdmittedToReadAsync(context).ConfigureAwait(false))
            {
                await NextAsync(context, next).ConfigureAwait(false);
            }
        }
        else if (!HttpRules.IsGrpc(request))
        {
            await NextAsync(context, next).ConfigureAwait(false);
        }
        else if (isForMonitoring || await GrpcErrors.IsAdmittedAsync(context, node).ConfigureAwait(false))
        {
            await next(context).ConfigureAwait(false);
        }
    }

    /// <summary>Says in words where no route has answered.</summary>
    private static async Task NextAsync(HttpContext context, RequestDelegate next)
    {
        await next(context).ConfigureAwait(false);
        if (context.GetEndpoint() is null && context.Response is { StatusCode: StatusCodes.Status404NotFound, HasStarted: false })
        {
            var nothing = new BadRequestException(
                $"There is nothing at this path. Keys are at /v1/KEYSPACE/KEY, and /{Page} shows all operations. A proxy must pass the path on unchanged.", StatusCodes.Status404NotFound);
            await HttpApi.WriteAsync(context, ApiError.Of(nothing)!).ConfigureAwait(false);
        }
    }
}
