using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests.HttpPort;

/// <summary>Goal: the client works without Orleans and without credentials. Method: the HTTP port of a node without security.</summary>
public sealed class UseHttpTests(Node node, Machine machine) : IClassFixture<Node>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static QuicksilverClient Open(QuicksilverClientOptions options) =>
        new(options, TimeProvider.System, NullLoggerFactory.Instance);

    [Theory]
    [InlineData("grpc")]
    [InlineData("frames")]
    public async Task Client_reads_writes_and_watches_on_loopback_although_the_machine_has_a_proxy(string carrier)
    {
        machine.Proxies[node.Port] = new($"http://127.0.0.1:{Ports.Free()}");
        await using var client = Open(new()
        {
            UseHttp = true, Gateways = { $"127.0.0.1:{node.Port}" }, Deadline = Eventually.Deadline,
            UseFrames = carrier == "frames", RequiresFrames = carrier == "frames",
        });
        await client.Catalog.CreateAsync(carrier, cancellation: Stop);
        var keys = client.Keyspace(carrier);
        await using var watch = keys.WatchAsync(new(), Stop).GetAsyncEnumerator(Stop);
        Assert.True(await watch.MoveNextAsync());
        await keys.PutAsync("k", "v", cancellation: Stop);

        Assert.Equal("v", (await keys.GetAsync("k", cancellation: Stop))!.Text);
        while (watch.Current is not WatchEvent.Changed { Changes: [Change.Put(_, { Text: "v" })] })
        {
            Assert.True(await watch.MoveNextAsync());
        }

        machine.Proxies.TryRemove(node.Port, out _);
    }

    [Fact]
    public async Task Gateway_port_is_reported_as_the_wrong_port()
    {
        await using var client = Open(new() { UseHttp = true, Gateways = { node.Gateway }, Deadline = TimeSpan.FromMilliseconds(50) });
        async Task ReadAsync() => await client.Keyspace("plain").GetAsync("k", cancellation: Stop);
        await Eventually.TrueAsync(
            async () => (await Assert.ThrowsAsync<QuicksilverException>(ReadAsync)).Message.Contains("the HTTP port of a node without TLS"),
            "the cause", Stop);
    }

    [Fact]
    public void Certificate_is_rejected_and_not_ignored() => Assert.Contains(
        "set Credentials",
        Assert.Throws<ArgumentException>(() => Open(new() { UseHttp = true, Gateways = { node.Gateway }, Certificate = "a.pem" })).Message);
}
