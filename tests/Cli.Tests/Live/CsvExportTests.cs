using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: an import reads the CSV of an export unchanged, and the export refuses all other rows. Method: round trips of awkward texts
/// through both commands.
/// </summary>
public sealed class CsvExportTests(LiveNode node) : IDisposable
{
    private static readonly string[] s_texts =
    [
        "plain", "key", "value", "KEY", " a ", "a,b", "a;b", "a|b", "a\tb", "\"", "\"a\"", "5\" disk", "#a", "# a, b",
        "---", "-", "-5", "+49 (30) 1-2", "NULL", "null", @"\N", @"a\nb", "1.299", "4,50", "12.345.678", "007", "TRUE", "(3 rows)",
        "sep=;", "grüße", "\uFEFFa", "😀", "'=1", "[1,-2]", "<html>", "{\"a\":1}", "a@b.example",
    ];

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static Mutation Put(string key, string value) => Mutation.Put(key, Encoding.UTF8.GetBytes(value));

    private async Task<string> KeyspaceAsync(params Mutation[] rows)
    {
        var name = await node.KeyspaceAsync();
        await node.Client.Keyspace(name).CommitAsync([], rows, cancellation: Stop);
        return name;
    }

    /// <summary>Returns the file, with its byte-order mark, and the messages of the export.</summary>
    private async Task<(string File, string Errors)> RoundTripAsync(string from, params string[] options)
    {
        var (path, to) = (_directory.Sub("rows.csv"), await node.KeyspaceAsync());
        var export = await node.QsAsync(["export", from, path, .. options]);
        Assert.True(export.Code == ExitCodes.Ok, export.Errors);
        var import = await node.QsAsync(["import", to, path, .. options.Except(["--allow-formulas"])]);
        Assert.True(import.Code == ExitCodes.Ok, import.Errors);
        Assert.Equal(await node.RowsAsync(from), await node.RowsAsync(to));
        return (Encoding.UTF8.GetString(await File.ReadAllBytesAsync(path, Stop)), export.Errors);
    }

    [Theory]
    [InlineData(",")]
    [InlineData(";")]
    public async Task Awkward_keys_and_values_are_read_back_unchanged(string separator)
    {
        string[] values = [.. s_texts, "", " ", "a\nb", "a\r\n\r\nb\r", "a:\n- b", new string('v', Limits.MaxValueBytes)];
        var from = await KeyspaceAsync(
            [.. s_texts.Select(text => Put(text, text == "key" ? "value" : text)), .. values.Select((text, i) => Put($"v{i}", text))]);
        var (file, _) = await RoundTripAsync(from, separator == "," ? [] : ["--separator", separator]);
        Assert.StartsWith($"\uFEFFkey{separator}\"value\"\r\n", file, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_imported_table_gets_its_columns_again()
    {
        var (from, path) = (await node.KeyspaceAsync(), _directory.Sub("first.csv"));
        var rows = s_texts.Select((text, i) => $"k{i:d2},\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\",\r\n");
        await File.WriteAllTextAsync(path, $"key,name,last note\r\n{string.Concat(rows)}", Stop);
        Assert.Equal(ExitCodes.Ok, (await node.QsAsync("import", from, path)).Code);
        Assert.StartsWith("\uFEFFkey,name,last note\r\nk00,plain,\r\n", (await RoundTripAsync(from)).File, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_that_are_not_text_get_columns_only_with_the_option_that_reads_them_back()
    {
        var from = await KeyspaceAsync(
            Put("a", """{"name":"Tea","price":1.299,"tags":["x",-1]}"""), Put("b", """{"name":"Mug","price":null,"tags":"T"}"""));
        var (whole, advice) = await RoundTripAsync(from);
        Assert.StartsWith("key,value\r\n", whole, StringComparison.Ordinal);
        Assert.Contains("--json-column price --json-column tags", advice, StringComparison.Ordinal);

        var (file, _) = await RoundTripAsync(from, "--json-column", "price", "--json-column=tags");
        Assert.Equal("key,name,price,tags\r\na,Tea,1.299,\"[\"\"x\"\",-1]\"\r\nb,Mug,,\"\"\"T\"\"\"\r\n", file);
        var partly = await node.QsAsync("export", from, "--json-column", "price");
        Assert.Contains("Add --json-column tags", partly.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"a":"1"}""", """{"b":"1"}""")]
    [InlineData("""{"a":"1"}""", """{"a":"1","b":"1"}""")]
    [InlineData("""{"a":"1","b":"1"}""", """{"b":"1","a":"1"}""")]
    [InlineData("""{"a":"1"}""", """{ "a": "1" }""")]
    [InlineData("""{"a":"1"}""", """{"a":"\u0041"}""")]
    [InlineData("""{"a":"1"}""", """{"a":"\u0000"}""")]
    [InlineData("""{"a":"1"}""", """{"a":"\ud800"}""")]
    [InlineData("""{"a":"1"}""", "{")]
    [InlineData("""{"a":"1","A":"1"}""")]
    [InlineData("""{"Value":"1"}""")]
    [InlineData("""{"key":"1"}""")]
    [InlineData("""{"a ":"1"}""")]
    [InlineData("{}")]
    public async Task Objects_that_columns_would_change_stay_in_one_column(params string[] values)
    {
        var from = await KeyspaceAsync([.. values.Select((value, i) => Put($"k{i}", value))]);
        Assert.StartsWith("key,value\r\n", (await RoundTripAsync(from)).File, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Expiries_need_their_column()
    {
        var from = await KeyspaceAsync(Put("a", "1"), Mutation.Put("b", "2"u8.ToArray(), timeToLive: TimeSpan.FromDays(1)));
        Assert.Contains("Add --expires-column", (await node.QsAsync("export", from, "--format", "csv")).Errors, StringComparison.Ordinal);

        var (path, to) = (_directory.Sub("rows.csv"), await node.KeyspaceAsync());
        await node.QsAsync("export", from, path, "--expires-column", "until");
        Assert.Equal(ExitCodes.Ok, (await node.QsAsync("import", to, path, "--expires-column", "until")).Code);
        var (first, copy) = (await ReadAsync(from), await ReadAsync(to));
        Assert.Equal(("1", null, "2"), (copy[0].Text, copy[0].ExpiresAt, copy[1].Text));
        Assert.Equal(first[1].ExpiresAt!.Value, copy[1].ExpiresAt!.Value, TimeSpan.FromMinutes(1));

        ValueTask<List<Entry>> ReadAsync(string name) =>
            node.Client.Keyspace(name).ScanAsync(new() { Read = ReadOptions.Linearizable }, Stop)
                .Select(row => row.Entry).ToListAsync(Stop);
    }

    [Fact]
    public async Task Rows_that_CSV_cannot_hold_are_refused_with_the_cause_and_the_old_file_stays()
    {
        string[] formulas = ["=1+1", "+A1", "-2+3*A1", "@SUM(A1)", " =A1", "\t=A1", "a;=A1", "a\n-cmd|'x'!A0", """{"a":"=A1"}"""];
        (Mutation Row, string Cause)[] cases =
        [
            (Mutation.Put("k", "v"u8.ToArray(), "m"u8.ToArray()), "it has metadata"),
            (Mutation.Put("k", new byte[] { 0xC3 }), "its value is not text"),
            (Put("k", "a\0b"), "its value is not text"),
            (Put("k", "\uFFFF"), "its value is not text"),
            (Put("k", new string('v', Limits.MaxValueBytes + 1)), "more than 1 MiB"),
            (Mutation.Put(Key.From([0xC3]), "v"u8.ToArray()), "it is not text"),
            (Put("a\nb", "v"), "several lines"),
            (Put(" ", "v"), "only spaces"),
            (Put("=A1", "v"), "--allow-formulas"),
            .. formulas.Select(formula => (Put("k", formula), "--allow-formulas")),
        ];
        var path = _directory.Sub("old.csv");
        await File.WriteAllTextAsync(path, "old", Stop);
        foreach (var (row, cause) in cases)
        {
            var run = await node.QsAsync("export", await KeyspaceAsync(row), path);
            Assert.Contains(cause, run.Errors, StringComparison.Ordinal);
            Assert.Equal((ExitCodes.Error, "old"), (run.Code, await File.ReadAllTextAsync(path, Stop)));
        }

        await RoundTripAsync(await KeyspaceAsync([.. formulas.Select((formula, i) => Put($"k{i}", formula))]), "--allow-formulas");
    }

    public void Dispose() => _directory.Dispose();
}
