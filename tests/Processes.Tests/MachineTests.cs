using System.Runtime.Versioning;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: what surrounds a node on its machine neither blocks nor replaces it. Method: real processes whose standard error is a pipe that
/// the test reads or does not, and one that starts beside another library.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class MachineTests : IDisposable
{
    private const int Keys = 3_000;

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Members_whose_logs_stall_stop_and_elect_and_their_audit_trail_catches_up()
    {
        // A pipe that is open for reading and writing blocks no open, and takes 64 KiB while nobody reads it.
        string[] hubs = ["hub-0", "hub-1", "hub-2"];
        await using (var mkfifo = ChildProcess.StartFile("mkfifo", hubs.Select(hub => _directory.Sub(hub))))
        {
            Assert.Equal(0, await mkfifo.WaitAsync(Stop));
        }

        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: [], under: hub =>
        [
            "env", "Quicksilver__Audit__Keyspaces=*", "Quicksilver__Audit__LinesPerSecond=2000",
            "sh", "-c", "exec \"$@\" 2<>\"$0\"", _directory.Sub(hub),
        ]);
        await using var client = cluster.Connect(Eventually.Deadline);
        await client.Catalog.CreateAsync("load", cancellation: Stop);
        foreach (var keys in Enumerable.Range(0, Keys).Chunk(100))
        {
            await client.Keyspace("load").CommitAsync([], [.. keys.Select(i => Mutation.Put($"k{i}", "v"u8.ToArray()))], cancellation: Stop);
        }

        // By this lag, every trail would have overrun a queue of 2,500 lines.
        using var http = new HttpClient();
        await Eventually.TrueAsync(
            async () => (await Task.WhenAll(hubs.Select(hub => AuditLagAsync(http, cluster, hub)))).All(lag => lag > 3),
            "audit trails that wait", Stop);
        var leader = await cluster.LeaderAsync(Stop);
        await using var kill = ChildProcess.StartFile("sh", ["-c", $"kill {cluster.Nodes[leader].Pid}"]);
        await Eventually.TrueAsync(() => !cluster.Nodes.IsRunning(leader), "the exit of the leader", Stop);
        await client.Keyspace("load").PutAsync("after", "v", cancellation: Stop);

        await using var reader = ChildProcess.StartFile("cat", [_directory.Sub(hubs.First(hub => hub != leader))]);
        await Eventually.TrueAsync(
            () => TrailLine.In(reader.Output).Where(line => line.Keyspace == "load").Select(line => line.Key).OfType<string>().Distinct().Count() > Keys,
            "every key in the trail", Stop);
    }

    [Fact]
    public async Task A_node_loads_its_own_rocksdb_and_not_one_in_the_current_directory()
    {
        // Any library will do that lacks the functions of RocksDB.
        var other = Path.Combine(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "libSystem.Native.so");
        File.Copy(other, _directory.Sub("librocksdb.so"));
        await using var cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: [], under: _ => ["env", "-C", _directory.Path, $"LD_LIBRARY_PATH={_directory.Path}"]);
        Assert.DoesNotContain(_directory.Path, await File.ReadAllTextAsync($"/proc/{cluster.Nodes["hub-0"].Pid}/maps", Stop), StringComparison.Ordinal);
    }

    private static async Task<double> AuditLagAsync(HttpClient http, ProcessCluster cluster, string hub)
    {
        var metrics = await http.GetStringAsync(new Uri($"http://{cluster.Nodes[hub].Http}/metrics"), Stop);
        var line = metrics.Split('\n').Single(line => line.StartsWith("quicksilver_audit_lag_seconds{", StringComparison.Ordinal));
        return double.Parse(line[(line.LastIndexOf('}') + 2)..].Split(' ')[0], System.Globalization.CultureInfo.InvariantCulture);
    }

    public void Dispose() => _directory.Dispose();
}
