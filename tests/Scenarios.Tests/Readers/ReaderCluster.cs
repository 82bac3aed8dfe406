using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>A hub, the region eu with one node, and the region us with two. The tests of one class use it in turn.</summary>
public sealed class ReaderCluster : IAsyncLifetime
{
    internal static readonly string[] Replicas = ["eu", "us", "us-1"];

    private readonly List<NodePath> _paths = [];

    public LiveCluster Live { get; private set; } = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    internal (string Url, string Gateway) this[string node] => (Live.UrlOf(node), Live.Gateway(node));

    public async ValueTask InitializeAsync()
    {
        Live = await LiveCluster.StartAsync(Stop, proxied: true);
        Live.Add("us-1", like: "us");
        await Live.StartAsync("us-1", Stop);
    }

    internal static Task<ReaderApp> StartAppAsync(string keyspace, params (string Url, string Gateway)[] nodes) => ReaderApp.StartAsync(
        keyspace, [.. nodes.Select(node => node.Url)], $"Gateway={string.Join(',', nodes.Select(node => node.Gateway))}");

    /// <summary>The fallback is reachable only after the start. On a busy machine, a reader could otherwise start there.</summary>
    internal async Task<ReaderApp> StartWithFallbackAsync(string keyspace, (string Url, string Gateway) own, string fallback)
    {
        var path = new NodePath(Live, fallback);
        _paths.Add(path);
        path.Close();
        var app = await StartAppAsync(keyspace, own, path.Address);
        await app.Client.Catalog.FindAsync(keyspace, cancellation: Stop);
        path.Open();
        return app;
    }

    /// <summary>Returns when all nodes have the keyspace.</summary>
    internal async Task CreateAsync(string keyspace, string version = "old")
    {
        await using var writer = TableScenario.ClientAt(Live.UrlOf("hub"));
        await writer.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await WriteAsync(keyspace, version);
        await LevelAsync();
    }

    internal async Task WriteAsync(string keyspace, string version)
    {
        await using var writer = TableScenario.ClientAt(Live.UrlOf("hub"));
        await writer.Keyspace(keyspace).CommitAsync([], ReaderApp.ChangeTo(version), cancellation: Stop);
    }

    /// <summary>With the default bake, a change then stays in the first ring.</summary>
    internal async Task StageAsync(string keyspace, string rings, string bake = "1h")
    {
        await Live.RunAsync($"rollout set {keyspace} {rings} --quiet 0 --bake {bake}");
        await LevelAsync();
    }

    internal Task LevelAsync() => Task.WhenAll(Replicas.Select(node => Live.LevelAsync(node, Stop)));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_paths.Select(path => path.DisposeAsync().AsTask()));
        await Live.DisposeAsync();
    }
}
