using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Local;
using Quicksilver.Model;

namespace Quicksilver.Peers.Propagation;

/// <summary>A hub of three and a region, processes of their own; put through the leader, a read that waits at the region.</summary>
internal sealed class QuicksilverPropagator(string executable, bool hasTls, TimeProvider time) : IPropagator
{
    /// <summary>Before each put, for the read to reach its node. Peers pause too, because an idle process answers more slowly.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(3);

    private LocalCluster? _cluster;
    private QuicksilverClient? _hub;
    private QuicksilverClient? _region;

    public string Way => "put at the leader, read that waits at a region";

    private string? Certificate => hasTls ? _cluster!.Administrator : null;

    public async Task StartAsync(string directory, CancellationToken stop)
    {
        _cluster = LocalCluster.Create(new() { Hubs = 3, Regions = ["eu"], Data = directory, BasePort = 21_000, Executable = executable, Tls = hasTls }, time);
        foreach (var node in _cluster.Layout.Nodes)
        {
            _cluster.Start(node.Node);
        }

        await _cluster.ReadyAsync(_cluster.Layout.Nodes.Select(node => node.Node), TimeSpan.FromSeconds(60), stop);
        var inspector = new ClusterInspector([.. _cluster.Layout.Nodes.Select(node => node.Gateway)], time, NullLoggerFactory.Instance) { Certificate = Certificate };
        var leader = (await inspector.StatusAsync(stop)).Nodes.First(node => node.RaftRole == Quicksilver.Client.RaftRole.Leader).Node.Value;
        _hub = Connect(_cluster[leader].Gateway);
        _region = Connect(_cluster["eu-0"].Gateway);
        await _hub.Catalog.CreateAsync("p", cancellation: stop);
        await _region.Keyspace("p").GetAsync("none", ReadOptions.AtLeast(_hub.Session!.Value.Position), stop);
    }

    private QuicksilverClient Connect(string gateway)
    {
        var options = new QuicksilverClientOptions { Certificate = Certificate };
        options.Gateways.Add(gateway);
        return new(options, time, NullLoggerFactory.Instance);
    }

    public async Task<(TimeSpan Acknowledged, TimeSpan Visible)> PutAsync(string key, byte[] value, CancellationToken stop)
    {
        // Nobody else writes: the next revision is this put's.
        var position = _hub!.Session!.Value.Position;
        var seen = ReadAsync(key, position with { Revision = position.Revision.Next }, stop);
        await Task.Delay(Pause, time, stop);
        var sent = time.GetTimestamp();
        await _hub.Keyspace("p").PutAsync(key, value, cancellation: stop);
        var acknowledged = time.GetElapsedTime(sent);
        return (acknowledged, time.GetElapsedTime(sent, await seen));
    }

    private async Task<long> ReadAsync(string key, LogPosition position, CancellationToken stop)
    {
        var entry = await _region!.Keyspace("p").GetAsync(key, ReadOptions.AtLeast(position), stop);
        return entry is null ? throw new InvalidOperationException($"The region does not show {key}.") : time.GetTimestamp();
    }

    public async ValueTask DisposeAsync()
    {
        await (_hub?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_region?.DisposeAsync() ?? ValueTask.CompletedTask);
        foreach (var node in _cluster?.Layout.Nodes ?? [])
        {
            await _cluster!.KillAsync(node.Node, CancellationToken.None);
        }
    }
}
