using Quicksilver.Cluster;
using Quicksilver.Processes.Tests;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: rollouts that began on the last release end rightly during the upgrade, by the reports of its packages. Method: its hub and
/// region as processes, which are replaced one after the other, while applications with its packages keep running.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class RolloutUpgradeTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory(Explicit = true)]
    [InlineData("hub-0", "eu-0")]
    [InlineData("eu-0", "hub-0")]
    public async Task A_good_change_arrives_a_bad_one_stops_and_a_revert_ends_an_old_hold(string first, string second)
    {
        using var build = new ReleasedBuild(Releases.Last);
        HashSet<string> upgraded = [];
        await using var cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: ["eu"], under: node => upgraded.Contains(node) ? [] : build.InPlaceOfNode);
        await using var admin = cluster.Connect(Eventually.Deadline, "hub-0");
        foreach (var name in new[] { "good", "bad" })
        {
            await admin.Catalog.CreateAsync(name, cancellation: Stop);
            await PutAsync(name, "off");
            await OldQsAsync($"rollout set {name} --ring eu --bake 15 --quiet 0");
        }

        var node = new Uri($"http://{cluster.Nodes["eu-0"].Http}");
        using var good = PackageHost.Build(build, node, "good");
        using var bad = PackageHost.Build(build, node, "bad");
        await Task.WhenAll(good.StartAsync(Stop), bad.StartAsync(Stop));
        await RejectAsync();
        await PutAsync("good.next", "on");
        await ReachAsync("good", RolloutPhase.Baking);

        // After the first step, the hub judges by the counts of a region of the other build.
        foreach (var replaced in new[] { first, second })
        {
            await cluster.Nodes.StopAsync(replaced, Stop);
            upgraded.Add(replaced);
            cluster.Start(replaced);
            await cluster.ReadyAsync(Stop);
            await PutAsync("bad.next", "off");
            await ReachAsync("bad", RolloutPhase.Idle);
            await RejectAsync();
        }

        await ReachAsync("good", RolloutPhase.Idle);
        Assert.Equal(("on", "off"), (await OldQsAsync("get good.stable sale"), await OldQsAsync("get bad.stable sale")));

        async Task RejectAsync()
        {
            await Eventually.AnswerAsync(
                () => OldQsAsync("readers bad --json"), "the report of the application", Stop,
                readers => readers.Contains("\"healthy\"", StringComparison.Ordinal));
            await PutAsync("bad.next", "not a flag");
            Assert.Contains("failed in region eu", (await ReachAsync("bad", RolloutPhase.Held)).Reason, StringComparison.Ordinal);
        }

        async Task PutAsync(string keyspace, string value) => await admin.Keyspace(keyspace).PutAsync("sale", value, cancellation: Stop);

        Task<RolloutState> ReachAsync(string name, RolloutPhase phase) => new RolloutClient(admin).FollowAsync(name, Stop)
            .FirstAsync(state => state.Phase == phase, Stop).AsTask().WaitAsync(2 * Eventually.Deadline, Stop);

        async Task<string> OldQsAsync(string line)
        {
            await using var qs = build.Start("qs", [.. line.Split(' '), "--gateway", cluster.Nodes["hub-0"].Gateway, "--timeout", "60"]);
            Assert.True(await qs.WaitAsync(Stop) == 0 || line.StartsWith("readers", StringComparison.Ordinal), $"{line}: {qs.Errors}");
            return qs.Output.Trim();
        }
    }
}
