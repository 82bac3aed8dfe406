namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: no command changes who has a flag in a way that it does not state. Method: each such command, at a node.</summary>
public sealed class DoubtfulEditTests(LiveNode node) : KeyspaceStory(node)
{
    [Theory]
    [InlineData("on KS pay", "target KS pay --user ada")]
    [InlineData("target KS pay --group staff --percent 10", "percent KS pay 50")]
    [InlineData("percent KS pay 50", "variant KS pay green --value green --default")]
    [InlineData("segment KS abroad --where country!=DE --or-missing", "segment KS abroad --where country!=AT")]
    public async Task Edit_with_a_further_effect_needs_a_confirmation(string first, string edit)
    {
        await QsAsync($"flag {first}");
        var before = await KeysAsync();

        Assert.Contains("--exact", (await QsAsync($"flag {edit}", ExitCodes.Usage)).Errors, StringComparison.Ordinal);
        Assert.Equal(before, await KeysAsync());

        await QsAsync($"flag {edit} --exact");
        Assert.NotEqual(before, await KeysAsync());
    }

    [Theory]
    [InlineData("off KS pay", "target KS pay --user ada")]
    [InlineData("on KS pay", "target KS pay --user ada --exclude")]
    [InlineData("on KS pay", "percent KS pay 10")]
    [InlineData("target KS pay --group staff", "percent KS pay 10")]
    [InlineData("variant KS pay green --value green", "variant KS pay blue --value blue")]
    public async Task Usual_edit_needs_no_confirmation(string first, string edit)
    {
        await QsAsync($"flag {first}");
        var before = await KeysAsync();

        await QsAsync($"flag {edit}");

        Assert.NotEqual(before, await KeysAsync());
    }

    [Fact]
    public async Task Group_that_is_targeted_again_keeps_its_share()
    {
        await QsAsync("flag target KS pay --group staff --percent 10");

        await QsAsync("flag target KS pay --group staff --user ada");

        Assert.Contains("\"RolloutPercentage\":10}", await KeysAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Copy_that_changes_other_flags_needs_a_confirmation()
    {
        var source = await Node.KeyspaceAsync();
        await QsAsync($"flag segment {source} testers --where country=DE");
        await QsAsync($"flag target {source} pay --segment testers");
        await QsAsync("flag segment KS testers --where country=IS");
        await QsAsync("flag target KS search --segment testers");
        var before = await KeysAsync();

        Assert.Contains("'search'", (await QsAsync($"flag copy {source} pay --to KS --yes", ExitCodes.Usage)).Errors, StringComparison.Ordinal);
        Assert.Equal(before, await KeysAsync());

        await QsAsync($"flag copy {source} pay --to KS --yes --force");
        Assert.Contains("pay=", await KeysAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pay.json", """{"enabled":true,"condtions":{"client_filters":[]}}""", " --flags", "Write 'conditions'")]
    [InlineData("pay.json", """{"enabled":true,"conditions":{"client_filters":[{"name":"Beta"}]}}""", "", "Add --flags")]
    [InlineData("pay.json", """{"enabled":true,"client_filters":[]}""", " --flags", "Write 'conditions.client_filters'")]
    [InlineData("pay.json", """{"enabled":true,"requirement_type":"All"}""", " --flags", "Write 'conditions.requirement_type'")]
    [InlineData("pay.json", """{"enabled":true,"conditions":{"filters":[]}}""", " --flags", "Write 'client_filters'")]
    [InlineData("pay.json", """{"enabled":true,"filters":[]}""", " --flags", "Write 'conditions.client_filters'")]
    [InlineData("pay.json", """{"enabled":true,"conditions":[{"name":"Beta"}]}""", " --flags", "Write 'conditions.client_filters'")]
    [InlineData(
        "pay.json", """{"enabled":true,"conditions":{"client_filters":[{"name":"Targeting","parameters":{"Audience":{"Users":["ada"]},"Exclusion":{}}}]}}""",
        " --flags", "Write 'Audience.Exclusion'")]
    [InlineData("search", "off", " --flags", "Remove one of them")]
    [InlineData("search.json.orig", "{}", "", "left behind")]
    public async Task Apply_refuses_a_file_that_would_not_do_what_it_says(string file, string content, string options, string advice)
    {
        Write("flags/search.json", """{"enabled":true}""");
        Write($"flags/{file}", content);

        Assert.Contains(advice, (await QsAsync($"apply KS ~/flags{options}", ExitCodes.Error)).Errors, StringComparison.Ordinal);
        Assert.Equal("", await KeysAsync());
    }

    [Fact]
    public async Task An_import_does_not_store_a_flag_without_its_misspelt_conditions()
    {
        Write("flags.json", """{"feature_management":{"feature_flags":[{"id":"pay","enabled":true,"condtions":{"client_filters":[]}}]}}""");

        var run = await QsAsync("import KS ~/flags.json --format flags", ExitCodes.Error);

        Assert.Contains("Write 'conditions'", run.Errors, StringComparison.Ordinal);
        Assert.Equal("", await KeysAsync());
    }

    [Fact]
    public async Task Apply_takes_a_limit_of_its_own_in_place_of_the_default_limit()
    {
        Write("keys.env", string.Join('\n', Enumerable.Range(0, 40).Select(number => $"K{number}=v")));
        await QsAsync("apply KS ~/keys.env --format env");
        Write("keys.env", "K0=v");

        Assert.Contains("--max-delete 100%", (await QsAsync("apply KS ~/keys.env --format env", ExitCodes.Guarded)).Errors, StringComparison.Ordinal);
        await QsAsync("apply KS ~/keys.env --format env --max-delete 38", ExitCodes.Guarded);
        await QsAsync("apply KS ~/keys.env --format env --max-delete 97%", ExitCodes.Guarded);
        await QsAsync("apply KS ~/keys.env --format env --max-delete 100%");
        Assert.Equal("K0=v", await KeysAsync());
    }
}
