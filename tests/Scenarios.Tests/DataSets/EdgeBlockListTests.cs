using System.Net;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the sample blocks exactly the addresses and ranges of its list. Method: its process gets requests whose
/// forwarded header names a caller at the edge of a range.
/// </summary>
[Collection(Alone.Name)]
public sealed class EdgeBlockListTests
{
    private static readonly string[] s_keys =
    [
        "192.0.2.0/24", "192.0.2.16/28", "192.0.2.0", "198.51.100.77/30", "203.0.113.7", "::ffff:203.0.113.64/126",
        "2001:db8:1::/48", "2001:0DB8:0:0::7", "::/8",
    ];

    private static readonly string[] s_invalidKeys = ["10.1", "012.0.0.2", "10.0.0.3/33", "10.0.0.4/", "::/-1", "example"];

    private static readonly string[] s_blocked =
    [
        "192.0.2.0", "192.0.2.32", "192.0.2.255", "::ffff:192.0.2.9", "198.51.100.76", "198.51.100.79", "203.0.113.7",
        "::ffff:203.0.113.7", "203.0.113.67", "2001:db8:1::", "2001:db8:1:ffff:ffff:ffff:ffff:ffff", "2001:db8::7", "::2",
    ];

    private static readonly string[] s_allowed =
    [
        "192.0.1.255", "192.0.3.0", "::ffff:192.0.3.0", "198.51.100.75", "198.51.100.80", "203.0.113.8", "203.0.113.68",
        "2001:db8:2::", "2001:db8::8", "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4",
    ];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_proxy_blocks_ranges_from_its_first_request_on_and_follows_their_changes()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await cluster.RunAsync("keyspace create edge-tenants");
        await cluster.RunAsync("keyspace create edge-redirects");
        await cluster.RunAsync("keyspace create edge-blocked");
        using var directory = new TempDirectory();
        await File.WriteAllLinesAsync(directory.Sub("list"), [.. s_keys, .. s_invalidKeys], Stop);
        await cluster.RunAsync($"import edge-blocked {directory.Sub("list")} --format list");
        var address = $"http://127.0.0.1:{Ports.Free()}";
        await using var proxy = ChildProcess.Start(
            "EdgeProxy", "EdgeProxy",
            [
                $"--urls={address}", "--DemoOrigin=", "--ForwardedHeaders_Enabled=true",
                $"--ConnectionStrings:quicksilver={cluster.UrlOf("hub")}",
            ]);
        await proxy.WaitForOutputAsync("Application started", Stop);
        using var http = new HttpClient();

        await Assert.AllAsync(s_blocked, async caller => Assert.True(await IsBlockedAsync(caller)));
        await Assert.AllAsync(s_allowed, async caller => Assert.False(await IsBlockedAsync(caller)));
        await proxy.WaitForOutputAsync($"{s_invalidKeys.Length} keys of edge-blocked block nothing", Stop);

        await cluster.RunAsync("delete edge-blocked 192.0.2.0/24");
        await cluster.RunAsync("put edge-blocked ::/0 all");
        await Eventually.TrueAsync(() => IsBlockedAsync("2001:db8:2::"), "the block of all IPv6 addresses", Stop);
        Assert.True(await IsBlockedAsync("192.0.2.31"));
        Assert.False(await IsBlockedAsync("192.0.2.32"));

        async Task<bool> IsBlockedAsync(string caller)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, address);
            request.Headers.Add("X-Forwarded-For", caller);
            using var response = await http.SendAsync(request, Stop);
            Assert.True(response.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.NotFound, proxy.Output);
            return response.StatusCode == HttpStatusCode.Forbidden;
        }
    }
}
