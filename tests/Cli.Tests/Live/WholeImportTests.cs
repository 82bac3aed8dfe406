using System.Text;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: an import is checked as a whole, and changes as a whole. Method: each cause of a refusal, in each mode of writing, against a node.
/// </summary>
public sealed class WholeImportTests(LiveNode node) : KeyspaceStory(node)
{
    private const string Replace = "import KS ~/rows.csv --delete-missing";
    private const string Expired = ",\"expires\":\"2020-01-01T00:00:00Z\"";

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

    [Theory]
    [InlineData("key,value\na,2\na,1\n", "line 3 cannot be skipped")]
    [InlineData("key,value\na,2\na,{\n", "line 3 cannot be skipped")]
    [InlineData("key,value\na,{\na,2\n", "line 3 cannot be skipped")]
    [InlineData("key,value\na,2\nb,\"3\nc,4\n", "line 3 cannot be skipped")]
    [InlineData("key,value\n<html>502</html>\n", "no line that can be imported")]
    public async Task Rows_are_not_skipped_if_the_result_would_be_wrong(string file, string cause)
    {
        await QsAsync("put KS a 1");
        Write("rows.csv", file);
        var run = await QsAsync("import KS ~/rows.csv --json-column value --skip-bad-rows", ExitCodes.Error);
        Assert.Contains(cause, run.Errors, StringComparison.Ordinal);
        Assert.Equal("a=1", await KeysAsync());
    }

    [Theory]
    [InlineData("key,price\na,1\nb,1\n")]
    [InlineData("key\na\nb\n")]
    [InlineData("""[{"key":"a","price":1},{"key":"b","price":1}]""")]
    public async Task Plain_values_are_a_column_that_can_vanish(string file)
    {
        await QsAsync("put KS a 1");
        await QsAsync("put KS b 1");
        Write("rows", file);
        const string Import = "import KS ~/rows --key-column key";
        Assert.Contains("lacks the column 'value'", (await QsAsync(Import, ExitCodes.Guarded)).Errors, StringComparison.Ordinal);
        await QsAsync($"{Import} --drop-column value");

        // A table that has the column may empty its cells.
        await QsAsync("put KS a 1");
        await QsAsync("put KS b 1");
        Write("rows", "key,value\na,\nb,\n");
        await QsAsync(Import);
    }

    [Fact]
    public async Task One_plain_value_is_no_column()
    {
        await QsAsync("put KS a manual");
        Write("rows.csv", "key,why\na,spam\nb,spam\n");
        await QsAsync("import KS ~/rows.csv");
    }

    [Fact]
    public async Task A_pipe_that_has_written_rows_still_replaces_none_that_would_lose_a_column()
    {
        await QsAsync("""put KS old {"price":"1"}""");
        var run = await PipeAsync($"key,cost\n{Lines(1, 30_000, "1")}old,1\n", "--format csv");
        Assert.Equal(ExitCodes.Guarded, run.Code);
        Assert.Contains("So far, the pipe lacks the column 'price'", run.Errors, StringComparison.Ordinal);
        Assert.Contains("Nothing more was changed", run.Errors, StringComparison.Ordinal);
        Assert.Contains("price", (await QsAsync("get KS old")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Expired_records_have_the_limits_of_missing_keys_and_a_pipe_has_all_but_the_default()
    {
        Write("rows.csv", "key,end\n" + Lines(1, 40, ""));
        await QsAsync("import KS ~/rows.csv --expires-column end");
        var expired = "key,end\n" + Lines(1, 30, "2020-01-01T00:00Z");
        Write("rows.csv", expired);
        var refusal = await QsAsync("import KS ~/rows.csv --expires-column end", ExitCodes.Guarded);
        Assert.Contains("has expired records for 30 of 40 keys", refusal.Errors, StringComparison.Ordinal);
        Assert.Equal(ExitCodes.Guarded, (await PipeAsync(expired, "--expires-column end --max-delete 50%")).Code);
        Assert.Equal(ExitCodes.Ok, (await PipeAsync(expired, "--expires-column end --dry-run")).Code);

        await QsAsync("guard set KS --deletes 20 --yes");
        var run = await PipeAsync(expired, "--expires-column end --batch 5");
        Assert.Contains("The guard 'deletes'", run.Errors, StringComparison.Ordinal);
        Assert.InRange((await KeysAsync()).Split(' ').Length, 20, 40);
        await QsAsync("import KS ~/rows.csv --expires-column end --max-delete 100% --override-guard");
        Assert.Equal(10, (await KeysAsync()).Split(' ').Length);
    }

    [Theory]
    [InlineData("")]
    [InlineData(" --delete-missing --yes")]
    public async Task An_unchanged_list_whose_rows_all_expire_is_not_written_but_judged(string mode)
    {
        Write("rows.csv", $"key,end\na,{TimeProvider.System.GetUtcNow().AddDays(1).ToUnixTimeSeconds()}\n");
        var import = $"import KS ~/rows.csv --expires-column end{mode}";
        await QsAsync(import);
        Assert.Equal("Nothing was changed. 1 record was already up to date.\n", (await QsAsync(import)).Output);
        await StageAsync();
        await QsAsync(import, ExitCodes.Guarded);
    }

    [Theory]
    [InlineData("import", "", "A=1\nB=2\nC=3\n")]
    [InlineData("import", " --delete-missing --yes", "A=1\n")]
    [InlineData("apply", "", "A=1\nB=2\nC=3\n")]
    public async Task The_mark_of_a_stopped_load_outlives_another_input_and_ends_with_a_whole_one(string verb, string mode, string whole)
    {
        var command = $"{verb} KS ~/rows --format env";
        Write("rows", "B=2\n");
        await QsAsync($"{command}{(verb == "apply" ? " --owner one" : "")}");
        var mark = new LoadMark(Node.Client.Keyspace(Name), default, verb == "apply" ? LoadKind.Apply : LoadKind.Import);
        await mark.BeginAsync(Stop);

        Write("rows", "A=1\n");
        for (var run = 0; run < 2; run++)
        {
            var other = await QsAsync($"{command} --json{(verb == "apply" ? " --owner two" : "")}", ExitCodes.Error);
            Assert.Matches("The keys were written.*still wait.*qs keyspace accept-load", other.Errors);
            Assert.Contains("\"readersWait\":true", other.Output, StringComparison.Ordinal);
        }

        Assert.True(await mark.ExistsAsync(Stop));

        await QsAsync("delete KS A");
        Write("rows", whole);
        await QsAsync($"{command}{mode}{(verb == "apply" ? " --owner one" : "")}");
        Assert.False(await mark.ExistsAsync(Stop));
    }

    [Fact]
    public async Task A_resumed_pipe_ends_the_mark_of_its_load()
    {
        var rows = "key,value\n" + Lines(1, 20, "1");
        await PipeAsync(rows + "cut", "--format csv --batch 5");
        var mark = new LoadMark(Node.Client.Keyspace(Name), default);
        Assert.True(await mark.ExistsAsync(Stop));
        await PipeAsync(rows + "cut,1\n", "--format csv --from 22");
        Assert.False(await mark.ExistsAsync(Stop));
    }

    [Fact]
    public async Task A_replacement_that_keeps_missing_keys_fails_if_readers_still_wait()
    {
        await QsAsync("put KS left 1");
        var keys = Node.Client.Keyspace(Name);
        await new LoadMark(keys, default).BeginAsync(Stop);
        Mutation[] rows = [Mutation.Put("a", "1"u8.ToArray())];
        var failure = await Assert.ThrowsAsync<QuicksilverException>(
            async () => await keys.ReplaceAsync(rows, new() { KeepMissing = true }, Stop));
        Assert.Equal((WriteOutcome.Committed, "a=1 left=1"), (failure.Outcome, await KeysAsync()));
        await keys.ReplaceAsync(rows, new(), Stop);
        await QsAsync("export KS");
    }

    [Theory]
    [InlineData("a", ExitCodes.Ok)]
    [InlineData("left", ExitCodes.Error)]
    public async Task A_restarted_mirror_with_all_stored_keys_ends_the_mark_when_its_changes_begin(string stored, int code)
    {
        await QsAsync($"put KS {stored} 1");
        var mark = new LoadMark(Node.Client.Keyspace(Name), default);
        await mark.BeginAsync(Stop);
        const string Start = """
            {"key":"a","value":"1"}
            {"event":"put","key":"seen","value":"1","revision":5}

            """;
        var run = await FeedAsync(Start, "", async () =>
        {
            Assert.Equal(code != ExitCodes.Ok, await mark.ExistsAsync(Stop));
            return "";
        });
        Assert.Equal((code, code != ExitCodes.Ok), (run.Code, run.Errors.StartsWith("qs: An earlier load", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(100, ExitCodes.Ok)]
    [InlineData(1, ExitCodes.Guarded)]
    public async Task A_feed_counts_the_deletions_of_only_the_keys_that_are_older_than_it(int first, int code)
    {
        Write("rows.csv", "key,value\n" + Lines(1, 20, "old"));
        await QsAsync("import KS ~/rows.csv");
        var run = await FeedAsync(
            Records(first, 15, "") + """{"key":"seen","value":"1"}""" + "\n", " --max-delete 5",
            () => Task.FromResult(Records(first, 15, Expired)));
        Assert.True(run.Code == code, run.Errors);
    }

    [Theory]
    [InlineData("")]
    [InlineData(" --delete-missing --yes --max-delete 5")]
    [InlineData(" --batch 7")]
    public async Task An_expired_record_is_no_deletion_if_a_later_one_has_its_key(string mode)
    {
        Write("rows", Records(1, 30, Expired) + Records(1, 40, ""));
        await QsAsync("import KS ~/rows");
        await QsAsync("guard set KS --deletes 20 --yes");
        await QsAsync($"import KS ~/rows{mode} --dry-run");
        await QsAsync($"import KS ~/rows{mode}");
        Assert.Equal(40, (await KeysAsync()).Split(' ').Length);
    }

    /// <summary>Pipes a text, waits for its key <c>seen</c>, and pipes the rest.</summary>
    private async Task<QsRun> FeedAsync(string start, string options, Func<Task<string>> rest)
    {
        var pipe = new System.IO.Pipelines.Pipe();
        var run = Node.QsAsync(pipe.Reader.AsStream(), WordsOf($"import KS -{options}"));
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(start), Stop);
        await Eventually.TrueAsync(async () => run.IsCompleted || (await KeysAsync()).Contains("seen="), "the first rows", Stop);
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(await rest()), Stop);
        await pipe.Writer.CompleteAsync();
        return await run;
    }

    private static string Records(int first, int count, string more) =>
        string.Concat(Enumerable.Range(first, count).Select(key => $$"""{"key":"{{key}}","value":"1"{{more}}}""" + "\n"));

    private async Task<QsRun> PipeAsync(string text, string options)
    {
        using var pipe = new MemoryStream(Encoding.UTF8.GetBytes(text));
        return await Node.QsAsync(pipe, WordsOf($"import KS - {options}"));
    }

    private static string LastLine(QsRun run) => Encoding.UTF8.GetString(run.Bytes.AsSpan(^300));

    private static string Lines(int first, int count, string cells) =>
        string.Concat(Enumerable.Range(first, count).Select(key => $"{key},{cells}\n"));

    private static string Table(int kept, string column) =>
        $"key,name,{column}\n{Lines(1, kept, "Bicycle,1300.00")}{Lines(100, 60, "New,1.00")}";
}
