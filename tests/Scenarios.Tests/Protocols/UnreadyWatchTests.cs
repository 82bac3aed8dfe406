using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a watch of any protocol leaves a node that is not ready. Method: a node that is low on disk, behind a proxy that sends only
/// new connections to another node, as a load balancer does.
/// </summary>
public sealed class UnreadyWatchTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Each_kind_of_watch_ends_or_moves_to_the_node_that_is_ready()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await cluster.RunAsync("keyspace create rows", "put rows a 1");
        await cluster.LevelAsync("eu", Stop);
        await cluster.StopAsync("eu");
        cluster.Change("eu", settings => LiveCluster.WithConsul(settings, "rows") with { MinFreeDiskBytes = long.MaxValue / 2 });
        await cluster.StartAsync("eu", Stop);
        await using var balancer = new TcpProxy(cluster.HttpPort("eu"));
        using var http = new HttpClient { BaseAddress = new($"http://{balancer.Address}") };
        using var channel = GrpcChannel.ForAddress(http.BaseAddress);
        await using var framed = TableScenario.ClientAt($"{http.BaseAddress}");
        await using var unary = new QuicksilverClient(
            new() { ConnectionString = $"{http.BaseAddress}", UseFrames = false, SecondNode = false }, TimeProvider.System, NullLoggerFactory.Instance);
        await using LiveTable<int> first = await framed.OpenAsync("rows"), second = await unary.OpenAsync("rows");
        using var lines = await OpenAsync(http, "/v1/rows?watch", "application/x-ndjson");
        using var events = await OpenAsync(http, "/v1/rows?watch", "text/event-stream");
        using var flags = await OpenAsync(http, "/flags/rows?watch", "text/event-stream");
        using var call = new Api.V1.Quicksilver.QuicksilverClient(channel).Watch(new() { Keyspace = "rows" }, cancellationToken: Stop);
        await call.ResponseStream.MoveNext(Stop);
        var key = $"http://127.0.0.1:{cluster.ConsulPort("eu")}/v1/kv/a";
        using var read = await http.GetAsync(key, Stop);
        var blocking = http.GetStringAsync($"{key}?wait=10m&index={read.Headers.GetValues("X-Consul-Index").Single()}", Stop);

        balancer.Target = cluster.HttpPort("us");
        await cluster.RunAsync("put rows a 2");

        await Task.WhenAll(new[] { lines, events, flags }.Select(stream => stream.Content.ReadAsStringAsync(Stop)).Append(blocking))
            .WaitAsync(Eventually.Deadline, Stop);
        var ended = await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.ReadAllAsync().CountAsync().AsTask().WaitAsync(Eventually.Deadline));
        Assert.Equal(StatusCode.Unavailable, ended.StatusCode);
        await Task.WhenAll(first.HasAsync("a", 2), second.HasAsync("a", 2));

        // The connections were closed too, or this request would take one of them to the old node.
        Assert.Equal("2", await http.GetStringAsync("/v1/rows/a", Stop));
    }

    private static async Task<HttpResponseMessage> OpenAsync(HttpClient http, string path, string type)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, path) { Headers = { { "Accept", type } } };
        return (await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop)).EnsureSuccessStatusCode();
    }
}
