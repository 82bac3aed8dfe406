using Quicksilver.Local;

namespace Quicksilver.Peers.Reads;

/// <summary>The clusters of one run. Peers that differ only in their client read the same one, which is filled once.</summary>
internal sealed class ReadClusters(BenchOptions options, ReadKeys keys, TimeProvider time) : IAsyncDisposable
{
    private readonly Dictionary<(bool IsOther, bool Tls), ReadCluster> _clusters = [];

    /// <summary>The cluster of a peer; the first call starts and fills it.</summary>
    public async Task<ReadCluster> OfAsync(string peer, CancellationToken stop)
    {
        var kind = (IsOther: BenchOptions.IsOther(peer), Tls: PeerKind.HasTls(peer));
        if (!_clusters.TryGetValue(kind, out var cluster))
        {
            var layout = new ClusterOptions
            {
                Hubs = 1, Regions = ["eu", "control"], Data = Path.Combine(options.Data, $"cluster-{_clusters.Count}"), BasePort = 21_000 + (20 * _clusters.Count),
                Tls = kind.Tls, Executable = options.NodeOf(peer),
            };
            _clusters[kind] = cluster = new(LocalCluster.Create(layout, time), keys, time);
            await cluster.StartAsync(stop);
        }

        return cluster;
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_clusters.Values.Select(cluster => cluster.DisposeAsync().AsTask()));
}
