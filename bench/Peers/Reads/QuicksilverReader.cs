using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Load;
using Quicksilver.Model;

namespace Quicksilver.Peers.Reads;

/// <summary>Session reads at a region, by one client with default options.</summary>
/// <param name="hasCredentials">True for a client with only a read right, at the HTTP port; false for one at the gateway.</param>
/// <param name="isControl">True for reads at the control region.</param>
internal sealed class QuicksilverReader(ReadCluster cluster, bool hasCredentials = false, bool isControl = false) : IReadPeer
{
    private readonly Key[] _keys = cluster.Keys;
    private QuicksilverClient? _region;

    public string Way => "session GetAsync and GetManyAsync at a region, one client with default options"
        + (hasCredentials ? ", TLS and credentials with a read right" : cluster.Certificate is null ? "" : ", TLS and a client certificate");

    public IReadOnlyList<int> Processes => cluster.Processes;

    private string Keyspace => isControl ? ReadCluster.ControlKeyspace : ReadCluster.Keyspace;

    public Task StartAsync(string directory, CancellationToken stop)
    {
        var node = isControl ? cluster.Control : cluster.Region;
        _region = hasCredentials ? cluster.Connect(node.Http, new() { Credentials = cluster.Credentials }) : cluster.Connect(node.Gateway, new() { Certificate = cluster.Certificate });
        return Task.CompletedTask;
    }

    public Operation Get(Func<Random, int> choose)
    {
        var keyspace = _region!.Keyspace(Keyspace);
        return async (random, _) =>
        {
            var entry = await keyspace.GetAsync(_keys[choose(random)]);
            return entry?.Value.Length == Sizes.ValueBytes ? "get" : throw ReadKeys.Wrong(entry?.Value.Length);
        };
    }

    public Operation? GetMany(Func<Random, int> choose)
    {
        var keyspace = _region!.Keyspace(Keyspace);
        return async (random, _) =>
        {
            var wanted = new Key[ReadKeys.PerCall];
            for (var i = 0; i < wanted.Length; i++)
            {
                wanted[i] = _keys[choose(random)];
            }

            var entries = await keyspace.GetManyAsync(wanted);
            for (var i = 0; i < entries.Count; i++)
            {
                if (entries[i]?.Value.Length != Sizes.ValueBytes)
                {
                    throw ReadKeys.Wrong(entries[i]?.Value.Length);
                }
            }

            return entries.Count == wanted.Length ? "multi-get" : throw new InvalidOperationException($"A multi-get ended with {entries.Count} entries.");
        };
    }

    public ValueTask DisposeAsync() => _region?.DisposeAsync() ?? ValueTask.CompletedTask;
}
