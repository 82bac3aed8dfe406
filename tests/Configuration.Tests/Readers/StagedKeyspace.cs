using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>One cluster for the tests of what the readers of a ring report.</summary>
[CollectionDefinition(Name)]
public sealed class RingCluster : ICollectionFixture<SharedCluster>
{
    public const string Name = "rings";
}

/// <summary>A staged keyspace whose only ring is the region eu, and what the node of that region knows of its readers.</summary>
internal sealed class StagedKeyspace(LiveCluster cluster, string name)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public string Url => $"http://127.0.0.1:{cluster.HttpPort("eu")}";

    public ReaderRecord[] Records =>
        cluster["eu"].Services.GetRequiredService<NodeContext>().Readers.List(real => real.Value == $"{name}.ring1");

    public async Task CreateAsync(params (string Key, string? Value)[] rows)
    {
        await QsAsync("keyspace", "create", name);
        await CommitAsync(name, rows);
        await QsAsync("rollout", "set", name, "--ring", "eu", "--bake", "1h");
        await cluster.LevelAsync("eu", Stop);
    }

    /// <summary>Gives the ring one change. A null value deletes its key.</summary>
    public async Task PushAsync(params (string Key, string? Value)[] rows)
    {
        await CommitAsync($"{name}.next", rows);
        await QsAsync(["rollout", "push", name, .. rows.Select(row => row.Key)]);
        await cluster.LevelAsync("eu", Stop);
    }

    /// <summary>Waits until each running reader has sent a report with the ring's present state, and returns those reports.</summary>
    public async Task<ReaderRecord[]> NextReportsAsync(int readers = 1)
    {
        var (since, revision) = (TimeProvider.System.GetTimestamp(), await LatestChangeAsync());
        ReaderRecord[] running = [];
        await Eventually.TrueAsync(
            () => (running = Array.FindAll(Records, one => !one.IsShutDown)).Length == readers && running.All(one =>
                !one.IsStarting && one.Revision >= revision && one.Age + ReaderApp.Period < TimeProvider.System.GetElapsedTime(since)),
            "the next reports", Stop, found: () => string.Join('\n', Records.AsEnumerable()));
        return running;
    }

    public async Task<string> QsAsync(params string[] args)
    {
        var run = await cluster.QsAsync("hub", args);
        Assert.True(run.ExitCode == 0, run.Errors);
        return run.Errors;
    }

    private async Task<Revision> LatestChangeAsync()
    {
        var node = cluster["eu"];
        var readers = node.Services.GetRequiredService<IGrainFactory>().GetGrain<IReadersGrain>(node.Status.Node.Value);
        return (await readers.Of(KeyspaceName.Parse(name))).Changes.Single(change => change.Keyspace.Value == $"{name}.ring1").Revision;
    }

    private async Task CommitAsync(string keyspace, IEnumerable<(string Key, string? Value)> rows)
    {
        static Mutation MutationOf((string Key, string? Value) row) =>
            row.Value is null ? Mutation.Delete(row.Key) : Mutation.Put(row.Key, Encoding.UTF8.GetBytes(row.Value));

        await using var client = cluster.Connect("hub");
        await client.Keyspace(keyspace).CommitAsync([], [.. rows.Select(MutationOf)]);
    }
}
