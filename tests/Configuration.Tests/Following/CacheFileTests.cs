using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: an application starts from the cache file of any release, but not from that of another cluster. Method: starts at a real node,
/// and at an address that refuses connections.
/// </summary>
public sealed class CacheFileTests(Node node) : IClassFixture<Node>
{
    private readonly string _nobody = $"http://127.0.0.1:{Ports.Free()}";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_file_of_the_first_format_opens_and_the_application_catches_up()
    {
        await node.PutAsync("first", ("app/k", "cached"));
        var file = node.PathOf("first.cache");
        await File.WriteAllBytesAsync(file, await WriteFirstFormatAsync(), Stop);
        await node.PutAsync("first", ("app/k", "new"));
        await using var network = new TcpProxy(Ports.Free());

        using var app = new App($"http://{network.Address}", "first", options =>
        {
            options.CacheFile = file;
            options.Prefixes.Add("app/");
        });

        Assert.Equal("cached", app.Settings["k"]);
        Assert.Contains("from the cache file", app.Log, StringComparison.Ordinal);
        network.Target = node.Port;
        await app.HasAsync("k", "new");
    }

    [Fact]
    public async Task A_file_is_used_only_if_one_of_its_addresses_is_still_named()
    {
        await node.PutAsync("moved", ("k", "v"));
        var file = node.PathOf("moved.cache");
        new App($"{node.Url},{_nobody}", "moved", options => options.CacheFile = file).Dispose();
        App Start(string endpoints) =>
            new(endpoints, "moved", options => (options.CacheFile, options.Optional, options.StartTimeout) = (file, true, TimeSpan.Zero));

        using App elsewhere = Start($"http://127.0.0.1:{Ports.Free()}"), same = Start(_nobody);

        Assert.Equal((null, "v"), (elsewhere.Settings["k"], same.Settings["k"]));
        Assert.Contains("written for other addresses", elsewhere.Log, StringComparison.Ordinal);
    }

    /// <summary>That format has the cursor of an HTTP watch, and no addresses.</summary>
    private async Task<byte[]> WriteFirstFormatAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { MaxResponseDrainSize = 0 });
        using var lines = new StreamReader(await http.GetStreamAsync($"{node.Url}/v1/first?watch", Stop));
        var line = JsonNode.Parse((await lines.ReadLineAsync(Stop))!)!;
        using var content = new MemoryStream();
        await using var writer = new BinaryWriter(content);
        writer.Write("Quicksilver cache 1");
        writer.Write("first&app%2F");
        writer.Write((string)line["cursor"]!);
        writer.Write((long)line["revision"]!);
        writer.Write(1);
        writer.Write("app/k");
        writer.Write(true);
        writer.Write("cached");
        writer.Write((long)line["revision"]!);
        writer.Write(SHA256.HashData(content.ToArray()));
        return content.ToArray();
    }
}
