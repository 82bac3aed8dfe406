using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: the image serves on Kubernetes while its pods come and go. Method: what a StatefulSet does to pods, done to containers of podman's, which have
/// their names, disks and certificates for good and an address only until they end, under applications that have the defaults of the SDK.
/// </summary>
[Collection(Alone.Name)]
public sealed class PodTests
{
    private const string Keyspace = "pods";

    private static readonly TimeSpan BackLimit = TimeSpan.FromSeconds(30);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task No_write_is_lost_when_pods_get_new_addresses_and_no_call_fails_when_they_do_one_by_one()
    {
        Assert.SkipWhen(Containers.Missing is not null, $"No container was started: this needs {Containers.Missing}.");
        Assert.SkipWhen(MemberNetwork.Missing is not null, $"No container was started: this needs {MemberNetwork.Missing}.");
        await using var pods = await PodCluster.StartAsync(Stop);
        await using (var client = pods.Connect())
        {
            await client.Catalog.CreateAsync(Keyspace, cancellation: Stop);
        }

        // Most of the time goes to the start of four nodes. On a machine that is slow at it they may take longer to be back.
        var atMost = 2 * pods.Took > BackLimit ? 2 * pods.Took : BackLimit;
        await using var hub = pods.StartWriter(Keyspace, "at-the-hub", PodCluster.GatewaysOf([.. PodCluster.Hubs]));
        await using var eu = pods.StartWriter(Keyspace, "in-the-region", PodCluster.GatewaysOf("eu-0"));
        PodWriter[] writers = [hub, eu];
        await ProgressAsync(writers, 10);
        for (var round = 0; round < Soak.Rounds(1); round++)
        {
            var leader = await pods.LeaderAsync(Stop);
            await DuringAsync($"{leader}, the leader, lost with its machine", writers, () => ReplaceAsync(pods, leader, inOrder: false));

            var failed = await DuringAsync("one by one", writers, async () =>
            {
                foreach (var pod in PodCluster.Hubs.Reverse())
                {
                    await ReplaceAsync(pods, pod, inOrder: true);
                    await ProgressAsync(writers, 10);
                }
            });
            Assert.Empty(failed);

            await DuringAsync("all at once", writers, async () =>
            {
                var start = TimeProvider.System.GetTimestamp();
                await pods.DeleteAsync(PodCluster.Hubs);
                await ProgressAsync(writers, 1);
                var back = TimeProvider.System.GetElapsedTime(start);
                TestContext.Current.TestOutputHelper?.WriteLine($"writes are back after {back.TotalSeconds:0.0} s of {atMost.TotalSeconds:0.0} s");
                Assert.True(back < atMost, $"Writes were back after {back} of {atMost}.");
                await pods.ReadyAsync(Stop);
            });
        }

        var written = new HashSet<string>();
        foreach (var writer in writers)
        {
            written.UnionWith(await writer.StopAsync(Stop));
        }

        await pods.EqualAsync(Stop);
        await using var reader = pods.Connect();
        var keys = new HashSet<string>();
        await foreach (var row in reader.Keyspace(Keyspace).ScanAsync(new() { Read = ReadOptions.Linearizable }, Stop))
        {
            keys.Add(row.Key.ToString());
        }

        Assert.Empty(written.Except(keys));
        TestContext.Current.TestOutputHelper?.WriteLine($"{written.Count} acknowledged writes, all there; {pods.Restarts} containers ended by themselves");
    }

    private static async Task ReplaceAsync(PodCluster pods, string pod, bool inOrder)
    {
        await pods.DeleteAsync([pod], inOrder);
        await pods.ReadyAsync(Stop);
    }

    private static Task ProgressAsync(PodWriter[] writers, int writes) => Task.WhenAll(writers.Select(writer => writer.ProgressAsync(writes, Stop)));

    /// <summary>Does something to pods, and some more writes. Returns the calls that failed meanwhile.</summary>
    private static async Task<IReadOnlyList<string>> DuringAsync(string what, PodWriter[] writers, Func<Task> change)
    {
        var first = writers.Select(writer => writer.Count).ToList();
        await change();
        await ProgressAsync(writers, 10);
        List<string> failed = [.. writers.SelectMany((writer, i) => writer.FailedAfter(first[i]))];
        var longest = writers.Select((writer, i) => writer.LongestAfter(first[i])).Max();
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', [$"{what}: the longest call took {longest} ms, {failed.Count} failed", .. failed]));
        return failed;
    }
}
