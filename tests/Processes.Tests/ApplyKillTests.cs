using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: <c>qs apply</c> changes all keys or none, and can be run again. Method: kill -9 of qs or of the leader, at moments spread over
/// the time from the printed plan to the end of the commit.
/// </summary>
public sealed class ApplyKillTests
{
    private const int Keys = 600;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Killing_qs_or_the_leader_leaves_all_or_nothing()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: ["eu"]);
        await using var client = cluster.Connect(Eventually.Deadline, [.. cluster.Nodes.Hubs]);
        await client.Catalog.CreateAsync("applied", cancellation: Stop);
        var file = cluster.Sub("keys.env");
        string[] apply = ["apply", "applied", file, "--format", "env", "--keys-only", "--timeout", "60"];

        // Each round deletes, updates and creates 300 keys.
        static string[] LinesOf(int round) =>
            round < 0 ? [] : [.. Enumerable.Range(round * Keys / 2, Keys).Select(i => $"k{i:D8}={round}{new string('v', 2_000)}")];

        async Task<string[]> StoredAsync() => await client.Keyspace("applied").ScanAsync(new() { Read = ReadOptions.Linearizable }, Stop)
            .Select(row => $"{row.Key}={row.Entry.Text}").ToArrayAsync(Stop);

        for (var round = 0; round < 2 * Soak.Rounds(20); round++)
        {
            await File.WriteAllLinesAsync(file, LinesOf(round), Stop);
            var (leader, killsLeader) = (await cluster.LeaderAsync(Stop), round % 2 == 1);
            await using (var qs = cluster.StartQs("eu-0", apply))
            {
                await qs.WaitForOutputAsync(LinesOf(round)[^1].Split('=')[0], Stop);

                // Not a wait for anything: it moves the kill through the commit, and any moment must give all or nothing.
                await Task.Delay(round / 2 % 5 * 40, Stop);
                await (killsLeader ? cluster.Nodes.KillAsync(leader, Stop) : qs.KillAsync(Stop));
                await qs.WaitAsync(Stop);
            }

            // Without values, so that it is one page: several could straddle a commit that is still in flight.
            var heads = await client.Keyspace("applied").ScanKeysAsync(new() { Read = ReadOptions.Linearizable }, Stop).ToListAsync(Stop);
            Assert.True(heads.Count == Keys || (round, heads.Count) is (0, 0), $"{heads.Count} keys in round {round}");
            Assert.True(heads.DistinctBy(head => head.Revision).Count() <= 1, $"keys of several revisions in round {round}");
            var isAll = heads.Count > 0 && LinesOf(round)[0].StartsWith(heads[0].Key.ToString(), StringComparison.Ordinal);
            TestContext.Current.TestOutputHelper!.WriteLine(
                $"{round}: killed {(killsLeader ? leader : "qs")}, {(isAll ? "all" : "nothing")} applied");

            // Exit code 4 if the commit of the killed process arrives only now.
            await Eventually.TrueAsync(
                async () =>
                {
                    await using var again = cluster.StartQs("eu-0", apply);
                    var code = await again.WaitAsync(Stop);
                    Assert.True(code == 0 || again.Errors.Contains("while the command ran", StringComparison.Ordinal), again.Errors);
                    return code == 0;
                },
                "the second apply", Stop);
            Assert.Equal(LinesOf(round), await StoredAsync());
            cluster.StartEnded();
            await cluster.ReadyAsync(Stop);
        }
    }
}
