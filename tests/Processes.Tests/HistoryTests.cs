using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: whatever happens to the leader, clients see one copy of each key, and the logs have everything they were told, once. Method:
/// many clients on few keys over all hub nodes; leaders are killed, paused, cut off in one direction and restarted meanwhile; the
/// history and the logs are checked. Two more clients replace one list with bulk transactions, and read it.
/// </summary>
[Collection(Alone.Name)]
[Trait(Tier.Name, Tier.Proof)]
public sealed class HistoryTests
{
    private const int Clients = 32;
    private const int ListClients = 2;
    private const int Keys = 10;
    private const int OperationsOfARound = 25_000;

    private static readonly TimeSpan Strike = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Longer than any strike and the election after it, also on a busy machine. Each write of unknown outcome doubles what the checker may have to try.
    /// </summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(20);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>A million, where the number of strikes is not set.</summary>
    [Fact(Explicit = true)]
    public async Task A_million_operations_under_faults_are_linearizable()
    {
        var rounds = Soak.Rounds(40);
        var operations = OperationsOfARound * rounds;
        var missing = MemberNetwork.Missing;
        await using var network = missing is null ? await MemberNetwork.CreateAsync(3, Stop) : null;
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: [], network: network);
        await using var setUp = cluster.Connect(TimeSpan.FromSeconds(60));
        await setUp.Catalog.CreateAsync("history", cancellation: Stop);
        await setUp.Catalog.CreateAsync(ListClient.Keyspace, cancellation: Stop);
        var history = new ConcurrentQueue<Operation>();
        var acknowledged = new ConcurrentQueue<AcknowledgedWrite>();
        using var enough = new CancellationTokenSource();
        using var end = new CancellationTokenSource();
        var supervisors = cluster.Nodes.Hubs.Select(hub => cluster.SuperviseAsync(hub, end.Token)).ToList();
        var links = cluster.Nodes.Hubs.Select(hub => cluster.Connect(Deadline, [hub, .. cluster.Nodes.Hubs.Where(other => other != hub)])).ToList();
        try
        {
            var clients = Enumerable.Range(0, Clients)
                .Select(client => Task.Run(() => AskAsync(links[client % links.Count], client, new Random(client), history, acknowledged, enough.Token), Stop)).ToList();
            clients.AddRange(Enumerable.Range(0, ListClients).Select(client =>
                new ListClient(links[client].Keyspace(ListClient.Keyspace), client, history, acknowledged)
                    .RunAsync(ListClients, enough.Token)));
            for (var round = 0; round < rounds; round++)
            {
                await ProgressAsync(history, (int)((long)operations * (round + 1) / (rounds + 1)), clients);
                await StrikeAsync(cluster, network, round);
            }

            await ProgressAsync(history, operations, clients);
            await enough.CancelAsync();
            await Task.WhenAll(clients);
            await cluster.EqualAsync(Stop);
        }
        finally
        {
            await end.CancelAsync();
            await Task.WhenAll(supervisors);
            foreach (var link in links)
            {
                await link.DisposeAsync();
            }
        }

        await CheckAsync(cluster, [.. history], [.. acknowledged]);
        Assert.SkipWhen(missing is not null, $"All held, but nothing was cut off in one direction: this needs {missing}.");
    }

    private static async Task CheckAsync(ProcessCluster cluster, List<Operation> history, List<AcknowledgedWrite> acknowledged)
    {
        var verdicts = Linearizability.Check(history);
        Assert.All(verdicts, verdict => Assert.Equal(Verdict.Linearizable, verdict.Verdict));

        await cluster.RightLogsAsync(acknowledged, Stop);
        var unknown = history.Count(operation => operation.Result == OperationResult.Unknown);
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{history.Count} operations, {unknown} unknown, {acknowledged.Count} acknowledged writes, {verdicts.Sum(verdict => verdict.Steps)} steps of the checker");
    }

    private static Task ProgressAsync(ConcurrentQueue<Operation> history, int count, List<Task> clients) =>
        Load.GrownAsync(() => history.Count, count - history.Count, "operations", clients, Stop, TimeSpan.FromSeconds(60 + (count / 200)));

    /// <summary>
    /// A leader dies; or stands still, or is not heard, or does not hear, for longer than it takes the others to elect another.
    /// </summary>
    private static async Task StrikeAsync(ProcessCluster cluster, MemberNetwork? network, int round)
    {
        var leader = await cluster.LeaderAsync(Stop);
        var others = cluster.Nodes.Hubs.Where(hub => hub != leader).Select(cluster.IndexOf).ToList();
        switch (round % 4)
        {
            case 1 when network is not null:
                await network.CutAsync(cluster.IndexOf(leader), others, Stop);
                await TimeAsync("the cut");
                Assert.True(await network.HealAsync(Stop) > 0, "Nothing was cut off.");
                break;
            case 3 when network is not null:
                foreach (var other in others)
                {
                    await network.CutAsync(other, [cluster.IndexOf(leader)], Stop);
                }

                await TimeAsync("the cut");
                Assert.True(await network.HealAsync(Stop) > 0, "Nothing was cut off.");
                break;
            case 1 or 2:
                cluster.Nodes.Pause(leader);
                await TimeAsync("the pause");
                cluster.Nodes.Resume(leader);
                break;
            default:
                await cluster.Nodes.KillAsync(leader, Stop);
                break;
        }
    }

    private static Task TimeAsync(string what)
    {
        var begun = TimeProvider.System.GetTimestamp();
        return Eventually.TrueAsync(() => TimeProvider.System.GetElapsedTime(begun) > Strike, what, Stop);
    }

    private static async Task AskAsync(
        QuicksilverClient link, int client, Random random, ConcurrentQueue<Operation> history, ConcurrentQueue<AcknowledgedWrite> acknowledged, CancellationToken enough)
    {
        var keyspace = link.Keyspace("history");
        var known = new Revision[Keys];
        for (var i = 0; !enough.IsCancellationRequested; i++)
        {
            var number = random.Next(Keys);
            var key = $"k{number}";
            var value = string.Create(CultureInfo.InvariantCulture, $"{client}/{i}");
            var kind = random.Next(10) switch { < 4 => OperationKind.Get, < 7 => OperationKind.Put, < 9 => OperationKind.PutIf, _ => OperationKind.Delete };
            var asked = new Operation(
                client, key, kind, kind is OperationKind.Put or OperationKind.PutIf ? value : null, known[number], OperationResult.Unknown, null, default,
                TimeProvider.System.GetTimestamp(), 0);
            try
            {
                if (kind == OperationKind.Get)
                {
                    var entry = await keyspace.GetAsync(key, ReadOptions.Linearizable, CancellationToken.None);
                    known[number] = entry?.Revision ?? default;
                    asked = asked with { Result = OperationResult.Done, Value = entry?.Text, Revision = known[number] };
                }
                else
                {
                    var result = kind == OperationKind.Delete
                        ? await keyspace.DeleteAsync(key, cancellation: CancellationToken.None)
                        : await keyspace.PutAsync(key, value, kind == OperationKind.PutIf ? new() { IfRevision = known[number] } : null, CancellationToken.None);
                    known[number] = kind == OperationKind.Delete ? default : result.Revision;
                    asked = asked with
                    {
                        Result = result.Status == CommitStatus.Committed ? OperationResult.Done : OperationResult.Refused, Revision = result.Revision,
                    };
                    if (result.Status == CommitStatus.Committed)
                    {
                        acknowledged.Enqueue(new(result.OperationId, result.Revision));
                    }
                }
            }
            catch (QuicksilverException e) when (e.Outcome == WriteOutcome.NotCommitted)
            {
                // It certainly did not happen: as if it had not been asked.
                continue;
            }
            catch (QuicksilverException)
            {
                // Unknown, or a read without an answer.
            }

            history.Enqueue(asked with { Returned = TimeProvider.System.GetTimestamp() });
        }
    }
}
