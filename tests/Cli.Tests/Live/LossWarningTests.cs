using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: a command that removes more than its user may expect says so, and its advice works. Method: a node, and the printed advice.
/// </summary>
public sealed class LossWarningTests(LiveNode node)
{
    [Fact]
    public async Task Deletion_of_a_flag_that_is_on_names_a_preview_of_its_undo()
    {
        var keyspace = await node.KeyspaceAsync();
        await node.QsAsync("put", keyspace, "it's", "on");
        await QsAsync($"put {keyspace} unused off");
        await QsAsync($"flag percent {keyspace} unreached 0");
        Assert.Equal("", (await QsAsync($"flag delete {keyspace} unused")).Errors);
        Assert.Equal("", (await QsAsync($"flag delete {keyspace} unreached")).Errors);

        var advice = (await node.QsAsync("flag", "delete", keyspace, "it's")).Errors.Split("run: ")[1].Trim();
        await node.QsAsync("put", keyspace, "it's-killed", "off");
        var preview = await node.ShellAsync(advice, TestContext.Current.CancellationToken);
        Assert.Equal("put\tit's\n", preview.Output);

        await node.ShellAsync($"{advice} --yes", TestContext.Current.CancellationToken);
        Assert.Equal("on", (await node.QsAsync("get", keyspace, "it's")).Output.Trim());
        Assert.Equal("off", (await node.QsAsync("get", keyspace, "it's-killed")).Output.Trim());
    }

    private async Task<QsRun> QsAsync(string line)
    {
        var run = await node.QsAsync([.. DocumentBlock.Words(line)]);
        Assert.True(run.Code == 0, run.Errors);
        return run;
    }
}
