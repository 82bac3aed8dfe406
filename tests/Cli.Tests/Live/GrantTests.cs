namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: the command that errors advise for a missing right takes no other right away. Method: a node, and the list of rights.</summary>
public sealed class GrantTests(LiveNode node)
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

        await QsAsync("access add granted --read a --write a/b --max-calls 5 --max-writes 7 --expires 1h");
        var before = (await QsAsync("access list")).Split('\n');
        await QsAsync("access grant granted --read a --evaluate c --max-calls 6");
        var after = (await QsAsync("access list")).Split('\n');
        Assert.Equal(["  calls 5"], before.Except(after));
        Assert.Equal(["  evaluate c", "  calls 6"], after.Except(before));
        Assert.Equal(before.Length + 1, after.Length);
    }
}
