using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Load;
using Quicksilver.Local;
using Quicksilver.Model;

namespace Quicksilver.Peers;

/// <summary>A hub of three as processes of their own, without regions. Asked through its leader or through any member.</summary>
/// <param name="variant"><c>tls</c>, <c>unmerged</c>, <c>any</c> or null.</param>
internal sealed class QuicksilverPeer(string executable, string? variant, TimeProvider time) : IPeer
{
    private const string Keyspace = "peers";

    private readonly List<QuicksilverClient> _clients = [];
    private LocalCluster? _cluster;

    public string Way => variant switch
    {
        "unmerged" => "leader, one call each",
        "any" => "any member, merged",
        _ => "leader, merged",
    };

    private string? Certificate => variant == "tls" ? _cluster!.Administrator : null;

    public async Task StartAsync(string directory, CancellationToken stop)
    {
        _cluster = LocalCluster.Create(new() { Hubs = 3, Regions = [], Data = directory, BasePort = 21_000, Executable = executable, Tls = variant == "tls" }, time);
        foreach (var hub in _cluster.Hubs)
        {
            _cluster.Start(hub);
        }

        await _cluster.ReadyAsync(_cluster.Hubs, TimeSpan.FromSeconds(60), stop);
        var inspector = new ClusterInspector([.. _cluster.Layout.Nodes.Select(node => node.Gateway)], time, NullLoggerFactory.Instance) { Certificate = Certificate };
        var leader = (await inspector.StatusAsync(stop)).Nodes.First(node => node.RaftRole == Quicksilver.Client.RaftRole.Leader).Node.Value;
        _clients.AddRange(_cluster.Layout.Nodes.Where(node => variant == "any" || node.Node == leader).Select(node => Connect(node.Gateway)));
        await _clients[0].Catalog.CreateAsync(Keyspace, cancellation: stop);
    }

    private QuicksilverClient Connect(string gateway)
    {
        var options = new QuicksilverClientOptions { MergeCommits = variant != "unmerged", Certificate = Certificate };
        options.Gateways.Add(gateway);
        return new(options, time, NullLoggerFactory.Instance);
    }

    public Operation Put()
    {
        var keyspaces = _clients.ConvertAll(client => client.Keyspace(Keyspace));
        return async (random, _) =>
        {
            await keyspaces[random.Next(keyspaces.Count)].PutAsync(Key.From(Sizes.Key(random)), Sizes.Value(random), cancellation: CancellationToken.None);
            return "put";
        };
    }

    public Operation Transaction()
    {
        var keyspaces = _clients.ConvertAll(client => client.Keyspace(Keyspace));
        return async (random, _) =>
        {
            var mutations = Sizes.DistinctKeys(random).Select(key => Mutation.Put(Key.From(key), Sizes.Value(random))).ToList();
            await keyspaces[random.Next(keyspaces.Count)].CommitAsync([], mutations, cancellation: CancellationToken.None);
            return "transaction";
        };
    }

    public long LargestResidentBytes() => _cluster!.Layout.Nodes.Max(node => Sizes.ResidentBytes(node.Pid));

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }

        foreach (var hub in _cluster?.Hubs ?? [])
        {
            await _cluster!.KillAsync(hub, CancellationToken.None);
        }
    }
}
