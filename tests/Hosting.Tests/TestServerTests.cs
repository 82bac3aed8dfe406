using System.Net.Sockets;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: the tests of an application get a real hub that they can seed, stop and restart. Method: the server, read over HTTP as applications do.</summary>
public sealed class TestServerTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Server_has_the_metrics_of_a_node()
    {
        await using var server = await QuicksilverTestServer.StartAsync(Stop);
        using var http = new HttpClient { BaseAddress = server.Endpoint };

        Assert.Contains("# TYPE quicksilver_", await http.GetStringAsync("/metrics", Stop), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_is_seeded_keeps_data_and_ports_across_a_restart_and_leaves_nothing()
    {
        // snippet: test-server
        await using var server = await QuicksilverTestServer.StartAsync();
        await server.SeedAsync("shop", new Dictionary<string, string> { ["base/Title"] = "Tea" });

        using var http = new HttpClient { BaseAddress = server.Endpoint };
        Assert.Equal("Tea", await http.GetStringAsync("/v1/shop/base/Title"));

        await server.StopAsync();
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync("/v1/shop/base/Title"));

        await server.RestartAsync();
        Assert.Equal("Tea", await http.GetStringAsync("/v1/shop/base/Title"));
        // end snippet

        using var files = new TempDirectory();
        await File.WriteAllTextAsync(files.Sub("appsettings.json"), """{ "Shop": { "Port": 80, }, } // by hand""", Stop);
        await File.WriteAllTextAsync(files.Sub(".env.prod"), "Shop__Port=443\r\n", Stop);
        var first = await server.SeedFileAsync("shop", files.Sub("appsettings.json"), "base/", Stop);
        var second = await server.SeedFileAsync("shop", files.Sub(".env.prod"), "prod/", Stop);
        Assert.Equal(
            [("base/Shop/Port", "80", first), ("prod/Shop__Port", "443", second)],
            await server.Client.Keyspace("shop").ScanAsync(cancellation: Stop).Where(row => row.Entry.Text != "Tea")
                .Select(row => (row.Key.ToString(), row.Entry.Text, row.Entry.Revision)).ToListAsync(Stop));

        await server.StopAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(() => server.SeedAsync("shop", [], Stop));
        await server.DisposeAsync();
        Assert.False(Directory.Exists(server.DataDirectory));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => server.RestartAsync(Stop));
    }

    [Fact]
    public void Leased_port_is_locked_while_nothing_listens()
    {
        using var lease = new PortLease();
        var port = lease.Take();
        Assert.Throws<SocketException>(() => new UdpClient(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, port)).Dispose());
    }
}
