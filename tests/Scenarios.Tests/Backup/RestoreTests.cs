using System.Net;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: sessions, tags and regions get across a restore, nothing goes back to the hub before it, and dropped writes can be read. Method: a live cluster;
/// region eu has no disk space for the snapshot, so that it keeps its old data for as long as the test needs.
/// </summary>
public sealed class RestoreTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HttpClient _http = new() { Timeout = Eventually.Deadline };
    private LiveCluster _cluster = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed record Reply(HttpStatusCode Status, string Body, string? Tag, string? Session);

    private async Task<Reply> SendAsync(string node, string? put = null, string query = "", params (string Name, string? Value)[] headers)
    {
        using var request = new HttpRequestMessage(put is null ? HttpMethod.Get : HttpMethod.Put, $"http://127.0.0.1:{_cluster.HttpPort(node)}/v1/shop/price{query}");
        request.Content = put is null ? null : new StringContent(put);
        Array.ForEach(headers, header => request.Headers.TryAddWithoutValidation(header.Name, header.Value));
        using var response = await _http.SendAsync(request, Stop);
        return new(
            response.StatusCode, await response.Content.ReadAsStringAsync(Stop), response.Headers.ETag?.Tag,
            response.Headers.TryGetValues("Quicksilver-Session", out var session) ? session.Single() : null);
    }

    private async Task RestartAsync(string node, Func<Hosting.NodeSettings, Hosting.NodeSettings> change)
    {
        await _cluster.StopAsync(node);
        _cluster.Change(node, change);
        await _cluster.StartAsync(node, Stop);
    }

    [Fact]
    public async Task A_restore_keeps_sessions_voids_tags_fences_the_old_hub_and_archives_dropped_writes()
    {
        await using var cluster = _cluster = await LiveCluster.StartAsync(Stop, change: settings => LiveCluster.WithConsul(settings, "shop"));
        await using var client = cluster.Connect("eu");
        await client.Catalog.CreateAsync("shop", cancellation: Stop);
        var shop = client.Keyspace("shop");
        await shop.PutAsync("other", "kept", cancellation: Stop);
        Assert.Equal(0, (await cluster.QsAsync("hub", "backup", _directory.Sub("backup"))).ExitCode);
        var lost = await SendAsync("eu", put: "lost");
        Assert.Equal("\"3\"", lost.Tag);
        await cluster.LevelAsync("eu", Stop);
        await cluster.LevelAsync("us", Stop);

        // The new value gets the revision of the lost one.
        using var consul = new ConsulClient(cluster.ConsulPort("us"));
        var followed = consul.FollowAsync("price?raw", (await consul.GetAsync("price?raw")).Index, answer => answer.Body == "new");

        var (oldHub, us) = (cluster["hub"].Settings.DataDirectory, cluster["us"].Settings.DataDirectory);
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", _directory.Sub("backup"), _directory.Sub("new"))).ExitCode);
        await RestartAsync("eu", settings => settings with { MinFreeDiskBytes = long.MaxValue / 2 });
        await RestartAsync("hub", settings => settings with { DataDirectory = _directory.Sub("new") });
        var written = await SendAsync("hub", put: "new");
        Assert.StartsWith("\"3-ffffffff", written.Tag, StringComparison.Ordinal);

        // Sessions of either history, at a region that has the old data.
        Assert.Equal("new", (await SendAsync("eu", headers: ("Quicksilver-Session", written.Session))).Body);
        Assert.Equal("new", (await SendAsync("eu", headers: ("Quicksilver-Session", lost.Session))).Body);
        Assert.Equal("new", (await shop.GetAsync("price", cancellation: Stop))!.Text);
        var old = await SendAsync("eu", query: "?consistency=eventual", headers: ("Quicksilver-Session", written.Session));
        Assert.Equal(("lost", lost.Tag), (old.Body, old.Tag));
        var scan = new ScanOptions { PageSize = 1, Read = ReadOptions.Eventual };
        Assert.Equal(["kept", "lost"], await shop.ScanAsync(scan, Stop).Select(row => row.Entry.Text).ToListAsync(Stop));

        // First: the check of the tags writes the key again.
        await followed;
        await CheckTagsAsync(lost.Tag, written.Tag);
        await ReadDroppedWritesAsync(us);

        // The old hub comes back at its address, after the region has restarted.
        await cluster.StopAsync("eu");
        await RestartAsync("hub", settings => settings with { DataDirectory = oldHub });
        await cluster.StartAsync("eu", Stop);
        await Eventually.TrueAsync(() => File.Exists(Path.Combine(oldHub, HistoryFence.FileName)), "the fence of the old hub", Stop);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await SendAsync("eu", put: "astray", query: "?timeout=0.3")).Status);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await SendAsync("eu", query: "?consistency=linearizable&timeout=0.3")).Status);
    }

    private async Task CheckTagsAsync(string? old, string? current)
    {
        foreach (var node in new[] { "hub", "eu" })
        {
            Assert.Equal(HttpStatusCode.OK, (await SendAsync(node, headers: ("If-None-Match", old))).Status);
            Assert.Equal(HttpStatusCode.NotModified, (await SendAsync(node, headers: ("If-None-Match", current))).Status);
            Assert.Equal(HttpStatusCode.PreconditionFailed, (await SendAsync(node, headers: ("If-Match", old))).Status);
            Assert.Equal("new", (await SendAsync(node, headers: [("If-Range", old), ("Range", "bytes=1-")])).Body);
            Assert.Equal("ew", (await SendAsync(node, headers: [("If-Range", current), ("Range", "bytes=1-")])).Body);
            var refused = await SendAsync(node, put: "x", headers: ("If-Match", old));
            Assert.Equal(HttpStatusCode.PreconditionFailed, refused.Status);
            Assert.Contains("before the hub was restored", refused.Body, StringComparison.Ordinal);
        }

        var changed = await SendAsync("eu", put: "changed", headers: ("If-Match", current));
        Assert.Equal(current!.Replace("\"3-", "\"4-", StringComparison.Ordinal), changed.Tag);
        Assert.Equal("changed", (await SendAsync("eu", headers: ("Quicksilver-Session", changed.Session))).Body);
    }

    /// <summary>As docs/backup.md says.</summary>
    private async Task ReadDroppedWritesAsync(string data)
    {
        await Eventually.TrueAsync(() => Directory.GetDirectories(data, "quarantined-*").Length == 1, "the old database of us", Stop);
        var copy = Directory.CreateDirectory(Path.Combine(_directory.Sub("dropped"), "db")).FullName;
        foreach (var file in Directory.GetFiles(Directory.GetDirectories(data, "quarantined-*")[0]))
        {
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        }

        await RestartAsync("us", settings => settings with { DataDirectory = _directory.Sub("dropped"), Upstreams = [$"127.0.0.1:{Ports.Free()}"] });
        Assert.Contains("price", (await _cluster.QsAsync("us", "audit", "shop")).Output, StringComparison.Ordinal);
        Assert.Contains("lost", (await _cluster.QsAsync("us", "export", "shop")).Output, StringComparison.Ordinal);
        await _cluster.StopAsync("us");
    }

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }
}
