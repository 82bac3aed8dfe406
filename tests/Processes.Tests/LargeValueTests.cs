using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a large value is there as a whole or not at all, whoever dies while it is written. Method: <c>qs</c> as a process of its own, which is killed, or the
/// leader of the hub, after some of the parts have arrived.
/// </summary>
[Trait(Tier.Name, Tier.Proof)]
public sealed class LargeValueTests
{
    private const int Bytes = 25 * 1024 * 1024;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_writer_or_a_leader_that_is_killed_leaves_all_of_a_large_value_or_nothing()
    {
        var rounds = Soak.Rounds(20);
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: ["eu"]);
        await using var client = cluster.Connect(TimeSpan.FromMinutes(1));
        await client.Catalog.CreateAsync("files", cancellation: Stop);
        var random = new Random(1);
        var ends = new List<string>();

        // The last value that was seen, and one whose writer died: it may have been on its way still.
        byte[][] possible = [[], []];
        for (var round = 0; round < rounds; round++)
        {
            var next = new byte[Bytes];
            random.NextBytes(next);
            await File.WriteAllBytesAsync(cluster.Sub("file"), next, Stop);
            var leader = await cluster.LeaderAsync(Stop);
            var until = (await cluster.StatusAsync(leader, Stop)).Position.Revision.Value + random.Next(Bytes / Limits.DefaultPartBytes);
            await using var qs = cluster.StartQs("eu-0", "put", "files", "k", "--file", cluster.Sub("file"), "--timeout", "60");
            await Eventually.TrueAsync(
                async () => qs.HasExited || (await cluster.FindStatusAsync(leader, Stop))?.Position.Revision.Value >= until, "some parts", Stop, TimeSpan.FromSeconds(60));
            if (round % 2 == 0)
            {
                await qs.KillAsync(Stop);
            }
            else
            {
                await cluster.Nodes.KillAsync(leader, Stop);
                cluster.Start(leader);
            }

            var end = await qs.WaitAsync(Stop, TimeSpan.FromMinutes(3));
            var found = (await client.Keyspace("files").GetAsync("k", ReadOptions.Linearizable, Stop))?.Value.ToArray() ?? [];
            var isNext = found.AsSpan().SequenceEqual(next);
            Assert.True(isNext || (end != 0 && Array.Exists(possible, value => found.AsSpan().SequenceEqual(value))), $"Round {round}: qs ended with {end}, and the key has {found.Length} bytes that nobody wrote.\n{qs.Errors}");
            ends.Add($"{end}{(isNext ? " written" : "")}");
            possible = [found, isNext ? found : next];
            await cluster.ReadyAsync(Stop);
        }

        var at = await cluster.EqualAsync(Stop);
        TestContext.Current.TestOutputHelper?.WriteLine($"{string.Join(", ", ends)}; equal at revision {at}");
    }
}
