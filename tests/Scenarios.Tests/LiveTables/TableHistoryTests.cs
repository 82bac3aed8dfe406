using Quicksilver.Scenarios.Tests.Readers;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: each state of a table equals the hub's at its revision, none goes back, and each index equals its rows. Method: seeded
/// transactions, between faults in a seeded order. Two tables run all the time. Two others restart during the writes, from a cache
/// file that is intact, cut or foreign. Every state that a table has published is compared with a model.
/// </summary>
public sealed class TableHistoryTests(SharedCluster other)
{
    private enum CacheKind
    {
        Intact,
        Cut,
        OtherCluster,
        OtherKeyspace,
        OtherPrefix,
    }

    public static TheoryData<int> SoakSeeds => [.. Enumerable.Range(2, Soak.Rounds(1) * 3)];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task Each_state_equals_that_of_the_hub_at_its_revision() => RunAsync(seed: 1);

    [Theory(Explicit = true)]
    [MemberData(nameof(SoakSeeds))]
    public Task Each_state_equals_that_of_the_hub_with_other_seeds(int seed) => RunAsync(seed);

    private async Task RunAsync(int seed)
    {
        var (random, name) = (new Random(seed), $"history-{seed}");
        using var directory = new TempDirectory();
        await using var cluster = LiveCluster.Create(1, proxied: false, settings => settings);
        cluster.Add("eu-1", like: "eu");
        await cluster.StartAsync("hub", Stop);
        await Task.WhenAll(cluster.StartAsync("eu", Stop), cluster.StartAsync("eu-1", Stop));
        await cluster.RunAsync($"keyspace create {name}", "keyspace create unrelated", "put unrelated rows/foreign 1");
        await other.Cluster.RunAsync($"keyspace create {name}", $"put {name} rows/foreign 1");
        await using var writer = cluster.Connect("hub");
        var history = new KnownHistory(writer.Keyspace(name), new(seed));
        await history.CompareWithHubAsync();
        await history.WriteBulkAsync();

        // The tables with an even number use the HTTP ports, and the others the gateways.
        await using var path = new NodePath(cluster, "eu");
        string[][] addresses = [[path.Address.Url, cluster.UrlOf("eu-1")], [path.Address.Gateway, cluster.Gateway("eu-1")]];
        await WriteForeignFilesAsync();
        List<RecordedTable> all = [];
        RecordedTable[] steady = [Start(0, file: null), Start(1, file: null)], restarted = [Start(0, FileOf(0)), Start(1, FileOf(1))];
        try
        {
            Func<Task>[] faults = [() => LoseAsync("eu"), () => LoseAsync("eu-1"), HangAsync, RestoreAsync, TruncateAsync];
            var kinds = Enum.GetValues<CacheKind>();
            random.Shuffle(faults);
            random.Shuffle(kinds);
            await CatchUpAsync();
            for (var i = 0; i < faults.Length; i++)
            {
                // One table sleeps through the fault, and then starts from its own file.
                var (sleeper, waker) = (i % 2, 1 - (i % 2));
                await restarted[sleeper].DisposeAsync();
                await faults[i]();
                await Task.WhenAll(history.WriteAsync(), RestartAsync(sleeper, CacheKind.Intact));
                await CatchUpAsync();

                // Each load but the first finds pages at the node that are older than its start.
                await Task.WhenAll(history.WriteAsync(), RestartAsync(waker, kinds[i]));
                await CatchUpAsync();
                await Task.WhenAll(i % 2 == 0 ? history.WriteBulkAsync() : history.WriteAsync(), RestartAsync(sleeper, CacheKind.Cut));
                await CatchUpAsync();
            }
        }
        finally
        {
            await Task.WhenAll(all.Select(table => table.DisposeAsync().AsTask()));
        }

        await history.CompareWithHubAsync();
        all.ForEach(table => table.Check(history));
        Assert.All(steady, table => Assert.True(table.Log.Has("no longer retained") && table.Log.Has("was restored"), string.Join('\n', table.Log.Lines)));
        Assert.All(["It is corrupted", "It is for another keyspace"], text => Assert.True(all.Exists(table => table.Log.Has(text)), text));

        string FileOf(int port, CacheKind kind = CacheKind.Intact) => directory.Sub($"{kind}-{port}");

        RecordedTable Start(int port, string? file)
        {
            all.Add(new(TableScenario.ClientAt(addresses[port]), name, KnownHistory.Prefix, file));
            return all[^1];
        }

        Task CatchUpAsync() => Task.WhenAll(steady.Concat(restarted).Select(table => table.ReachesAsync(history.Last)));

        async Task WriteForeignFilesAsync()
        {
            await Task.WhenAll(WriteAsync(CacheKind.OtherKeyspace, "unrelated", KnownHistory.Prefix), WriteAsync(CacheKind.OtherPrefix, name, "rows/1/"));
            await other.Cluster.LevelAsync("eu", Stop);
            path.Open(other.Cluster);
            await WriteAsync(CacheKind.OtherCluster, name, KnownHistory.Prefix);
            path.Open();

            Task WriteAsync(CacheKind kind, string keyspace, string prefix) => Task.WhenAll(addresses.Select(async (nodes, port) =>
            {
                await using var table = new RecordedTable(TableScenario.ClientAt(nodes[0]), keyspace, prefix, FileOf(port, kind));
                await table.ReachesAsync(null);
            }));
        }

        async Task RestartAsync(int port, CacheKind kind)
        {
            await restarted[port].DisposeAsync();
            if (kind == CacheKind.Cut)
            {
                await using var file = File.OpenWrite(FileOf(port));
                file.SetLength(random.NextInt64(file.Length));
            }
            else if (kind != CacheKind.Intact)
            {
                File.Copy(FileOf(port, kind), FileOf(port), overwrite: true);
            }

            restarted[port] = Start(port, FileOf(port));
        }

        async Task LoseAsync(string node)
        {
            await Task.WhenAll(history.WriteAsync(), cluster.StopAsync(node));
            await history.WriteAsync();
            await cluster.StartAsync(node, Stop);
        }

        async Task HangAsync()
        {
            path.Hang();
            await history.WriteAsync();
            await Task.WhenAll(steady.Select(table => table.ReachesAsync(history.Last)));
            path.Open();
        }

        async Task RestoreAsync()
        {
            await cluster.RunAsync($"backup {directory.Sub("backup")}");
            var saved = history.Rows.ToDictionary();
            await history.WriteAsync();

            // This file has revisions that the restore loses.
            var port = Array.FindIndex(restarted, table => table.HasEnded);
            await RestartAsync(port, CacheKind.Intact);
            await CatchUpAsync();
            await restarted[port].DisposeAsync();

            await cluster.StopAsync("hub");
            Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", directory.Sub("backup"), directory.Sub("restored"))).ExitCode);
            cluster.Change("hub", settings => settings with { DataDirectory = directory.Sub("restored") });
            await cluster.StartAsync("hub", Stop);
            history.Rows = saved;
            await history.CompareWithHubAsync();
        }

        async Task TruncateAsync()
        {
            await Task.WhenAll(cluster.StopAsync("eu"), cluster.StopAsync("eu-1"));
            await history.WriteAsync();
            cluster["hub"].Store.CutLog(cluster["hub"].Status.Position.Revision.Next, Stop);

            // No node answers, so this table serves its file.
            var port = Array.FindIndex(restarted, table => !table.HasEnded);
            await RestartAsync(port, CacheKind.Intact);
            await restarted[port].ReachesAsync(null);
            await Task.WhenAll(cluster.StartAsync("eu", Stop), cluster.StartAsync("eu-1", Stop));
        }
    }
}
