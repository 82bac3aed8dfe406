using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Cli.Streams;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: settings of a keyspace can be changed, and what is not named stays. Method: <c>qs keyspace</c> against a node.</summary>
public sealed class KeyspaceTests(LiveNode node)
{
    [Fact]
    public async Task Settings_are_changed_and_count_for_the_next_write()
    {
        var keyspace = await node.KeyspaceAsync();
        await node.QsAsync("put", keyspace, "k", "v");
        Assert.Contains("changed keyspace", (await node.QsAsync("keyspace", "update", keyspace, "--skip-unchanged")).Output, StringComparison.Ordinal);
        Assert.Contains("has these settings already", (await node.QsAsync("keyspace", "update", keyspace, "--shards", "1")).Output, StringComparison.Ordinal);
        Assert.Equal((1, true), await SettingsAsync(keyspace));
        Assert.Contains("nothing to change", (await node.QsAsync("put", keyspace, "k", "v")).Output, StringComparison.Ordinal);

        await node.QsAsync("keyspace", "update", keyspace, "--skip-unchanged", "false", "--shards", "4");
        Assert.Equal((4, false), await SettingsAsync(keyspace));
        Assert.Contains("committed", (await node.QsAsync("put", keyspace, "k", "v")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Settings_of_a_keyspace_that_does_not_exist_are_refused() =>
        Assert.Equal(ExitCodes.NotFound, (await node.QsAsync("keyspace", "update", "nowhere", "--skip-unchanged")).Code);

    [Theory]
    [InlineData("y", "--json", ExitCodes.Usage)]
    [InlineData("NAME", "--json", ExitCodes.Ok)]
    [InlineData("", "--yes", ExitCodes.Ok)]
    public async Task At_a_terminal_a_keyspace_is_deleted_only_after_its_name_is_typed(string typed, string option, int expected)
    {
        var keyspace = await node.KeyspaceAsync();
        var input = Encoding.UTF8.GetBytes($"{(typed == "NAME" ? keyspace : typed)}\n");
        var terminal = new Surroundings(Stream.Null, TextWriter.Null)
        {
            Input = () => new MemoryStream(input), CommandIsTyped = true, ErrorsAreSeen = true, Width = 80,
        };

        Assert.Equal(expected, (await node.QsAsync(terminal, "keyspace", "delete", keyspace, option)).Code);
        Assert.Equal(expected == ExitCodes.Ok ? ExitCodes.NotFound : ExitCodes.Ok, (await node.QsAsync("scan", keyspace)).Code);
    }

    [Theory]
    [InlineData("bash --norc -i", true)]
    [InlineData("bash", false)]
    public async Task Only_a_typed_command_asks_at_a_real_terminal(string shell, bool isAsked)
    {
        Testing.Needs.Program("script", "bsdutils");
        var keyspace = await node.KeyspaceAsync();

        var run = await node.ShellAsync(
            $"echo no | script -qc \"{shell} -c 'qs keyspace delete {keyspace} --timeout 60; echo ended'\" /dev/null",
            TestContext.Current.CancellationToken);

        Assert.True(isAsked == run.Output.Contains("to confirm", StringComparison.Ordinal), run.Output);
        Assert.Equal(isAsked ? ExitCodes.Ok : ExitCodes.NotFound, (await node.QsAsync("scan", keyspace)).Code);
    }

    private async Task<(int Shards, bool SkipUnchanged)> SettingsAsync(string keyspace)
    {
        var line = (await node.QsAsync("keyspace", "list", "--json")).Output.Split('\n').Single(line => line.Contains($"\"{keyspace}\"", StringComparison.Ordinal));
        var settings = JsonNode.Parse(line)!;
        return (settings["shards"]!.GetValue<int>(), settings["skipUnchanged"]!.GetValue<bool>());
    }
}
