namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: a command gives and takes exactly the rights that it names. Method: a node, and the list of rights.</summary>
public sealed class GrantTests(LiveNode node) : IClassFixture<LiveNode>
{
    [Fact]
    public async Task Grant_changes_only_what_it_names()
    {
        async Task<string> QsAsync(string line)
        {
            var run = await node.QsAsync(line.Split(' '));
            Assert.True(run.Code == 0, run.Errors);
            return run.Output;
        }

        await QsAsync("access add granted --read a --write a/b/ --max-calls 5 --max-writes 7 --expires 1h");
        var before = (await QsAsync("access list")).Split('\n');
        await QsAsync("access grant granted --read a --evaluate c --max-calls 6");
        var after = (await QsAsync("access list")).Split('\n');
        Assert.Equal(["  calls 5"], before.Except(after));
        Assert.Equal(["  evaluate c", "  calls 6"], after.Except(before));
        Assert.Equal(before.Length + 1, after.Length);
    }

    [Theory]
    [InlineData("add", "--read")]
    [InlineData("set", "--write")]
    [InlineData("grant", "--evaluate")]
    [InlineData("role", "--read")]
    public async Task New_prefix_that_ends_within_a_name_needs_a_confirmation(string command, string right)
    {
        var name = await node.KeyspaceAsync();
        await RunAsync($"access add {name}-old", ExitCodes.Ok);
        var line = $"access {command} {name}{(command == "add" ? "" : "-old")} {right} {name}/tenant1";

        Assert.EndsWith($"{right} {name}/tenant1/\n", await RunAsync(line, ExitCodes.Usage), StringComparison.Ordinal);

        Assert.DoesNotContain($"{name}/tenant1", (await node.QsAsync("access", "list")).Output, StringComparison.Ordinal);
        await RunAsync($"{line} --open-prefix", ExitCodes.Ok);
        await RunAsync(line, command == "add" ? ExitCodes.Usage : ExitCodes.Ok);
    }

    [Theory]
    [InlineData("--read shop", "read shop")]
    [InlineData("--role shoppers", "role shoppers")]
    [InlineData("--read shop/a/b/", null)]
    public async Task Revocation_is_refused_if_another_right_includes_the_whole_right(string other, string? source)
    {
        var name = await node.KeyspaceAsync();
        await RunAsync("access role shoppers --read sh*", ExitCodes.Ok);
        await RunAsync($"access add {name} --read shop/a/ {other}", ExitCodes.Ok);

        var said = await RunAsync($"access revoke {name} --read shop/a/", source is null ? ExitCodes.Ok : ExitCodes.Error);

        Assert.Contains(source is null ? "" : $"through '{source}'", said, StringComparison.Ordinal);
        var row = await node.QsAsync("get", "quicksilver.access", $"principal/{name}");
        Assert.Equal(source is not null, row.Output.Contains("read shop/a/\n", StringComparison.Ordinal));
    }

    private async Task<string> RunAsync(string line, int code)
    {
        var run = await node.QsAsync(line.Split(' '));
        Assert.True(run.Code == code, $"{line} ended with {run.Code}: {run.Errors}");
        return run.Errors;
    }
}
