using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: reads that wait for a revision take nothing from others but their place in the room. Method: readers of one region, with two hundred reads
/// waiting there and without, in turns within one run; what waits is let go by the write that it waits for.
/// </summary>
[Collection(Alone.Name)]
public sealed class WaitingReadsTests
{
    private const int Waiting = 200;
    private const int Readers = 4;
    private const int Pairs = 5;
    private const int MaxAttempts = 3;

    /// <summary>For as many pairs as are needed: on a machine that others use, too, not every turn ends in time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>How long a read waits in the room before its node asks the hub instead.</summary>
    private static readonly TimeSpan InTheRoom = TimeSpan.FromSeconds(2);

    /// <summary>Of one turn: a read waits two seconds at most, and has to be there from before the turn until after it.</summary>
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(600);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Two_hundred_reads_that_wait_for_a_revision_do_not_slow_other_reads_of_the_node()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await using var hub = cluster.Connect("hub");
        await using var eu = cluster.Connect("eu");
        await using var patient = cluster.Connect("eu");
        await hub.Catalog.CreateAsync("waiting", cancellation: Stop);
        await hub.Keyspace("waiting").CommitAsync([], [.. Enumerable.Range(0, 100).Select(i => Mutation.Put($"k{i}", new byte[100]))], cancellation: Stop);
        await cluster.LevelAsync("eu", Stop);
        await ReadAsync(eu);

        var said = new List<string>();
        var start = TimeProvider.System.GetTimestamp();
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            // In turns, each beside the one before it: on two cores that others use as well, turns differ although nobody waits in them.
            List<(TimeSpan Alone, TimeSpan Beside)> pairs = [];
            while (pairs.Count < Pairs)
            {
                Assert.True(TimeProvider.System.GetElapsedTime(start) < Patience, $"No {Pairs} pairs of turns within {Patience}, but {Text(pairs)}; before: {string.Join('\n', said)}");
                var alone = Slowest(await ReadAsync(eu));
                if (await ReadBesideWaitingAsync(cluster, hub, eu, patient) is { } took)
                {
                    pairs.Add((alone, Slowest(took)));
                }
            }

            // The middle of what they cost decides, and not one turn; and as long as a turn without anybody is slower than every turn beside those
            // that wait, it is not they who slow.
            var ratio = pairs.Select(pair => pair.Beside / pair.Alone).Order().ElementAt(Pairs / 2);
            said.Add($"p99 alone and beside {Waiting} that wait: {Text(pairs)}; ratio {ratio:0.00}");
            if (ratio <= 1.5 || pairs.Max(pair => pair.Beside) <= pairs.Max(pair => pair.Alone))
            {
                TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', said));
                return;
            }
        }

        Assert.Fail($"{MaxAttempts} times: {string.Join('\n', said)}");
    }

    /// <summary>What reads take while others wait; null where this machine did not get through with a turn before the first of them gave up.</summary>
    private static async Task<List<TimeSpan>?> ReadBesideWaitingAsync(LiveCluster cluster, QuicksilverClient hub, QuicksilverClient eu, QuicksilverClient patient)
    {
        patient.Session = hub.Session;
        var position = hub.Session!.Value.Position;
        var next = ReadOptions.AtLeast(position with { Revision = position.Revision.Next });
        var began = TimeProvider.System.GetTimestamp();
        var waiting = Enumerable.Range(0, Waiting).Select(_ => patient.Keyspace("waiting").GetAsync("k0", next, Stop).AsTask()).ToList();
        await Eventually.TrueAsync(() => cluster["eu"].Status.WaitingReads == Waiting || waiting.Exists(read => read.IsCompleted), "a room with all that wait", Stop);
        var took = await ReadAsync(eu);
        var stayed = cluster["eu"].Status.WaitingReads == Waiting;
        var put = await hub.Keyspace("waiting").PutAsync("k0", "v", cancellation: Stop);
        var wasInTime = stayed && TimeProvider.System.GetElapsedTime(began) < InTheRoom;

        // Every one of them ends, also one that the node had given up on and asked the hub for. Where the write came too late for that, it hears so.
        var entries = await Task.WhenAll(waiting.Select(EndAsync));
        if (wasInTime)
        {
            Assert.All(entries, entry => Assert.Equal<Revision?>(put.Revision, entry?.Revision));
        }

        await Eventually.TrueAsync(() => cluster["eu"].Status.WaitingReads == 0, "an empty room", Stop);
        return stayed ? took : null;
    }

    /// <summary>What a read has seen; null where it could not yet.</summary>
    private static async Task<Entry?> EndAsync(Task<Entry?> read)
    {
        try
        {
            return await read;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.NotYet)
        {
            return null;
        }
    }

    private static async Task<List<TimeSpan>> ReadAsync(QuicksilverClient client)
    {
        var start = TimeProvider.System.GetTimestamp();
        var took = await Task.WhenAll(Enumerable.Range(0, Readers).Select(reader => Task.Run(
            async () =>
            {
                var mine = new List<TimeSpan>();
                for (var i = reader; TimeProvider.System.GetElapsedTime(start) < Turn; i += 7)
                {
                    var began = TimeProvider.System.GetTimestamp();
                    Assert.NotNull(await client.Keyspace("waiting").GetAsync($"k{i % 100}", ReadOptions.Eventual, CancellationToken.None));
                    mine.Add(TimeProvider.System.GetElapsedTime(began));
                }

                return mine;
            },
            Stop)));
        return [.. took.SelectMany(mine => mine)];
    }

    /// <summary>Ninety-nine of a hundred took less.</summary>
    private static TimeSpan Slowest(List<TimeSpan> took) => took.Order().ElementAt(took.Count * 99 / 100);

    private static string Text(List<(TimeSpan Alone, TimeSpan Beside)> pairs) =>
        string.Join(", ", pairs.Select(pair => $"{pair.Alone.TotalMilliseconds:0.00} ms and {pair.Beside.TotalMilliseconds:0.00} ms"));
}
