using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: a command acts on the flag or key that its user means, or fails. Method: near names at a node, and advice that is pasted into a shell.
/// </summary>
public sealed class FlagNameTests(LiveNode node) : KeyspaceStory(node)
{
    private const string Odd = "R&D $HOME's";

    public static MatrixTheoryData<string, string> Misses { get; } = new(
        ["chekout", "discount", "test/discount", "check"], ["KS", "KS.next", "KS --now"]);

    [Theory]
    [MemberData(nameof(Misses))]
    public async Task Kill_switch_with_a_near_name_fails_and_changes_nothing(string name, string place)
    {
        await PutAsync(("checkout", "on"), ("prod/discount", "on"));
        await (place == "KS" ? Task.CompletedTask : StageAsync());

        Assert.Contains("--exact", (await QsAsync($"flag off {place} {name}", ExitCodes.NotFound)).Errors, StringComparison.Ordinal);
        Assert.Equal("checkout=on prod/discount=on", await KeysAsync(place == "KS" ? "" : ".next"));
        await QsAsync($"flag off {place} {name} --exact");
    }

    [Fact]
    public async Task Kill_switch_creates_a_name_that_is_unrelated_or_near_only_to_flags_that_are_off()
    {
        await PutAsync(("checkout", "off"), ("search", "on"));

        await QsAsync("flag off KS checkout-v2");
        await QsAsync("flag off KS own");
    }

    [Fact]
    public async Task Kill_switch_knows_the_flags_that_only_the_rings_still_have()
    {
        await PutAsync(("checkout", "on"), ("checkout-v2", "on"));
        await StageAsync();
        await QsAsync("delete KS.next checkout-v2");

        await QsAsync("flag off KS.next checkout-v2");
        await QsAsync("delete KS.next --prefix checkout --open-prefix --yes");
        await QsAsync("flag off KS chekout --now", ExitCodes.NotFound);
    }

    [Theory]
    [InlineData("on")]
    [InlineData("percent", "5")]
    [InlineData("target", "--user ada")]
    [InlineData("schedule", "--from 2027-01-04T08:00Z")]
    [InlineData("variant", "green")]
    public async Task Edit_does_not_create_a_flag_for_a_typing_error(string command, string arguments = "")
    {
        Task EditAsync(string name, int code) => QsAsync($"flag {command} KS {name} {arguments}".TrimEnd(), code);
        await PutAsync(("checkout1", "off"), ("prod/discount", "on"));

        await EditAsync("chekout1", ExitCodes.NotFound);
        await EditAsync("discount", ExitCodes.NotFound);
        Assert.Equal("checkout1=off prod/discount=on", await KeysAsync());
        foreach (var usual in new[] { "checkout2", "checkout1-new", "prod/checkout1", "test/discount", "discount --exact" })
        {
            await EditAsync(usual, 0);
        }
    }

    [Theory]
    [InlineData("flag off KS checkout", ExitCodes.Error)]
    [InlineData("flag off KS checkout --now", ExitCodes.Error)]
    [InlineData("flag off KS chekout", ExitCodes.NotFound)]
    public async Task Advice_of_the_kill_switch_survives_pasting(string line, int code)
    {
        await PutAsync(("checkout", "off"), ($"{Odd}/checkout", "on"));
        await (line.EndsWith("--now", StringComparison.Ordinal) ? StageAsync() : Task.CompletedTask);

        await PasteAsync(await QsAsync(line, code));

        Assert.Equal($"{Odd}/checkout=off checkout=off", await KeysAsync());
    }

    [Fact]
    public async Task Advice_for_a_value_that_is_not_a_flag_survives_pasting()
    {
        await PutAsync((Odd, "maybe"));

        await PasteAsync(await Node.QsAsync("flag", "off", Name, Odd));

        Assert.Equal($"{Odd}=off", await KeysAsync());
    }

    [Theory]
    [InlineData("checkout", "checkout=on checkout-v2=off shop/=off shop/a=off")]
    [InlineData("--prefix checkout", "checkout=on checkout-v2=on shop/=off shop/a=off")]
    [InlineData("shop/", "checkout=off checkout-v2=off shop/=on shop/a=on")]
    [InlineData("--key shop/", "checkout=off checkout-v2=off shop/=on shop/a=off")]
    [InlineData("", "checkout=on checkout-v2=on shop/=on shop/a=on")]
    public async Task Undo_resets_one_key_unless_it_is_given_a_prefix(string what, string expected)
    {
        string[] keys = ["checkout", "checkout-v2", "shop/", "shop/a"];
        var to = await PutAsync([.. keys.Select(key => (key, "on"))]);
        await PutAsync([.. keys.Select(key => (key, "off"))]);

        await QsAsync($"undo KS {what} --to {to} --yes");

        Assert.Equal(expected, await KeysAsync());
    }

    [Fact]
    public async Task Undo_of_one_key_leaves_its_neighbours_also_in_the_rings()
    {
        var to = await PutAsync(("checkout", "on"), ("checkout-v2", "on"));
        await PutAsync(("checkout-v2", "off"));
        await QsAsync($"undo KS checkout --to {to}");
        Assert.Contains("--prefix", (await QsAsync($"undo KS check --to {to} --yes", ExitCodes.Usage)).Errors, StringComparison.Ordinal);
        await StageAsync();
        await QsAsync("put KS checkout off --now");
        await QsAsync("put KS checkout-v3 off --now");
        await QsAsync("delete KS.next checkout-v3");

        await QsAsync($"undo KS checkout --to {to} --yes --now");

        Assert.Equal("checkout=on checkout-v2=off checkout-v3=off", await KeysAsync(".stable"));
    }

    private async Task PasteAsync(QsRun run)
    {
        var advice = run.Errors.Split('\n').First(line => line.Contains("run: ", StringComparison.Ordinal)).Split("run: ")[1];
        var pasted = await Node.ShellAsync(advice, Stop);
        Assert.True(pasted.Code == 0, $"{advice}: {pasted.Errors}");
    }

    private async Task<long> PutAsync(params (string Key, string Value)[] rows) => (await Node.Client.Keyspace(Name).CommitAsync(
        [], [.. rows.Select(row => Mutation.Put(row.Key, Encoding.UTF8.GetBytes(row.Value)))], cancellation: Stop)).Revision.Value;
}
