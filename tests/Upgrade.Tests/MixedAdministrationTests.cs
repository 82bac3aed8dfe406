using Quicksilver.Cluster.Tests;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: with credentials, qs says what a node of version 0.3 cannot do, and administers it through a newer one. Method: the released node
/// as the hub, and today's in the region.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class MixedAdministrationTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_released_node_is_named_as_the_cause_and_is_reached_through_a_new_one()
    {
        using var build = new ReleasedBuild("04-afb51be3");
        using var directory = new TempDirectory();
        await using var cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: ["eu"], under: node => node == "hub-0" ? build.InPlaceOfNode : []);
        var added = await QsAsync($"access add ada --operate -g {cluster.Nodes["hub-0"].Gateway}");
        await File.WriteAllTextAsync(directory.Sub("ada"), added.Output, Stop);
        string At(string node) => $"--credentials {directory.Sub("ada")} -g {cluster.Nodes[node].Http}";

        var partial = await QsAsync($"status {At("hub-0")}");
        Assert.Equal(0, partial.Code);
        Assert.Matches("warning: .*version 0.3.*other nodes may be down", partial.Errors);
        foreach (var line in new[] { "lag", "hub list", "replication pause --region eu", $"backup {directory.Sub("backup")}" })
        {
            var refused = await QsAsync($"{line} {At("hub-0")}");
            Assert.Equal(2, refused.Code);
            Assert.Contains("hub-0 runs version 0.3 or older", refused.Errors, StringComparison.Ordinal);
        }

        await Eventually.TrueAsync(async () => (await QsAsync($"status {At("eu-0")}")).Code == 0, "the principal in the region", Stop);
        Assert.Contains("hub-0", (await QsAsync($"hub list {At("eu-0")}")).Output, StringComparison.Ordinal);
        Assert.Contains("equal: 2 nodes", (await QsAsync($"verify {At("eu-0")}")).Output, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Output, string Errors)> QsAsync(string line)
    {
        await using var qs = ChildProcess.Start("Quicksilver.Cli", "qs", [.. line.Split(' '), "--timeout", "60"]);
        return (await qs.WaitAsync(Stop), qs.Output, qs.Errors);
    }
}
