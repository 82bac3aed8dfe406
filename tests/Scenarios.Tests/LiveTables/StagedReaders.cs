using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Hosting;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A secured cluster, and each kind of client in its region eu, for the keyspaces whose names end in <c>-staged</c>.</summary>
public sealed class StagedReaders : IAsyncLifetime
{
    private readonly AuditedCluster _secured = new();

    public LiveCluster Cluster => _secured.Cluster;

    /// <summary>At the hub, so that no reader knows of its writes.</summary>
    public QuicksilverClient Writer { get; private set; } = null!;

    public Dictionary<string, IQuicksilverClient> Clients { get; } = [];

    public async ValueTask InitializeAsync()
    {
        await _secured.InitializeAsync();
        Writer = Connect(new() { Gateways = { Cluster.Gateway("hub") }, Certificate = _secured.Certificate });
        Clients["gateway"] = Connect(new() { Gateways = { Cluster.Gateway("eu") }, Certificate = _secured.Certificate });
        foreach (var (name, right) in new[] { ("whole", "*-staged"), ("prefix", "*-staged/a/") })
        {
            await File.WriteAllTextAsync(_secured.PathOf(name), await RunAsync($"access add {name} --read {right}"));
            await Cluster.LevelAsync("eu", CancellationToken.None);
            Clients[name] = Connect(new() { Gateways = { _secured.HttpPort("eu") }, Credentials = _secured.PathOf(name) });
        }

        Clients["older node"] = new ObservedLink((QuicksilverClient)Clients["whole"]).NewClient();
        var options = new QuicksilverReplicaOptions
        {
            NodeId = "admin-0", Region = "eu", DataDirectory = _secured.PathOf("replica"), Certificate = _secured.Certificate,
            Upstreams = { Cluster.Gateway("hub") }, Keyspaces = { "*-staged" }, StartTimeout = Eventually.Deadline, ReportState = false,
        };
        var replica = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
        await replica.StartAsync(CancellationToken.None);
        Clients["embedded"] = replica;
    }

    public async Task<string> RunAsync(string line)
    {
        var run = await Cluster.QsAsync("hub", [.. line.Split(' '), "--certificate", _secured.Certificate]);
        Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        return run.Output;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in Clients.Values.Append(Writer).OfType<IAsyncDisposable>())
        {
            await client.DisposeAsync();
        }

        await _secured.DisposeAsync();
    }

    private static QuicksilverClient Connect(QuicksilverClientOptions options)
    {
        (options.Deadline, options.ReportState) = (Eventually.Deadline, false);
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }
}
