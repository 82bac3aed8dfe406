using System.Net;
using System.Net.WebSockets;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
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

    [Fact(Explicit = true)]
    public async Task A_handled_exception_that_is_new_reaches_the_status_of_the_rollout()
    {
        await node.PutAsync("thrown", ("Banner", "tea"));
        await node.QsAsync("rollout", "set", "thrown", "--ring", "hub");
        await using var recorder = await ReportRecorder.StartAsync(node);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", recorder.Url)]);
        builder.AddQuicksilverConfiguration("thrown", options =>
            (options.StartTimeout, options.ReportPeriod) = (Eventually.Deadline, TimeSpan.FromMilliseconds(200)));
        await using var app = builder.Build();
        app.MapGet("/", (IConfiguration all) => all["Banner"] == "tea" ? Task.CompletedTask : Tearoom.Kitchen.HandleAsync(Tearoom.Kitchen.Throw));
        await app.StartAsync(Stop);
        await MoreReportsAsync(recorder);
        await MoreReportsAsync(recorder);

        await node.QsAsync("put", "thrown.next", "Banner", "coffee");

        using var http = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        var status = "";
        await Eventually.TrueAsync(
            async () =>
            {
                await http.GetStringAsync(new Uri("/", UriKind.Relative), Stop);
                status = await node.QsAsync("rollout", "status", "thrown");
                return status.Contains("to stop throwing InvalidOperationException in Tearoom.Kitchen.Throw", StringComparison.Ordinal);
            },
            "a ring that waits for the exception to stop", Stop, found: () => status);
        await node.QsAsync("rollout", "abort", "thrown");
        await app.StopAsync(Stop);
    }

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
        app.MapGet("/{number}", (int number) => number < 2 ? Tearoom.Kitchen.Throw() : Task.CompletedTask);
        app.MapGet("/healthz", () => "");
        app.UseWebSockets();
        app.MapGet("/socket", async (HttpContext call) =>
        {
            using var accepted = await call.WebSockets.AcceptWebSocketAsync();
            await accepted.ReceiveAsync(new byte[1], call.RequestAborted);
        });
        await app.StartAsync(Stop);
        await MoreReportsAsync(recorder);

        using var http = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        foreach (var path in (string[])["0", "1", "2", "3", "no/such/page", "healthz"])
        {
            (await http.GetAsync(new Uri(path, UriKind.Relative), Stop)).Dispose();
        }

        await MoreReportsAsync(recorder);
        await CountedAsync(recorder, expected);
        Assert.Equal(expected is null ? "" : "GET /{number} 4 2 0, other requests 1 0 1", OperationsOf(recorder));
        Assert.Equal(expected is not null, recorder.Reports.Any(report => $"{report}".Contains("in Tearoom.Kitchen.Throw", StringComparison.Ordinal)));

        // A WebSocket counts as answered while it is still open.
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new($"ws://{http.BaseAddress.Authority}/socket"), Stop);
        await CountedAsync(recorder, expected is null ? null : "6 2");
    }

    [Fact]
    public async Task Failures_of_grpc_calls_and_grain_calls_are_counted()
    {
        await node.PutAsync("calls", ("Banner", "tea"));
        await node.QsAsync("rollout", "set", "calls", "--ring", "hub");
        await using var recorder = await ReportRecorder.StartAsync(node);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(server => server.Listen(IPAddress.Loopback, 0, port => port.Protocols = HttpProtocols.Http2));
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", recorder.Url)]);
        builder.AddQuicksilverConfiguration("calls", options =>
            (options.StartTimeout, options.ReportPeriod) = (Eventually.Deadline, TimeSpan.FromMilliseconds(200)));
        builder.UseOrleans(silo => silo.UseLocalhostClustering(Ports.Free(), Ports.Free()));
        builder.Services.AddGrpc();
        await using var app = builder.Build();
        app.MapGrpcService<Checks>();
        var hanging = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        app.MapGet("/hangs", (CancellationToken aborted) =>
        {
            hanging.SetResult();
            return new TaskCompletionSource().Task.WaitAsync(aborted);
        });
        await app.StartAsync(Stop);
        await MoreReportsAsync(recorder);

        // The failure of another host in this process is not the application's.
        await using (var other = await StartOtherHostAsync())
        {
            using var toOther = GrpcChannel.ForAddress(other.Urls.Single());
            await Assert.ThrowsAsync<RpcException>(() => new Health.HealthClient(toOther).CheckAsync(new() { Service = "throws" }).ResponseAsync);
        }

        using var channel = GrpcChannel.ForAddress(app.Urls.Single());
        foreach (var service in (string[])["works", "throws", "absent"])
        {
            await Record.ExceptionAsync(() => new Health.HealthClient(channel).CheckAsync(new() { Service = service }, cancellationToken: Stop).ResponseAsync);
        }

        await CountedAsync(recorder, "3 1");
        var grain = app.Services.GetRequiredService<IGrainFactory>().GetGrain<IDivisionGrain>(0);
        Assert.Equal(3, await grain.Divide(6, 2));
        await Assert.ThrowsAsync<DivideByZeroException>(() => grain.Divide(6, 0));
        await CountedAsync(recorder, "5 2");
        Assert.Equal("IDivisionGrain.Divide 2 1 0, POST /grpc.health.v1.Health/Check 3 1 1", OperationsOf(recorder));

        // A caller that gives up has got no answer.
        using var impatient = new CancellationTokenSource();
        using var http = new HttpClient { DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        var waiting = http.GetAsync(new Uri($"{app.Urls.Single()}/hangs"), impatient.Token);
        await hanging.Task.WaitAsync(Stop);
        await impatient.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        await CountedAsync(recorder, "6 3");
        await app.StopAsync(Stop);
    }

    private static async Task<WebApplication> StartOtherHostAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(server => server.Listen(IPAddress.Loopback, 0, port => port.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        var other = builder.Build();
        other.MapGrpcService<Checks>();
        await other.StartAsync(Stop);
        return other;
    }

    private static Task CountedAsync(ReportRecorder recorder, string? expected)
    {
        string? Counted() => recorder.Reports[^1] is { Requests: > 0 } last ? $"{last.Requests} {last.FailedRequests}" : null;
        return Eventually.TrueAsync(() => Counted() == expected, $"the counts {expected}", Stop, found: () => $"{recorder.Reports[^1]}");
    }

    private static string OperationsOf(ReportRecorder recorder) => string.Join(", ", recorder.Reports
        .SelectMany(report => report.Operations).GroupBy(one => one.Name)
        .Select(all => $"{all.Key} {all.Sum(one => one.Requests)} {all.Sum(one => one.Failed)} {all.Sum(one => one.ClientErrors)}")
        .Order(StringComparer.Ordinal));

    private static Task MoreReportsAsync(ReportRecorder recorder)
    {
        var count = recorder.Reports.Length;
        return Eventually.TrueAsync(() => recorder.Reports.Length > count + 2, "further reports", Stop);
    }

    private sealed class Checks : Health.HealthBase
    {
        public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) => request.Service switch
        {
            "works" => Task.FromResult(new HealthCheckResponse()),
            "absent" => throw new RpcException(new(StatusCode.NotFound, "")),
            _ => throw new InvalidOperationException(),
        };
    }
}

public interface IDivisionGrain : IGrainWithIntegerKey
{
    Task<int> Divide(int number, int divisor);
}

public sealed class DivisionGrain : Grain, IDivisionGrain
{
    public Task<int> Divide(int number, int divisor) => Task.FromResult(number / divisor);
}
