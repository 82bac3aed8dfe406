using System.Net;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: the sample does what its README shows, and its sizes are visible. Method: its process beside a cluster.</summary>
[Collection(Alone.Name)]
public sealed class EdgeProxyTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_proxy_forwards_redirects_and_blocks_by_its_tables_also_without_the_hub()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        var (address, origin) = ($"http://127.0.0.1:{Ports.Free()}", $"http://127.0.0.1:{Ports.Free()}");
        await using var proxy = ChildProcess.Start(
            "EdgeProxy", "EdgeProxy", [$"--urls={address}", $"--DemoOrigin={origin}", $"--ConnectionStrings:quicksilver={cluster.UrlOf("eu")}"]);
        await proxy.WaitForOutputAsync("Application started", Stop);
        using var http = new HttpClient(new HttpClientHandler { AllowAutoRedirect = false });
        await AnswersAsync("Shop.example", "/tea", HttpStatusCode.OK, "The origin got /shop/tea for Shop.example\n");
        await AnswersAsync("shop.example", "/sale", HttpStatusCode.MovedPermanently, "/offers");
        await AnswersAsync("blog.example", "/", HttpStatusCode.NotFound);

        using var directory = new TempDirectory();
        var tenants = await File.ReadAllTextAsync(Repository.PathOf("samples", "EdgeProxy", "tenants.csv"), Stop);
        await File.WriteAllTextAsync(directory.Sub("t.csv"), tenants.Replace("http://127.0.0.1:5021", origin, StringComparison.Ordinal), Stop);
        var import = await QsRun.StartAsync(
            "import", "edge-tenants", directory.Sub("t.csv"), "--key-column", "host", "--delete-missing", "--yes",
            "--gateway", cluster.Gateway("hub"), "--timeout", "60");
        Assert.Contains($"```text\n{import.Output}```", await File.ReadAllTextAsync(Repository.PathOf("samples", "EdgeProxy", "README.md"), Stop), StringComparison.Ordinal);
        await cluster.RunAsync("put edge-blocked 127.0.0.1 test");
        await AnswersAsync("shop.example", "/", HttpStatusCode.Forbidden);

        Assert.Equal("""{"keys":2,"bytes":24,"exact":true}""", (await http.GetStringAsync($"{cluster.UrlOf("eu")}/v1/edge-blocked?size=true", Stop)).Trim());
        Assert.Matches("""quicksilver_keyspace_keys\{.*keyspace="edge-tenants".*\} 2\b""", await http.GetStringAsync($"{cluster.UrlOf("eu")}/metrics", Stop));

        await cluster.RunAsync("delete edge-blocked 127.0.0.1");
        await cluster.LevelAsync("eu", Stop);
        await cluster.StopAsync("hub");
        await AnswersAsync("blog.example", "/a", HttpStatusCode.OK, "The origin got /blog/a for blog.example\n");

        Task AnswersAsync(string host, string path, HttpStatusCode status, string text = "") => Eventually.TrueAsync(
            async () =>
            {
                using var request = new HttpRequestMessage(HttpMethod.Get, address + path) { Headers = { Host = host } };
                using var response = await http.SendAsync(request, Stop);
                return response.StatusCode == status && $"{response.Headers.Location}{await response.Content.ReadAsStringAsync(Stop)}" == text;
            },
            $"{status} for {host}{path}", Stop, found: () => proxy.Output);
    }
}
