using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Load;

/// <summary>A keyspace with two rings. It writes the rows of orders itself, because a start of <c>qs</c> would take a core.</summary>
internal sealed class StagedLoad(IQuicksilverClient client, string name)
{
    private const string Rows = "quicksilver.rollouts";
    private const string Plan = """{"rings":["eu","-"],"bake":"01:00:00","quiet":"00:00:00"}""";

    private readonly Keys _keys = new(new() { Scenario = ScenarioKind.Put, Gateways = [], Concurrency = [] });
    private readonly Random _random = new(1);
    private JsonArray _steps = [];

    public bool IsRunning => _steps.Count > 0;

    public static async Task<StagedLoad> CreateAsync(IQuicksilverClient client, string name, int keys, CancellationToken stop)
    {
        var staged = new StagedLoad(client, name);
        await client.Catalog.CreateAsync(Rows, cancellation: stop);
        await client.Catalog.CreateAsync(name, cancellation: stop);
        await staged.WriteAsync(name, keys, stop);
        await staged.OrderAsync($$"""{"kind":"Set","plan":{{Plan}}}""", "Preparing", stop);
        return staged;
    }

    /// <summary>Holds the keyspace first, so that all of the change is one rollout.</summary>
    public async Task ChangeAsync(int keys, CancellationToken stop)
    {
        await WriteAsync($"{name}.next", 1, stop);
        await OrderAsync("""{"kind":"Abort"}""", "Aborting", stop);
        await WriteAsync($"{name}.next", keys, stop);
    }

    public Task<(long Start, long End)> StepAsync(CancellationToken stop) => IsRunning
        ? OrderAsync($$"""{"kind":"Next","step":{{_steps[^1]!.ToJsonString()}}}""", _steps.Count == 1 ? "Copying" : "Finishing", stop)
        : OrderAsync("""{"kind":"Next","inParts":true}""", "Copying", stop);

    private async Task WriteAsync(string keyspace, int keys, CancellationToken stop)
    {
        foreach (var part in Enumerable.Range(0, keys).Chunk(5_000))
        {
            var puts = Array.ConvertAll(part, i => Mutation.Put(_keys[i], _keys.Value(_random)));
            await client.Keyspace(keyspace).CommitAsync([], puts, cancellation: stop);
        }
    }

    /// <summary>Returns the timestamps at which a watch saw the phase start and end.</summary>
    private async Task<(long Start, long End)> OrderAsync(string order, string phase, CancellationToken stop)
    {
        var (rows, options) = (client.Keyspace(Rows), new WatchOptions { Prefix = Encoding.UTF8.GetBytes($"{name}/state") });
        await using var events = rows.WatchAsync(options, stop).GetAsyncEnumerator(stop);
        await events.MoveNextAsync();
        await rows.PutAsync($"{name}/order", order, cancellation: stop);
        for (long? start = null; await events.MoveNextAsync();)
        {
            if (events.Current is not WatchEvent.Changed { Changes: [Change.Put put] })
            {
                continue;
            }

            var (now, state) = (TimeProvider.System.GetTimestamp(), JsonNode.Parse(put.Entry.Text)!);
            if (state["refusal"] is not null || (phase != "Aborting" && (string?)state["phase"] == "Aborting"))
            {
                throw new InvalidOperationException($"The order {order} led to {put.Entry.Text}.");
            }

            if ((string?)state["phase"] == phase)
            {
                start ??= now;
            }
            else if (start is not null)
            {
                _steps = state["steps"]!.AsArray();
                return (start.Value, now);
            }
        }

        throw new InvalidOperationException($"The watch of {Rows} has ended.");
    }
}
