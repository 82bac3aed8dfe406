using System.Diagnostics;
using System.Text;
using static Quicksilver.Copies.ScaleCluster;

namespace Quicksilver.Copies;

/// <summary>Many regions at a hub of one: each a <see cref="Leaves.Leaf"/> in this process, with its own connection, replicator and store.</summary>
internal static class ManyRegions
{
    private const int Writes = 50;

    /// <summary>Adds running regions to a list, whose owner disposes them even if this throws.</summary>
    public static async Task StartAsync(List<Leaves.Leaf> regions, int count, string gateway, string directory, CancellationToken stop)
    {
        for (var i = 0; i < count; i++)
        {
            regions.Add(new(gateway, i, Path.Combine(directory, $"region-{i}"), TimeProvider.System));
            regions[i].Link();
            regions[i].Start();
            await regions[i].ReachAsync(1, stop);
        }
    }

    public static async Task RunAsync(string checkout, string directory, int count, CancellationToken stop)
    {
        await using var cluster = new ScaleCluster(checkout, directory, [], stop, hasTls: false);
        await cluster.StartAsync(Hub);
        await using var client = cluster.Connect(Hub);
        await client.Catalog.CreateAsync(Keyspace, cancellation: stop);
        var keyspace = client.Keyspace(Keyspace);
        async Task<long> PutAsync(long i) =>
            (await keyspace.PutAsync(JsonRows.Key(i), Encoding.UTF8.GetBytes(FarJobs.Rows.Value(i)), cancellation: stop)).Revision.Value;

        List<Leaves.Leaf> regions = [];
        try
        {
            await StartAsync(regions, count, cluster.Gateway, directory, stop);

            Task AllHaveAsync(long revision) => Task.WhenAll(regions.Select(region => region.ReachAsync(revision, stop)));
            using var hub = Process.GetProcessById(cluster.Nodes[Hub].Pid);
            async Task UsageAsync(string what, Func<Task> work)
            {
                hub.Refresh();
                var (cpu, pages) = (hub.TotalProcessorTime, regions.Sum(region => region.Pages));
                var seconds = await TimeAsync(work);
                hub.Refresh();
                (cpu, pages) = (hub.TotalProcessorTime - cpu, regions.Sum(region => region.Pages) - pages);
                Console.WriteLine(
                    $"{count} regions, {what}: the hub has {cpu.TotalSeconds / seconds:0.00} cores and {hub.WorkingSet64 >> 20} MiB"
                    + (pages == 0 ? "" : $", {pages / seconds:N0} pages/s, {cpu.TotalMicroseconds / pages:0} µs for each"));
            }

            foreach (var what in new[] { "warm-up", "350 puts/s" })
            {
                await UsageAsync(what, async () =>
                {
                    await cluster.LatencyAsync(350, PutAsync, Task.Delay(TimeSpan.FromSeconds(15), stop));
                    await AllHaveAsync(await PutAsync(0));
                });
            }

            await UsageAsync("idle", () => Task.Delay(TimeSpan.FromSeconds(10), stop));
            List<double> times = [];
            for (var i = 0; i < Writes; i++, await Task.Delay(200, stop))
            {
                times.Add(1e3 * await TimeAsync(async () => await AllHaveAsync(await PutAsync(i))));
            }

            Console.WriteLine(
                $"{count} regions, from the start of a put until all have it: median {times.Order().ElementAt(Writes / 2):0} ms, most {times.Max():0} ms");
        }
        finally
        {
            await Task.WhenAll(regions.Select(region => region.DisposeAsync().AsTask()));
        }
    }
}
