using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: an import is checked as a whole, and changes as a whole. Method: each cause of a refusal, in each mode of writing, against a node.
/// </summary>
public sealed class WholeImportTests(LiveNode node) : KeyspaceStory(node)
{
    private const string Replace = "import KS ~/rows.csv --delete-missing";

    /// <summary>The stored list has the keys 1 to 40, at the price 1299.00. Each file also changes a price, and adds keys.</summary>
    private static readonly Dictionary<string, (string File, string Guard, int Code, string Cause, string Remedy)> s_refusals = new()
    {
        ["cut"] = (Table(40, "price") + "41,Bi", "", ExitCodes.Error, "line 102 cannot be imported", "--skip-bad-rows"),
        ["column"] = (Table(40, "net"), "", ExitCodes.Guarded, "lacks the column 'price'", "--drop-column price"),
        ["limit"] = (Table(10, "price"), "", ExitCodes.Guarded, "lacks 30 of 40 keys", "--max-delete 100%"),
        ["deletes"] = (Table(34, "price"), "--deletes 10%", ExitCodes.Guarded, "6 keys would be deleted at once", "--override-guard"),
        ["value"] =
            (Table(39, "price") + $"40,{new string('x', 999)},1\n", "--size-change 2", ExitCodes.Guarded, "of '40'", "--override-guard"),
    };

    public static MatrixTheoryData<string, string> Refusals => new(s_refusals.Keys, ["", " --batch 5"]);

    [Theory]
    [MemberData(nameof(Refusals))]
    public async Task A_refused_import_changes_nothing_and_its_dry_run_and_its_retry_end_alike(string kind, string mode)
    {
        var (file, guard, code, cause, remedy) = s_refusals[kind];
        Write("rows.csv", "key,name,price\n" + Lines(1, 40, "Bicycle,1299.00"));
        await QsAsync("import KS ~/rows.csv");
        await (guard is "" ? Task.CompletedTask : QsAsync($"guard set KS {guard} --yes"));
        var before = await KeysAsync();
        Write("rows.csv", file);

        foreach (var run in new[] { "--dry-run", "--yes", "--yes" })
        {
            Assert.Contains(cause, (await QsAsync($"{Replace}{mode} {run}", code)).Errors, StringComparison.Ordinal);
        }

        // A dry run lists the differences of a file that it can read.
        var listed = (await QsAsync($"{Replace}{mode} --dry-run", code)).Output;
        Assert.Equal(code == ExitCodes.Guarded, listed.Contains("put\t100\n", StringComparison.Ordinal));
        Assert.Equal(before, await KeysAsync());
        await QsAsync($"{Replace}{mode} --yes {remedy}");
        Assert.NotEqual(before, await KeysAsync());
    }

    [Fact]
    public async Task A_dry_run_into_a_staged_keyspace_is_refused()
    {
        Write("rows.csv", "key,value\na,1\n");
        await StageAsync();
        Assert.Contains("is staged", (await QsAsync("import KS ~/rows.csv --dry-run", ExitCodes.Guarded)).Errors, StringComparison.Ordinal);
        await QsAsync("import KS.next ~/rows.csv --dry-run");
    }

    [Fact]
    public async Task A_skipped_row_keeps_its_stored_key_and_one_without_a_key_prevents_deletions()
    {
        Write("rows.csv", "key,n\na,1\nb,2\nc,3\n");
        await QsAsync("import KS ~/rows.csv --json-column n --value-column n");
        Write("rows.csv", "key,n\na,4\nb,{\n");
        await QsAsync($"{Replace} --json-column n --value-column n --skip-bad-rows --yes");
        Assert.Equal("a=4 b=2", await KeysAsync());

        Write("rows", """{"key":"a","value":"5"}""" + "\n{\"ke");
        var run = await QsAsync("import KS ~/rows --delete-missing --skip-bad-rows --yes", ExitCodes.Error);
        Assert.Contains("line 2, whose key cannot be read", run.Errors, StringComparison.Ordinal);
        Assert.Equal("a=4 b=2", await KeysAsync());
    }

    [Fact]
    public async Task A_pipe_stops_at_its_first_bad_row()
    {
        using var pipe = new MemoryStream("key,value\na,1\nb\nc,3\n"u8.ToArray());
        var run = await Node.QsAsync(pipe, WordsOf("import KS - --format csv"));
        Assert.Equal((ExitCodes.Error, "a=1"), (run.Code, await KeysAsync()));
        Assert.Contains("add --from 3", run.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData(" --delete-missing --yes")]
    public async Task An_expired_record_deletes_its_key(string mode)
    {
        await QsAsync("put KS ended 1");
        Write("rows", """
            {"key":"ended","value":"1","expires":"2020-01-01T00:00:00Z"}
            {"key":"never","value":"1","expires":"2020-01-01T00:00:00Z"}
            {"key":"stays","value":"1"}
            """);
        Assert.EndsWith("Skipped 1 expired record.\n", (await QsAsync($"import KS ~/rows{mode}")).Output, StringComparison.Ordinal);
        Assert.Equal("stays=1", await KeysAsync());
    }

    [Theory]
    [InlineData(1_200, 1_200, 1_200, ExitCodes.Guarded)]
    [InlineData(1_200, 1_200, 1_199, ExitCodes.Ok)]
    [InlineData(30, 16, 30, ExitCodes.Guarded)]
    [InlineData(30, 15, 30, ExitCodes.Ok)]
    [InlineData(9, 9, 9, ExitCodes.Ok)]
    public async Task A_member_is_a_vanished_column_only_if_most_rows_had_it_and_none_keeps_it(int rows, int had, int lose, int code)
    {
        string Records(Func<int, bool> has) => string.Concat(Enumerable.Range(0, rows)
            .Select(i => $$$"""{"key":"{{{i}}}","value":"{\"a\":1{{{(has(i) ? ",\\\"b\\\":2" : "")}}}}"}""" + "\n"));
        Write("rows", Records(i => i < had));
        await QsAsync("import KS ~/rows");
        Write("rows", Records(i => i >= lose));
        await QsAsync("import KS ~/rows", code);
    }

    [Fact]
    public async Task Differences_above_an_ordinary_transaction_have_one_revision()
    {
        Write("rows.csv", "key,value\n" + Lines(1, 11_000, "a"));
        await QsAsync("import KS ~/rows.csv");
        Write("rows.csv", "key,value\n" + Lines(100, 11_000, "b"));
        Assert.EndsWith("deleted 99 keys, in one transaction.\n", (await QsAsync($"{Replace} --yes")).Output, StringComparison.Ordinal);
        var revisions = Node.Client.Keyspace(Name).ScanKeysAsync(new() { Read = ReadOptions.Linearizable }, Stop)
            .Select(row => row.Revision);
        Assert.Single(await revisions.Distinct().ToListAsync(Stop));
    }

    [Fact]
    public async Task Differences_above_a_bulk_transaction_are_checked_first_and_need_the_option_only_to_delete()
    {
        await QsAsync("put KS old 1");
        var keys = string.Concat(Enumerable.Range(0, Limits.MaxBulkMutations + 20_000).Select(i => $"k{i}\n"));
        const string Import = "import KS ~/rows --format list";
        Write("rows", keys + "0.0.0.0 bad\n");
        await QsAsync(Import, ExitCodes.Error);
        Write("rows", keys);
        var refusal = await QsAsync($"{Import} --delete-missing --yes", ExitCodes.Usage);
        Assert.Contains("add --in-parts", refusal.Errors, StringComparison.Ordinal);
        Assert.Equal("old=1", await KeysAsync());

        Assert.Contains("\"batches\":\"noDeletes\"", LastLine(await QsAsync($"{Import} --dry-run --json")), StringComparison.Ordinal);
        Assert.StartsWith(
            "Imported 270,000 records (270,000 new, 0 changed) and deleted 1 key, in several transactions, because the list exceeds",
            (await QsAsync($"{Import} --delete-missing --yes --in-parts")).Output, StringComparison.Ordinal);
        await QsAsync("get KS k269999");
    }

    private static string LastLine(QsRun run) => Encoding.UTF8.GetString(run.Bytes.AsSpan(^300));

    private static string Lines(int first, int count, string cells) =>
        string.Concat(Enumerable.Range(first, count).Select(key => $"{key},{cells}\n"));

    private static string Table(int kept, string column) =>
        $"key,name,{column}\n{Lines(1, kept, "Bicycle,1300.00")}{Lines(100, 60, "New,1.00")}";
}
