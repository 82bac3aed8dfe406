using Grpc.Core;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <content>The cells again while the cluster has faults.</content>
public sealed partial class AccessTests
{
    private sealed record Cell(string Operation, int Principal, string Expected)
    {
        public string Verb => Operation.Split(' ')[0];

        /// <summary>What needs a cluster of its own, or a node that is not ready.</summary>
        public bool IsForFaults => Verb is not ("create" or "drop" or "live" or "gateway" or "readiness" or "health");

        /// <summary>What a region does without the hub. It cannot write, and knows all the same who may not. A <c>replace</c> first reads at the hub.</summary>
        public bool IsOfRegion => Verb is "get" or "scan" or "watch" or "list" or "resolve" or "catalog" or "ping" or "status" or "metrics" or "access"
            ? !Operation.EndsWith("linearizable", StringComparison.Ordinal)
            : Expected == "." && Verb is not ("put-at-eu" or "replace") && !Operation.Contains(AccessPolicy.Keyspace.Value, StringComparison.Ordinal);
    }

    private static List<Cell> CellsForFaults() =>
    [
        .. from words in ReadCells()
           let operation = string.Join(' ', words[..^Principals.Length])
           from principal in Enumerable.Range(0, Principals.Length)
           let cell = new Cell(operation, principal, words[^(Principals.Length - principal)])
           where cell.IsForFaults
           select cell,
    ];

    /// <summary>Tokens are good for a while only: to be made anew for each round.</summary>
    private List<HttpClient> CallersOf(string node, Dictionary<string, Credentials> credentials) =>
        [.. Principals.Select(principal => HttpOf(node, principal.Name, credentials.GetValueOrDefault(principal.Name)))];

    private Func<HttpClient, string, string, Task<string>>[] Transports => [HttpAsync, GrpcAsync];

    /// <summary>Whoever is refused is never let in because somebody cannot be asked. What is permitted may fail meanwhile.</summary>
    [Fact(Explicit = true)]
    public async Task Nobody_gets_more_while_leaders_die_and_regions_are_cut_off()
    {
        await StartAsync(hubs: 3);
        var credentials = await AddPrincipalsAsync();
        await _cluster.LevelAsync("eu", Stop);
        var cells = CellsForFaults();
        var faults = Task.Run(
            async () =>
            {
                for (var round = 0; round < Soak.Rounds(3); round++)
                {
                    await RestartAsync(_cluster.Leader ?? Hub);
                    await RestartAsync("eu");
                    await CutOffAsync(cells, credentials);
                }
            },
            Stop);
        var (wrong, asked) = (new List<string>(), 0);
        do
        {
            foreach (var node in new[] { _cluster.Hubs[1], "eu" })
            {
                var callers = CallersOf(node, credentials);
                await Parallel.ForEachAsync(
                    cells.Where(cell => cell.Expected == "."),
                    new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = Stop },
                    async (cell, _) =>
                    {
                        foreach (var transport in Transports)
                        {
                            try
                            {
                                var answer = await transport(callers[cell.Principal], node, cell.Operation);
                                if (answer != NotAsked && !IsRight(answer, cell.Expected))
                                {
                                    lock (wrong)
                                    {
                                        wrong.Add($"{cell.Operation} as {Principals[cell.Principal].Name} at {node}: {answer}");
                                    }
                                }

                                Interlocked.Increment(ref asked);
                            }
                            catch (Exception e) when (e is HttpRequestException or RpcException or IOException or OperationCanceledException or Xunit.Sdk.XunitException && !Stop.IsCancellationRequested)
                            {
                                // Nobody was there, or could decide.
                            }
                        }
                    });
            }
        }
        while (!faults.IsCompleted);

        await faults;
        Assert.True(wrong.Count == 0, $"{wrong.Count} of {asked}:\n{string.Join('\n', wrong.Take(30))}");
        Assert.True(asked > 300, $"Only {asked} requests were answered.");
    }

    private async Task RestartAsync(string node)
    {
        await _cluster.StopAsync(node);
        await _cluster.StartAsync(node, Stop);
        await _cluster.LevelAsync(node, Stop);

        // A region that has not heard the time yet can make no write, and so not hear that it may not.
        await Eventually.TrueAsync(() => _cluster[node].Status.Lag is not null, "a node that has heard from the hub", Stop);
    }

    /// <summary>A region that knows that the hub is gone answers what it can by itself: each cell as it says, and at once.</summary>
    private async Task CutOffAsync(List<Cell> cells, Dictionary<string, Credentials> credentials)
    {
        foreach (var hub in _cluster.Hubs)
        {
            _cluster.Network(hub).BlackHole();
        }

        await Eventually.TrueAsync(() => _cluster["eu"].Status.State.StartsWith("disconnected", StringComparison.Ordinal), "a region that knows that it is cut off", Stop);
        var callers = CallersOf("eu", credentials);
        var answers = new Dictionary<bool, int> { [true] = 0, [false] = 0 };
        foreach (var cell in cells.Where(cell => cell.IsOfRegion))
        {
            foreach (var transport in Transports)
            {
                var answer = await transport(callers[cell.Principal], "eu", cell.Operation);
                if (answer != NotAsked)
                {
                    Assert.True(IsRight(answer, cell.Expected), $"{cell.Operation} as {Principals[cell.Principal].Name} at eu, cut off: expected {cell.Expected}, got {answer}");
                    answers[cell.Expected != "."]++;
                }
            }
        }

        Assert.StartsWith("disconnected", _cluster["eu"].Status.State, StringComparison.Ordinal);
        Assert.True(answers[true] > 100 && answers[false] > 300, $"{answers[true]} requests were permitted and {answers[false]} refused.");
        foreach (var hub in _cluster.Hubs)
        {
            _cluster.Network(hub).Heal();
        }

        await _cluster.LevelAsync("eu", Stop);
    }
}
