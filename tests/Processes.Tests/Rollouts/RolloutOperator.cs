using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>Steers rollouts with <c>qs</c> in this process, and reads their states.</summary>
internal sealed class RolloutOperator(IQuicksilverClient client, params string[] gateways)
{
    public const string Rows = "quicksilver.rollouts";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Such as <c>Copying 2</c>, <c>Held 0</c> or <c>Pushing</c>.</summary>
    public static string StepOf(JsonNode state) =>
        state["push"] is null ? $"{state["phase"]} {state["steps"]!.AsArray().Count}" : "Pushing";

    public async Task<string> QsAsync(string line)
    {
        using var output = new MemoryStream();
        await using var errors = new StringWriter();
        string[] args = [.. line.Split(' '), .. gateways.SelectMany(gateway => new[] { "--gateway", gateway }), "--timeout", "60"];
        Assert.True(await QsCommand.RunAsync(args, output, errors).WaitAsync(ChildProcess.Limit, Stop) == 0, $"{line}: {errors}");
        return Encoding.UTF8.GetString(output.ToArray());
    }

    /// <summary>Returns the first state that is read and wanted.</summary>
    public async Task<JsonNode> ReachAsync(string keyspace, Func<JsonNode, bool> isWanted, TimeSpan? deadline = null)
    {
        JsonNode state = new JsonObject();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        await Eventually.TrueAsync(
            async () =>
            {
                await pace.WaitForNextTickAsync(Stop);
                var row = await client.Keyspace(Rows).GetAsync($"{keyspace}/state", ReadOptions.Linearizable, Stop);
                return isWanted(state = JsonNode.Parse(row!.Text)!);
            },
            $"a state of {keyspace}", Stop, deadline, () => state.ToJsonString());
        return state;
    }

    public Task<JsonNode> ReachAsync(string keyspace, string step) => ReachAsync(keyspace, state => StepOf(state) == step);
}
