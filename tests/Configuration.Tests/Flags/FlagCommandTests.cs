using System.Text;
using Quicksilver.Model;
using static Quicksilver.Configuration.Tests.FlagModelTests;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: <c>qs flag</c> changes the flag that the person means, or says that it did not. Method: qs at a real node.</summary>
[Collection(FlagNode.Name)]
public sealed class FlagCommandTests(Node node)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private async Task<string> QsAsync(string line, int exitCode = 0)
    {
        var (code, output, errors) = await node.RunQsAsync(["flag", .. line.Split(' ')]);
        Assert.True(code == exitCode, $"{line}: {code} {errors}");
        return output + errors;
    }

    [Fact]
    public async Task Switching_off_finds_another_case_and_names_near_flags_for_an_unknown_name()
    {
        await node.PutAsync("names", ("checkout", "on"), ("search", "on"), ("Twice", "on"), ("twice", "on"), ("prod/checkout", "on"));
        Assert.Matches("^changed checkout.*\n.*'prod/checkout' is still on", await QsAsync("off names Checkout", exitCode: 1));
        Assert.Null(await node.Keyspace("names").GetAsync("Checkout", cancellation: Stop));
        Assert.Equal("off\n", await QsAsync("eval names CHECKOUT"));
        Assert.Contains("Did you mean 'search'?", await QsAsync("off names serach", exitCode: 3));
        Assert.Contains("'twice' is still on", await QsAsync("off names Twice", exitCode: 1));

        // It would be created on for all others.
        Assert.Contains("Did you mean 'checkout' or", await QsAsync("target names chekout --user eve --exclude", exitCode: 3));
    }

    [Fact]
    public async Task Flags_with_a_comment_in_utf16_or_with_broken_json_can_be_switched_off()
    {
        await node.PutAsync("saved", ("comment", "// until May\n{\"enabled\":true}\n"), ("broken", "{\"enabled\":true,,"));
        byte[] utf16 = [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes("{\"enabled\":true}\r\n")];
        await node.Keyspace("saved").CommitAsync([], [Mutation.Put("utf16", utf16)], cancellation: Stop);
        Assert.Equal("on\non\n", await QsAsync("eval saved comment") + await QsAsync("eval saved utf16"));
        foreach (var name in new[] { "comment", "utf16", "broken" })
        {
            await QsAsync($"off saved {name}");
            Assert.Equal("off\n", await QsAsync($"eval saved {name}"));
        }

        Assert.Contains("true,,", await QsAsync("show saved broken"));
        await QsAsync("on saved broken", exitCode: 1);
    }

    [Fact]
    public async Task Off_is_false_for_boolean_variants_and_other_variants_and_guards_say_what_to_do()
    {
        await node.PutAsync("effects", ("live", "on"), ("word", "on"));
        await QsAsync("variant effects pay yes --value true --default");
        await QsAsync("off effects pay");
        Assert.Contains("\"value\":false", await QsAsync("eval effects pay --user ada --json"));
        Assert.Contains("ask OpenFeature for true or false", await QsAsync("variant effects live green --value green", exitCode: 2));
        await QsAsync("variant effects live green --value green --user bob --exact");
        Assert.Contains("--when-off", await QsAsync("off effects live"));
        await QsAsync("variant effects live grey --value grey --when-off");
        Assert.Equal("off\tgrey\t\"grey\"\n", await QsAsync("eval effects live --user bob"));
        Assert.Contains("counts as one user", await QsAsync("target effects live --user ada,bob --exact"));

        await node.QsAsync("guard", "set", "effects", "--valid-json", "--yes");
        Assert.Contains("--override-guard", await QsAsync("off effects word", exitCode: 7));
        await QsAsync("off effects word --override-guard");
    }

    [Fact]
    public async Task A_schedule_a_percentage_and_an_exclusion_limit_each_other()
    {
        await node.PutAsync("dates", ("sale", With(Window("""{"Start":"2099-01-02T00:00:00Z"}"""))));
        await QsAsync("target dates sale --user eve --exclude");
        Assert.Contains("Off for everybody. From ", await QsAsync("percent dates sale 100"));
        await QsAsync("schedule dates sale --until 2099-02-01T00:00Z");
        Assert.Equal("off\n", await QsAsync("eval dates sale --user ada"));
        Assert.Contains("with its offset", await QsAsync("schedule dates sale --from 2001-01-01", exitCode: 2));
        Assert.Contains("On for everybody, except the user eve.", await QsAsync("schedule dates sale --from 2001-01-01T09:00+01:00 --until 2099-01-01T00:00Z"));
        Assert.DoesNotContain("From ", await QsAsync("schedule dates sale --remove"));
        Assert.Contains("depends on the user", await QsAsync("eval dates sale"));
    }
}
