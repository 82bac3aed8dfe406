using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a hub takes writes while the disk of one member is nearly full, whether it leads or follows, and has that member back when there is space. Method:
/// the leader's data is on a disk of its own, of which 40 MiB are left under load.
/// </summary>
[Collection(Alone.Name)]
public sealed class FullMemberTests
{
    private const int DiskMebibytes = 2_048;
    private const long LeftBytes = 40L << 20;
    private const int Writers = 8;
    private const int ValueBytes = 50_000;

    /// <summary>Several times what the full disk has left.</summary>
    private const int Puts = 3_000;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public Task Hub_takes_writes_while_the_disk_of_its_leader_is_nearly_full() => OnDisksAsync(DiskMebibytes, FillAsync);

    [Fact(Explicit = true)]
    public Task Hub_that_has_filled_its_small_disks_takes_a_delete_and_then_writes() => OnDisksAsync(640, async cluster =>
    {
        await using var client = cluster.Connect(TimeSpan.FromSeconds(15));
        await client.Catalog.CreateAsync("full", cancellation: Stop);
        var (keyspace, value) = (client.Keyspace("full"), new byte[256 << 10]);
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(async () =>
        {
            for (var i = 0; i < 10_000; i++)
            {
                new Random(i).NextBytes(value);
                await keyspace.PutAsync($"junk/{i}", value, cancellation: Stop);
            }
        });
        Assert.Contains("disk", refusal.Message, StringComparison.Ordinal);

        await using var patient = cluster.Connect(TimeSpan.FromMinutes(3));
        await patient.Keyspace("full").CommitAsync([], [Mutation.DeletePrefix("junk/")], cancellation: Stop);
        await patient.Keyspace("full").PutAsync("after", value, cancellation: Stop);
    });

    private static async Task OnDisksAsync(int mebibytes, Func<ProcessCluster, Task> story)
    {
        Assert.SkipWhen(LoopDisk.Missing is not null, $"No disk was filled: this needs {LoopDisk.Missing}.");
        using var directory = new TempDirectory();
        var disks = new Dictionary<string, LoopDisk>();
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: [], prepare: async nodes =>
        {
            foreach (var hub in nodes.Hubs.ToList())
            {
                disks.Add(hub, await LoopDisk.CreateAsync(directory.Sub($"{hub}.ext4"), nodes.DataOf(hub), mebibytes, Stop));
            }
        });
        try
        {
            await story(cluster);
        }
        finally
        {
            foreach (var (hub, disk) in disks)
            {
                await cluster.Nodes.KillAsync(hub, CancellationToken.None);
                await disk.DisposeAsync();
            }
        }
    }

    private static async Task FillAsync(ProcessCluster cluster)
    {
        await using var client = cluster.Connect(TimeSpan.FromSeconds(60));
        await client.Catalog.CreateAsync("full", cancellation: Stop);
        var acknowledged = new ConcurrentQueue<AcknowledgedWrite>();
        await using var load = new Load(Writers, async (writer, number) =>
        {
            var value = new byte[ValueBytes];
            new Random((writer * 1_000_000) + number).NextBytes(value);
            var put = await client.Keyspace("full").PutAsync(string.Create(CultureInfo.InvariantCulture, $"{writer}/{number % 500}"), value, cancellation: CancellationToken.None);
            acknowledged.Enqueue(new(put.OperationId, put.Revision));
        });
        await load.ProgressAsync(200, Stop);

        var full = await cluster.LeaderAsync(Stop);
        var data = cluster.Nodes.DataOf(full);
        var filler = Path.Combine(data, "filler");
        using (new FileStream(filler, new FileStreamOptions
        {
            Mode = FileMode.CreateNew, Access = FileAccess.Write, PreallocationSize = new DriveInfo(data).AvailableFreeSpace - LeftBytes,
        }))
        {
        }

        for (var i = 0; i < Puts; i += 500)
        {
            await load.ProgressAsync(500, Stop);
        }

        Assert.NotEqual(full, await cluster.LeaderAsync(Stop));

        File.Delete(filler);

        // One that is far behind ends once more, to begin with a snapshot.
        using var end = new CancellationTokenSource();
        var supervising = cluster.SuperviseAsync(full, end.Token);
        await load.ProgressAsync(200, Stop);
        await load.StopAsync();
        await cluster.EqualAsync(Stop);
        await end.CancelAsync();
        await supervising;
        await cluster.RightLogsAsync(acknowledged, Stop);
    }
}
