using Quicksilver.Client;
using Quicksilver.Processes.Tests;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a hub without bulk transactions and marks of loads still takes an undelete, and its caller learns what readers may have seen.
/// Method: today's hub, as a process, on the data of a release.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class BaselineUndeleteTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_undelete_uses_batches_and_leaves_no_mark()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, hubs: 1, regions: [], prepare: nodes =>
        {
            ReleasedBuild.Unpack("04-afb51be3", "applied", Path.GetDirectoryName(nodes.DataOf("hub-0"))!);
            ReleasedBuild.ChangeRaftPort(nodes.DataOf("hub-0"));
            return Task.CompletedTask;
        });
        await RecordedHubTests.AwaitBaselineAsync(cluster);
        await using var client = cluster.Connect(Eventually.Deadline);
        await client.Catalog.CreateAsync("rows", cancellation: Stop);
        var keys = client.Keyspace("rows");
        await keys.CommitAsync([], [.. Enumerable.Range(0, 1_500).Select(i => Mutation.Put($"k{i}", "1"))], cancellation: Stop);
        var deleted = (await client.Catalog.DeleteAsync("rows", Stop)).Revision;

        var result = await client.Catalog.UndeleteAsync("rows", cancellation: Stop);

        Assert.Equal((1_500, 2, false), (result.Keys, result.Transactions, result.IsAtomicForTables));
        await using var table = await keys.OpenTableAsync<int>(new() { StartTimeout = Eventually.Deadline }, Stop);
        Assert.Equal((1_500, deleted.Value + 3), (table.Current.Count, table.Current.Revision.Value));
    }
}
