using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: each state of a table equals the hub's at its revision. Method: seeded transactions with prefix deletes, between faults in a
/// seeded order. The hub is scanned after each write, and every state that the table publishes is compared with those scans.
/// </summary>
public sealed class TableHistoryTests
{
    private readonly List<(LogPosition At, string Rows)> _truth = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Each_state_equals_that_of_the_hub_at_its_revision(int seed)
    {
        var random = new Random(seed);
        using var directory = new TempDirectory();
        await using var cluster = LiveCluster.Create(1, proxied: false, settings => settings);
        cluster.Add("eu-1", like: "eu");
        foreach (var node in new[] { "hub", "eu", "eu-1" })
        {
            await cluster.StartAsync(node, Stop);
        }

        await cluster.RunAsync("keyspace create rows");
        await using var writer = cluster.Connect("hub");
        var keys = writer.Keyspace("rows");
        await RecordAsync(keys);
        await using var client = seed % 2 == 0
            ? TableScenario.ClientAt(cluster.UrlOf("eu"), cluster.UrlOf("eu-1"))
            : TableScenario.ClientAt(cluster.Gateway("eu"), cluster.Gateway("eu-1"));
        var states = new ConcurrentQueue<TableState<int>>();
        using var log = new LogLines();
        using var ended = new CancellationTokenSource();
        var following = new TableReader<int>(client.Readers, keys.Name, new(), (state, _, _) => states.Enqueue(state), log).RunAsync(ended.Token);

        Func<Task>[] faults = [() => LoseAsync("eu"), () => LoseAsync("eu-1"), RestoreAsync, TruncateAsync];
        random.Shuffle(faults);
        foreach (var fault in faults.Prepend(() => Task.CompletedTask))
        {
            await fault();
            await WriteAsync(keys, random);
            await Eventually.TrueAsync(
                () => states.LastOrDefault()?.Position.Covers(_truth[^1].At) == true, "a current table", Stop, 2 * Eventually.Deadline,
                () => string.Join('\n', log.Lines));
        }

        await ended.CancelAsync();
        await following;
        Assert.True(log.Has("no longer retained") && log.Has("was restored"), string.Join('\n', log.Lines));
        Assert.All(states, state => Assert.Equal(
            _truth.Last(known => state.Position.Covers(known.At)).Rows, Join(state.Select(row => $"{row.Key}={row.Value}"))));
        Assert.All(states.GroupBy(state => state.Position.History, state => state.Revision), seen => Assert.Equal(seen.Order(), seen));

        async Task LoseAsync(string node)
        {
            await Task.WhenAll(WriteAsync(keys, random), cluster.StopAsync(node));
            await WriteAsync(keys, random);
            await cluster.StartAsync(node, Stop);
        }

        async Task RestoreAsync()
        {
            await cluster.RunAsync($"backup {directory.Sub("backup")}");
            await WriteAsync(keys, random);
            await cluster.StopAsync("hub");
            Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", directory.Sub("backup"), directory.Sub("restored"))).ExitCode);
            cluster.Change("hub", settings => settings with { DataDirectory = directory.Sub("restored") });
            await cluster.StartAsync("hub", Stop);
            await RecordAsync(keys);
        }

        async Task TruncateAsync()
        {
            await Task.WhenAll(cluster.StopAsync("eu"), cluster.StopAsync("eu-1"));
            await WriteAsync(keys, random);
            cluster["hub"].Store.CutLog(cluster["hub"].Status.Position.Revision.Next, Stop);
            await Task.WhenAll(cluster.StartAsync("eu", Stop), cluster.StartAsync("eu-1", Stop));
        }
    }

    private async Task WriteAsync(IKeyspace keys, Random random)
    {
        for (var i = 0; i < 30; i++)
        {
            var names = Enumerable.Range(0, random.Next(1, 20)).Select(_ => $"{random.Next(5)}/{random.Next(30)}").Distinct();
            var mutations = names.Select(key => random.Next(4) == 0 ? Mutation.Delete(key) : Mutation.Put(key, $"{random.Next()}")).ToList();
            if (random.Next(5) == 0)
            {
                mutations.Insert(0, Mutation.DeletePrefix($"{random.Next(5)}/"));
            }

            await RecordAsync(keys, (await keys.CommitAsync([], mutations, cancellation: Stop)).Revision);
        }
    }

    /// <param name="since">By default, the start of the hub's history.</param>
    private async Task RecordAsync(IKeyspace keys, Revision? since = null)
    {
        var page = await keys.ScanPageAsync(new() { Read = ReadOptions.Linearizable }, default, Stop);
        _truth.Add((page.Position with { Revision = since ?? new(1) }, Join(page.Rows.Select(row => $"{row.Key}={row.Entry.Text}"))));
    }

    private static string Join(IEnumerable<string> rows) => string.Join(' ', rows.Order(StringComparer.Ordinal));
}
