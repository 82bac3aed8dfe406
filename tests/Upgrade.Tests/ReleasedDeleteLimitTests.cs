using Quicksilver.Cluster.Tests;
using Quicksilver.Scenarios.Tests;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: at a hub that does not tell its delete limits, refused deletions are not split, and permitted ones are made. Method: today's
/// client and <c>qs</c> against a node of version 0.6.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class ReleasedDeleteLimitTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Replacements_delete_all_missing_keys_or_none()
    {
        using var build = new ReleasedBuild("07-626ad589");
        await using var cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: [], under: _ => build.InPlaceOfNode, prepare: nodes => Task.Run(() => nodes.Secure("hub-0"), Stop));
        var hub = cluster.Nodes["hub-0"];
        var rounds = new ReplacementRounds(cluster.Nodes.Certificates, hub.Gateway, hub.Http, QsAsync) { TellsLimits = false };
        await rounds.SetUpAsync();

        await rounds.RunAsync(
            new("credentials", "10%", Stored: 10_000, Missing: 4_000),
            new("certificate", "10%", Stored: 10_000, Missing: 4_000) { Batch = 100 },
            new("credentials", "9000", Stored: 11_000, Missing: 10_500),
            new("informed", "10400", Stored: 11_000, Missing: 10_500) { UsesQs = false },
            new("credentials", null, Stored: 11_000, Missing: 10_500),
            new("prefix", "9000", Stored: 11_000, Missing: 10_500) { UsesQs = false, KeyLength = 200 },
            new("prefix", null, Stored: 11_000, Missing: 10_500) { UsesQs = false, KeyLength = 500 });

        // Few rounds use qs, because each start takes a second. None has --batch, whose puts would count towards the hub's share.
        var random = new Random(1);
        string[] callers = ["admin", "credentials", "prefix", "informed", "certificate"];
        await rounds.RunAsync(Enumerable.Range(0, 40)
            .Select(i => ReplacementRound.Draw(random, callers[i % callers.Length]) with { UsesQs = i < 5, Batch = null }));
    }

    private static async Task<(int Code, string Output, string Errors)> QsAsync(string[] args)
    {
        await using var qs = ChildProcess.Start("Quicksilver.Cli", "qs", args);
        return (await qs.WaitAsync(Stop), qs.Output, qs.Errors);
    }
}
