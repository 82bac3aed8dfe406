using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc.ApplicationParts;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Testing;
using Yarp.ReverseProxy.Configuration;

namespace Quicksilver.Configuration.Tests.Operations;

/// <summary>
/// Goal: an HTTP request counts for what its developer would call the operation, and no caller can choose a name. Method: a real host of
/// each kind, some requests, and the exact counts.
/// </summary>
public sealed class EndpointOperationTests
{
    private static readonly string[] s_probes =
        ["/health", "/healthz", "/alive", "/livez", "/readyz", "/ready", "/live", "/api/health", "/metrics"];

    private static readonly Dictionary<string, Kind> s_kinds = new()
    {
        ["actions"] = new(
            AddMvc, MapActions,
            ["GET /Checkout/Show/1", "GET /CHECKOUT/show/2", "POST /Checkout/Pay", "GET /Admin/Users/Show", "GET /cart/7", "GET /No/Such"],
            [
                "GET Checkout.Show 2 0 0", "POST Checkout.Pay 1 1 0", "GET Admin.Users.Show 1 0 0", "GET /cart/{id} 1 0 0",
                "other requests 1 0 1",
            ]),
        ["pages"] = new(
            AddMvc, app => app.MapRazorPages(),
            ["GET /Cart", "GET /cart?handler=invented", "POST /Cart?handler=PAY"], ["GET /Cart 2 0 0", "POST /Cart?handler=Pay 1 1 0"]),
        ["proxy"] = new(
            AddProxy, app => app.MapReverseProxy(),
            ["GET /a tea.example", "GET /b tea.example", "GET /a cake.example", "GET /a invented.example"],
            ["GET route tea 2 2 0", "GET route cake 1 1 0", "other requests 1 0 1"]),
        ["error pages"] = new(
            AddMvc, MapErrorPages,
            ["GET /Checkout/Pay", "GET /Checkout/Refuse", "GET /No/Such", "GET /blocked", "GET /crashes", "GET /Checkout/Error"],
            ["GET Checkout.Pay 1 1 0", "GET Checkout.Refuse 1 0 1", "other requests 3 1 2", "GET Checkout.Error 1 0 0"]),
        ["methods"] = new(
            _ => { }, MapMethods,
            ["BREW /any", "STEEP /any", "BREW /get", "POST /get"], ["_OTHER /any 2 0 0", "other requests 2 0 2"]),
        ["redirects"] = new(
            _ => { }, app => app.MapGet("/{status}", (int status) => Results.StatusCode(status)),
            ["GET /302", "GET /308", "GET /304", "GET /204"], ["GET /{status} 4 0 0 2"]),
        ["health checks"] = new(
            services => services.AddHealthChecks(), app => app.MapHealthChecks("/hc"),
            ["GET /hc", "GET /a"], ["other requests 1 0 1"]),
        ["routes of probes"] = Mapped(s_probes, counted: []),
        ["routes below those of probes"] = Mapped([.. s_probes.Select(route => $"{route}/quote")]),
        ["routes that end as those of probes"] = Mapped([.. s_probes.Select(route => $"/plans{route}")]),
        ["fallback"] = new(_ => { }, app => app.MapFallback(() => ""), ["GET /a", "GET /b/c"], ["GET /{*path:nonfile} 2 0 0"]),
        ["fallback to an action"] = new(
            AddMvc, app => app.MapFallbackToController("Show", "Checkout"), ["GET /a", "GET /b/c"], ["GET Checkout.Show 2 0 0"]),
        ["fallback to a page"] = new(AddMvc, app => app.MapFallbackToPage("/Cart"), ["GET /a", "GET /b/c"], ["GET /Cart 2 0 0"]),
    };

    public static TheoryData<string> Kinds => [.. s_kinds.Keys];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Requests_count_for_their_operations(string kind)
    {
        var (add, map, requests, expected) = s_kinds[kind];
        await using var app = await CountedApp.StartAsync(add, map);
        await app.SendAsync(requests);
        await app.CountedAsync(expected);
    }

    [Fact]
    public async Task All_static_assets_are_one_operation()
    {
        using var folder = new TempDirectory();
        var assets = ((string[])["a.css", "b.css"]).Select(file => $$"""
            { "Route": "{{file}}", "AssetFile": "{{file}}", "Selectors": [], "EndpointProperties": [], "ResponseHeaders": [
              { "Name": "Content-Length", "Value": "0" }, { "Name": "Content-Type", "Value": "text/css" },
              { "Name": "ETag", "Value": "\"1\"" }, { "Name": "Last-Modified", "Value": "Mon, 01 Jan 2024 00:00:00 GMT" } ] }
            """);
        var manifest = $$"""{ "Version": 1, "ManifestType": "Publish", "Endpoints": [{{string.Join(',', assets)}}] }""";
        await File.WriteAllTextAsync(folder.Sub("assets.json"), manifest, TestContext.Current.CancellationToken);
        await using var app = await CountedApp.StartAsync(_ => { }, web => web.MapStaticAssets(folder.Sub("assets.json")));

        await app.SendAsync("HEAD /a.css", "HEAD /b.css");
        await app.CountedAsync("HEAD static assets 2 0 0");
    }

    [Fact]
    public async Task Calls_of_grpc_methods_that_do_not_exist_are_client_errors_without_an_operation()
    {
        await using var app = await CountedApp.StartAsync(all => all.AddGrpc(), web => web.MapGrpcService<Guard>(), HttpProtocols.Http2);
        using var channel = GrpcChannel.ForAddress(app.Http.BaseAddress!);
        var bytes = Marshallers.Create<byte[]>(sent => sent, received => received);
        foreach (var name in (string[])["grpc.health.v1.Health/Check", "grpc.health.v1.Health/Invented", "Invented/Check"])
        {
            var method = new Method<byte[], byte[]>(MethodType.Unary, name.Split('/')[0], name.Split('/')[1], bytes, bytes);
            await Assert.ThrowsAsync<RpcException>(async () => await channel.CreateCallInvoker().AsyncUnaryCall(method, null, default, []));
        }

        await app.CountedAsync("POST /grpc.health.v1.Health/Check 1 0 1", "other requests 2 0 2");
    }

    private static Kind Mapped(string[] routes, string[]? counted = null) => new(
        _ => { }, app => Array.ForEach(routes, route => app.MapGet(route, () => "")), [.. routes.Select(route => $"GET {route}"), "GET /a"],
        [.. (counted ?? routes).Select(route => $"GET {route} 1 0 0"), "other requests 1 0 1"]);

    private static void AddMvc(IServiceCollection services) => services.AddRazorPages().ConfigureApplicationPartManager(parts =>
    {
        parts.ApplicationParts.Add(new AssemblyPart(typeof(CartPage).Assembly));
        parts.ApplicationParts.Add(new CompiledRazorAssemblyPart(typeof(CartPage).Assembly));
    });

    private static void MapActions(WebApplication app)
    {
        app.MapControllerRoute("areas", "{area:exists}/{controller}/{action}");
        app.MapDefaultControllerRoute();
    }

    private static void MapMethods(WebApplication app)
    {
        app.Map("/any", () => "");
        app.MapGet("/get", () => "");
    }

    private static void MapErrorPages(WebApplication app)
    {
        app.UseExceptionHandler("/Checkout/Error").UseStatusCodePagesWithReExecute("/Checkout/Error");
        app.Map("/blocked", blocked => blocked.Run(context => Results.StatusCode(429).ExecuteAsync(context)));
        app.Map("/crashes", crashes => crashes.Run(_ => throw new InvalidOperationException()));
        app.UseRouting();
        MapActions(app);
    }

    /// <summary>Both routes have the same pattern. Their cluster has no destination, so they answer with 503.</summary>
    private static void AddProxy(IServiceCollection services) => services.AddReverseProxy().LoadFromMemory(
        [.. from id in (string[])["tea", "cake"]
            select new RouteConfig { RouteId = id, ClusterId = "empty", Match = new() { Hosts = [$"{id}.example"] } }],
        [new ClusterConfig { ClusterId = "empty" }]);

    private sealed record Kind(Action<IServiceCollection> Add, Action<WebApplication> Map, string[] Requests, string[] Expected);

    private sealed class Guard : Health.HealthBase
    {
        public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) =>
            throw new RpcException(new(StatusCode.PermissionDenied, ""));
    }
}
