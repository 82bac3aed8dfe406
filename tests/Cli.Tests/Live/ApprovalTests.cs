using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: <c>qs rollout next</c> passes only the change that a person has seen, and a skip shows in the result. Method: a keyspace whose
/// only ring needs an approval, on a node.
/// </summary>
public sealed class ApprovalTests(LiveNode node) : KeyspaceStory(node)
{
    [Theory]
    [InlineData("")]
    [InlineData(" --skip-bake")]
    public async Task Only_the_change_that_the_command_names_passes(string option)
    {
        var seen = await StartAsync("0", "first", state => state.AwaitsApproval);
        Assert.Contains($"run 'qs rollout next {Name} --change {seen}'", (await QsAsync("rollout status KS")).Output, StringComparison.Ordinal);
        var present = await WriteAsync("second", state => state.AwaitsApproval && state.Change != seen);

        Assert.Contains($"change {seen} is not the present one", await RejectedAsync($"--change {seen}{option}"), StringComparison.Ordinal);
        Assert.Matches($"Change {present} has price\\..* --change {present}{option}'", await RejectedAsync(option));

        await QsAsync($"rollout next KS --change {present}{option}");
        Assert.Equal("second", await StableAsync());
        Assert.DoesNotContain("skipped", (await QsAsync("rollout status KS --json")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_bake_ends_early_only_by_a_skip_which_stays_in_the_result()
    {
        var change = await StartAsync("1h", "new", state => state.Phase == RolloutPhase.Baking);

        Assert.Matches("has not passed its bake.*--skip-bake", await RejectedAsync($"--change {change}"));

        await QsAsync($"rollout next KS --change {change} --skip-bake");
        var result = JsonNode.Parse((await QsAsync("rollout wait KS --json")).Output)!;
        Assert.Equal(("passedWithDoubts", true), ((string?)result["result"], (bool?)result["strict"]));
        Assert.Contains("skipped", result["doubts"]!.AsArray().Select(doubt => (string?)doubt!["kind"]));
    }

    [Theory]
    [InlineData("yes", "new")]
    [InlineData("", "old")]
    public async Task A_terminal_shows_the_keys_and_asks(string typed, string stable)
    {
        await StartAsync("0", "new", state => state.AwaitsApproval);
        using var errors = new StringWriter();
        var terminal = new Surroundings(Stream.Null, errors)
        {
            Input = () => new MemoryStream(Encoding.UTF8.GetBytes($"{typed}\n")), CommandIsTyped = true, ErrorsAreSeen = true, Width = 80,
        };

        var run = await Node.QsAsync(terminal, "rollout", "next", Name);

        Assert.Contains("has price.", $"{errors}{run.Errors}", StringComparison.Ordinal);
        Assert.Equal(stable, await StableAsync());
    }

    private async Task<long> StartAsync(string bake, string price, Func<RolloutState, bool> isReached)
    {
        await QsAsync("put KS price old");
        await QsAsync($"rollout set KS --ring - --timed --quiet 0 --bake {bake} --approve 1");
        return await WriteAsync(price, isReached);
    }

    private async Task<long> WriteAsync(string price, Func<RolloutState, bool> isReached)
    {
        await QsAsync($"put KS.next price {price}");
        var state = await new RolloutClient(Node.Client).FollowAsync(Name, Stop).FirstAsync(isReached, Stop).AsTask()
            .WaitAsync(Eventually.Deadline, Stop);
        Assert.Equal(state.Change, (long?)JsonNode.Parse((await QsAsync("rollout status KS --json")).Output)!["change"]);
        return state.Change!.Value;
    }

    private async Task<string> RejectedAsync(string options)
    {
        var run = await Node.QsAsync(["rollout", "next", Name, .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);
        Assert.Equal((ExitCodes.ConditionFailed, "old"), (run.Code, await StableAsync()));
        return run.Errors;
    }

    private async Task<string> StableAsync() => (await QsAsync("get KS.stable price")).Output.Trim();
}
