namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: the command finds the format of rows by itself, and its advice works. Method: qs against a node.</summary>
public sealed class RowImportTests(LiveNode node) : KeyspaceStory(node)
{
    [Theory]
    [InlineData("[{\"host\":\"a\",\"plan\":\"pro\"}]")]
    [InlineData("{\"host\":\"a\",\"plan\":\"pro\"}")]
    [InlineData("{\n\"host\":\"a\",\n\"plan\":\"pro\"}")]
    [InlineData("{\"items\":[{\"host\":\"a\",\"plan\":\"pro\"}]}")]
    [InlineData("{\"host\":\"a\",\"plan\":\"pro\"}\n{\"host\":\"a\",\"plan\":\"pro\"}\n")]
    public async Task Rows_in_JSON_are_refused_with_the_option_that_imports_them(string text)
    {
        Write("rows", text);
        Assert.Contains("--key-column", (await QsAsync("import KS ~/rows", ExitCodes.Error)).Errors, StringComparison.Ordinal);
        await QsAsync("import KS ~/rows --key-column host");
        Assert.Equal("""a={"plan":"pro"}""", await KeysAsync());
    }

    [Fact]
    public async Task A_key_of_two_columns_expires_at_the_time_in_its_row()
    {
        var end = DateTimeOffset.FromUnixTimeSeconds(TimeProvider.System.GetUtcNow().AddDays(1).ToUnixTimeSeconds());
        Write("rows", $"[site],ip,until\neu,1,{end:O}\neu,2,\n");
        await QsAsync("import KS ~/rows --key-column [site] --key-column ip --expires-column until");

        Assert.Equal("eu/1= eu/2=", await KeysAsync());
        var stored = await Node.Client.Keyspace(Name).GetAsync("eu/1", cancellation: Stop);
        Assert.InRange(stored!.ExpiresAt!.Value, end.AddMinutes(-1), end.AddMinutes(1));
    }

    [Theory]
    [InlineData("--format list --null x")]
    [InlineData("--format json --quoting none")]
    [InlineData("--format csv --rows data")]
    [InlineData("--key-separator :")]
    [InlineData("--time-zone UTC")]
    [InlineData("--expires-column value --time-zone Nowhere")]
    [InlineData("--text-column value --decimal-comma value")]
    public async Task An_option_that_would_have_no_effect_is_refused(string options)
    {
        Write("rows", "key,value\na,1\n");
        await QsAsync($"import KS ~/rows {options}", ExitCodes.Usage);
    }
}
