using System.Text;
using Quicksilver.Local;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Copies.ScaleCluster;

namespace Quicksilver.Copies;

/// <summary>Import, backup and a new region of one build, next to the hub and far from it. Both go through a proxy, so that both pay for it.</summary>
internal sealed class FarJobs(ScaleCluster cluster, TcpProxy link, TimeSpan roundTrip, long keys, CancellationToken stop)
{
    public static readonly JsonRows Rows = new(IsShort: false);

    private const string Region = "eu-0";

    private int _backups;

    private string Backup => Path.Combine(cluster.Nodes.Data, $"backup-{_backups}");

    /// <param name="kills">Also measures what is repeated after a restart.</param>
    public static async Task RunAsync(string checkout, string directory, long keys, TimeSpan roundTrip, bool kills, CancellationToken stop)
    {
        await using var cluster = new ScaleCluster(checkout, directory, ["eu"], stop);
        await using var link = new TcpProxy(ClusterLayout.Port(cluster.Gateway));
        var jobs = new FarJobs(cluster, link, roundTrip, keys, stop);
        await cluster.StartAsync(Hub);
        await cluster.QsAsync(["keyspace", "create", Keyspace]);
        await jobs.ImportAsync();
        await jobs.CopyAsync(kills);
    }

    /// <summary>Keys a second that a store applies alone, in the transactions of an import.</summary>
    public static double ApplyRate(string directory, long keys)
    {
        using var hub = new HubStore(directory, options: new() { Node = NodeId.Parse(Hub), BlockCacheBytes = 256 << 20 });
        var applying = TimeSpan.Zero;
        for (long first = 0; first < keys; first += 500)
        {
            var command = hub.Commands.Transaction(
                HubStore.Flags,
                [.. Enumerable.Range(0, 500).Select(i => Mutation.Put(JsonRows.Key(first + i), Encoding.UTF8.GetBytes(Rows.Value(first + i))))]);
            var start = TimeProvider.System.GetTimestamp();
            hub.ApplyOne(command);
            applying += TimeProvider.System.GetElapsedTime(start);
        }

        return keys / applying.TotalSeconds;
    }

    private void Set(bool isFar) => link.Set(ProxyMode.Open, ProxyMode.Open, isFar ? roundTrip / 2 : default);

    private async Task CompareAsync(string job, Func<bool, Task<double>> run)
    {
        Set(isFar: false);
        var near = await run(false);
        Set(isFar: true);
        var far = await run(true);
        Console.WriteLine($"{job}: near {near:0.0} s, far {far:0.0} s, ratio {far / near:0.00}");
    }

    private string WriteFile(long first, long count)
    {
        var path = Path.Combine(cluster.Nodes.Data, "rows.ndjson");
        Rows.Write(File.Create(path), first, count);
        return path;
    }

    /// <summary>Two fifths of the keys directly, a fifth beside single puts, and a fifth each near and far.</summary>
    private async Task ImportAsync()
    {
        var part = keys / 5;
        var file = WriteFile(0, 2 * part);
        var direct = await TimeAsync(() => cluster.QsAsync(["import", Keyspace, file]));
        Console.WriteLine($"import of {2 * part:N0} keys without the proxy: {direct:0.0} s, {2 * part / direct:N0} keys/s");

        await using var client = cluster.Connect(Hub);
        await client.Catalog.CreateAsync("flags", cancellation: stop);
        var flags = client.Keyspace("flags");
        Task PutAsync(long i) => flags.PutAsync("switch", BitConverter.GetBytes(i), cancellation: stop).AsTask();
        file = WriteFile(2 * part, part);
        await cluster.LatencyAsync(250, PutAsync, Task.Delay(TimeSpan.FromSeconds(8), stop));
        var idle = await cluster.LatencyAsync(250, PutAsync, Task.Delay(TimeSpan.FromSeconds(8), stop));
        (double P50, double P99) busy = default;
        var beside = await TimeAsync(async () => busy = await cluster.LatencyAsync(250, PutAsync, cluster.QsAsync(["import", Keyspace, file])));
        Console.WriteLine(
            $"250 puts/s, p50 and p99 ms: idle {idle.P50:0.0} {idle.P99:0.0}, "
            + $"beside an import of {part / beside:N0} keys/s {busy.P50:0.0} {busy.P99:0.0}, ratio of p99 {busy.P99 / idle.P99:0.0}");

        await CompareAsync($"import of {part:N0} keys", isFar =>
        {
            WriteFile((isFar ? 4 : 3) * part, part);
            return TimeAsync(() => cluster.QsAsync(["import", Keyspace, file], link.Address));
        });
    }

    private async Task CopyAsync(bool kills)
    {
        var before = link.BytesToClients;
        await CompareAsync("backup", _ => TimeAsync(() => BackUpAsync()));
        var backupBytes = (link.BytesToClients - before) / 2;
        Console.WriteLine($"the backup has {BytesOf(Backup) / 1e6:0} MB");

        // A restored hub has no change log, so a new region needs a snapshot.
        await cluster.RemoveAsync(Hub);
        await cluster.QsAsync(["restore", "--accept-loss", Backup, cluster.Nodes.DataOf(Hub)]);
        await cluster.StartAsync(Hub);
        before = link.BytesToClients;
        await CompareAsync("new region", async _ =>
        {
            var seconds = await TimeAsync(() => cluster.StartAsync(Region, link.Address));
            await cluster.RemoveAsync(Region);
            return seconds;
        });
        var regionBytes = (link.BytesToClients - before) / 2;
        Console.WriteLine($"a new region receives {regionBytes / 1e6:0} MB");
        if (!kills)
        {
            return;
        }

        foreach (var killed in new[] { Hub, Region })
        {
            await RepeatedAsync($"new region, {killed} killed", regionBytes, killed, async () =>
            {
                cluster.Start(Region, link.Address);
                await cluster.Nodes.ReadyAsync([Region], TimeSpan.FromHours(1), stop, isSupervised: true);
                await cluster.QsAsync(["verify"]);
                await cluster.RemoveAsync(Region);
            });
        }

        await RepeatedAsync($"backup, {Hub} killed", backupBytes, Hub, async () =>
        {
            await BackUpAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await cluster.Nodes.ReadyAsync([Hub], TimeSpan.FromHours(1), stop, isSupervised: true);
            await cluster.QsAsync(["backup", Backup], link.Address);
        });
        await RepeatedAsync("backup, qs killed", backupBytes, killed: null, async () =>
        {
            await BackUpAsync(killAfter: ThreeQuartersAsync(backupBytes, Task.Delay(Timeout.Infinite, stop)));
            await cluster.QsAsync(["backup", Backup], link.Address);
            await cluster.QsAsync(["backup", "verify", Backup]);
        });
    }

    private Task BackUpAsync(Task? killAfter = null)
    {
        if (Directory.Exists(Backup))
        {
            Directory.Delete(Backup, recursive: true);
        }

        // qs refuses a directory whose backup has vanished.
        _backups++;
        return cluster.QsAsync(["backup", Backup], link.Address, killAfter: killAfter);
    }

    private async Task ThreeQuartersAsync(long bytes, Task running)
    {
        for (var before = link.BytesToClients; link.BytesToClients - before < bytes * 0.75 && !running.IsCompleted;)
        {
            await Task.Delay(5, stop);
        }
    }

    /// <summary>Kills a node when three quarters of the bytes have passed, and starts it again.</summary>
    /// <param name="killed">Null for a job that kills something itself.</param>
    private async Task RepeatedAsync(string job, long bytes, string? killed, Func<Task> run)
    {
        Set(isFar: false);
        var before = link.BytesToClients;
        var running = run();
        if (killed is not null)
        {
            await ThreeQuartersAsync(bytes, running);
            await cluster.Nodes.KillAsync(killed, stop);
            cluster.Start(killed, killed == Hub ? null : link.Address);
        }

        await running;
        Console.WriteLine($"{job} at three quarters: {((link.BytesToClients - before) / (double)bytes) - 1:0.00} of the bytes repeated");
    }
}
