using System.IO.Pipelines;
using System.Text;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Testing;
using static Quicksilver.Cli.Wording.English;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: an import reads what its own and other tools write, says in a few lines what it cannot read, and can make a keyspace what a file says.
/// Method: files and pipes against a node; the keyspace afterwards, as export writes it.
/// </summary>
public sealed class ImportTests(LiveNode node) : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Task<QsRun> ImportAsync(string keyspace, string file, params string[] options) =>
        node.QsAsync(new MemoryStream(Encoding.UTF8.GetBytes(file)), ["import", keyspace, "-", .. options]);

    private async Task<QsRun> ReplaceAsync(string keyspace, string file, params string[] options)
    {
        await File.WriteAllTextAsync(_directory.Sub("rows"), file, Stop);
        return await node.QsAsync(["import", keyspace, _directory.Sub("rows"), "--delete-missing", .. options]);
    }

    /// <summary>An export refuses a first load that has not finished.</summary>
    private ValueTask<int> CountAsync(string keyspace) =>
        node.Client.Keyspace(keyspace).ScanKeysAsync(new() { Read = ReadOptions.Linearizable }, Stop).CountAsync(Stop);

    private static string Row(string key, string value) => $"{{\"key\":\"{key}\",\"value\":\"{value}\"}}\n";

    [Fact]
    public async Task A_document_is_refused_as_a_whole_with_one_message_that_names_the_option_that_reads_it()
    {
        var keyspace = await node.KeyspaceAsync();
        var rows = "[\n" + string.Join(",\n", Enumerable.Range(0, 3_000).Select(i => Row($"k{i:d4}", "v").TrimEnd())) + "\n]\n";
        var refused = await ImportAsync(keyspace, rows);
        Assert.Equal(ExitCodes.Error, refused.Code);
        var message = Assert.Single(refused.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains("is a JSON array, not one record per line. Nothing was imported. To import it, add --format json", message, StringComparison.Ordinal);
        Assert.Equal("", await node.RowsAsync(keyspace));

        var read = await ImportAsync(keyspace, rows, "--format", "json");
        Assert.Equal(
            (ExitCodes.Ok, "Imported 3,000 records (3,000 new, 0 changed), in several transactions, because the input is a pipe.\n"),
            (read.Code, read.Output));
    }

    [Fact]
    public async Task Equal_complaints_are_said_a_few_times_and_counted()
    {
        var keyspace = await node.KeyspaceAsync();
        var table = "key,value\n" + string.Concat(Enumerable.Repeat("a,1\n", 5_000));
        var run = await ImportAsync(keyspace, table + Row("good", "1"), "--skip-bad-rows");
        Assert.Equal(ExitCodes.Ok, run.Code);
        var lines = run.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.InRange(lines.Length, 2, 8);
        Assert.StartsWith("qs: line 1 is left out: ", lines[0], StringComparison.Ordinal);
        Assert.Matches("^qs: [0-9,]+ more lines", lines[^1]);
        Assert.Equal("Imported 1 record (1 new, 0 changed). Skipped 5,001 lines that cannot be imported.\n", run.Output);
        Assert.Equal(5_002, (await ImportAsync(keyspace, table, "--json", "--skip-bad-rows")).Output.Count(letter => letter == '\n'));
    }

    [Fact]
    public async Task What_scan_and_watch_print_is_imported_into_the_same_state()
    {
        var (from, to, again) = (await node.KeyspaceAsync(), await node.KeyspaceAsync(), await node.KeyspaceAsync());
        using var changes = new MemoryStream();
        using var enough = new CancellationTokenSource();
        var watch = node.QsAsync(new Surroundings(changes, TextWriter.Null) { Interrupted = enough.Token }, "watch", from, "--json", "--progress");
        await Eventually.TrueAsync(() => Lines(changes) > 0, "a watch that has begun", Stop);
        await ImportAsync(from, Row("shop/1", "a") + Row("shop/2", "b") + Row("blog/1", "c"));
        await node.QsAsync("delete", from, "--prefix", "shop/", "--yes");
        await node.QsAsync("put", from, "shop/3", "/wA=", "--value-base64", "--metadata", "m");
        await node.QsAsync("delete", from, "blog/1");
        await node.QsAsync("put", from, "blog/2", "d");
        await Eventually.TrueAsync(() => Text(changes).Contains("blog/2", StringComparison.Ordinal), "the last change", Stop);
        await enough.CancelAsync();
        Assert.Equal(ExitCodes.Ok, (await watch).Code);

        Assert.Equal(ExitCodes.Ok, (await ImportAsync(to, Text(changes))).Code);
        Assert.Equal(await node.RowsAsync(from), await node.RowsAsync(to));
        Assert.Equal(ExitCodes.Ok, (await ImportAsync(again, (await node.QsAsync("scan", from, "--json")).Output)).Code);
        Assert.Equal(await node.RowsAsync(from), await node.RowsAsync(again));
        Assert.Equal(Row("blog/2", "d"), (await node.QsAsync("export", from, "--prefix", "blog/")).Output);
    }

    [Fact]
    public async Task Keys_that_a_file_lacks_are_shown_first_and_deleted_only_with_yes()
    {
        var keyspace = await node.KeyspaceAsync();
        await ImportAsync(keyspace, Row("blog/1", "x") + Row("shop/1", "a") + Row("shop/2", "b") + Row("shop/3", "c"));
        var before = await node.RowsAsync(keyspace);
        var file = Row("blog/9", "not meant") + Row("shop/1", "a") + Row("shop/2", "new") + Row("shop/4", "d");
        string[] options = ["--prefix", "shop/"];
        var preview = await ReplaceAsync(keyspace, file, options);
        Assert.Equal((ExitCodes.Usage, "put\tshop/2\nput\tshop/4\ndeleted\tshop/3\n"), (preview.Code, preview.Output));
        Assert.Contains(
            "This would import 2 records (1 new, 1 changed) and delete 1 key, in one transaction. 1 record was already up to date.",
            preview.Errors, StringComparison.Ordinal);
        Assert.Equal(before, await node.RowsAsync(keyspace));

        // A file that is damaged or empty deletes nothing.
        Assert.Equal(ExitCodes.Error, (await ReplaceAsync(keyspace, Row("shop/1", "a") + "{\"key\":\"shop/2\",", [.. options, "--yes"])).Code);
        var empty = await ReplaceAsync(keyspace, Row("blog/1", "x"), [.. options, "--yes"]);
        Assert.Equal(ExitCodes.Error, empty.Code);
        Assert.Contains("has no records", empty.Errors, StringComparison.Ordinal);
        Assert.Equal(before, await node.RowsAsync(keyspace));

        var done = await ReplaceAsync(keyspace, file, [.. options, "--yes"]);
        Assert.Equal(ExitCodes.Ok, done.Code);
        Assert.Equal(Row("blog/1", "x") + Row("shop/1", "a") + Row("shop/2", "new") + Row("shop/4", "d"), await node.RowsAsync(keyspace));
    }

    [Fact]
    public async Task A_preview_shows_keys_whose_time_to_live_would_change()
    {
        static string Expiring(string key) => $"{{\"key\":\"{key}\",\"value\":\"v\",\"expires\":\"2999-01-01T00:00:00Z\"}}\n";
        var keyspace = await node.KeyspaceAsync();
        await ImportAsync(keyspace, Row("begins", "v") + Row("never", "v") + Expiring("again") + Expiring("ends"));
        var preview = await ReplaceAsync(keyspace, Expiring("again") + Expiring("begins") + Row("ends", "v") + Row("never", "v"));
        Assert.Equal("put\tagain\nput\tbegins\nput\tends\n", preview.Output);
    }

    [Fact]
    public async Task A_guard_compares_the_missing_keys_with_the_whole_keyspace()
    {
        var keyspace = await node.KeyspaceAsync();
        await ImportAsync(keyspace, string.Concat(Enumerable.Range(0, 97).Select(i => Row($"k{i}", "v"))) + Row("shop/1", "a") + Row("shop/2", "b") + Row("shop/3", "c"));
        Assert.Equal(ExitCodes.Ok, (await node.QsAsync("guard", "set", keyspace, "--deletes", "5%", "--yes")).Code);
        Assert.Equal(ExitCodes.Guarded, (await ReplaceAsync(keyspace, Row("k0", "v"), "--yes", "--max-delete", "100%")).Code);
        var run = await ReplaceAsync(keyspace, Row("shop/1", "a"), "--prefix", "shop/", "--yes");
        Assert.Equal((ExitCodes.Ok, ""), (run.Code, run.Errors));
        Assert.Equal(Row("shop/1", "a"), (await node.QsAsync("export", keyspace, "--prefix", "shop/")).Output);
    }

    [Fact]
    public async Task A_file_that_can_be_a_part_of_the_keys_deletes_none()
    {
        var keyspace = await node.KeyspaceAsync();
        await ImportAsync(keyspace, Row("a", "1") + Row("b", "2"));
        var before = await node.RowsAsync(keyspace);

        // A pipe ends alike whether its writer was done or failed.
        var piped = await ImportAsync(keyspace, Row("a", "1"), "--delete-missing", "--yes");
        Assert.Equal(ExitCodes.Usage, piped.Code);
        Assert.Contains("regular file", piped.Errors, StringComparison.Ordinal);
        foreach (var rows in new[]
        {
            (await node.QsAsync("scan", keyspace, "--json", "--limit", "1")).Output,
            "{\"event\":\"put\",\"key\":\"a\",\"value\":\"1\",\"revision\":7,\"cursor\":\"x\"}\n",
            "{\"event\":\"progress\",\"revision\":7,\"cursor\":\"x\"}\n{\"event\":\"prefixDeleted\",\"prefix\":\"\",\"revision\":8,\"cursor\":\"x\"}\n",
        })
        {
            var refused = await ReplaceAsync(keyspace, rows, "--yes");
            Assert.Equal(ExitCodes.Error, refused.Code);
            Assert.Contains("needs what 'qs export' writes", refused.Errors, StringComparison.Ordinal);
        }

        Assert.Equal(before, await node.RowsAsync(keyspace));
    }

    [Fact]
    public async Task A_file_that_is_written_while_it_is_read_changes_nothing()
    {
        var keyspace = await node.KeyspaceAsync();
        var file = _directory.Sub("rows");
        await File.WriteAllTextAsync(file, Row("c", "3") + "bad\n", Stop);
        using var output = new Listener(_ => File.AppendAllText(file, Row("b", "2")));
        var (_, errors) = await node.QsAsync(
            new Surroundings(output, TextWriter.Null), "import", keyspace, file, "--skip-bad-rows", "--json");
        Assert.Contains("was changed while it was read", errors, StringComparison.Ordinal);
        Assert.Equal("", await node.RowsAsync(keyspace));
    }

    [Fact]
    public async Task A_write_that_fails_while_the_pipe_is_open_ends_the_import_with_its_reason()
    {
        var pipe = new Pipe();
        var import = node.QsAsync(new Surroundings(Stream.Null, TextWriter.Null) { Input = () => pipe.Reader.AsStream() }, "import", "nowhere", "-");
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(Row("a", "1")), Stop);
        var (code, errors) = await import;
        await pipe.Writer.CompleteAsync();
        Assert.Equal(ExitCodes.NotFound, code);
        Assert.Contains("'nowhere' does not exist", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_last_line_of_a_key_wins_with_many_transactions_in_flight_and_the_last_line_of_the_file_is_written_last()
    {
        var (keyspace, random) = (await node.KeyspaceAsync(), new Random(1));
        var rows = Enumerable.Range(0, 12_000).Select(i => (Key: $"k{(random.Next(400) == 0 ? random.Next(i + 1) : i):d5}", Value: $"{i}")).ToList();
        var run = await ImportAsync(keyspace, string.Concat(rows.Select(row => Row(row.Key, row.Value))) + Row("z", "end"), "--batch", "200");
        Assert.Equal(ExitCodes.Ok, run.Code);
        Assert.Matches(@"^Imported 12,001 records .*, because the input is a pipe\.\n$", run.Output);
        var last = rows.GroupBy(row => row.Key).OrderBy(key => key.Key, StringComparer.Ordinal).Select(key => Row(key.Key, key.Last().Value));
        Assert.Equal(string.Concat(last) + Row("z", "end"), await node.RowsAsync(keyspace));
        var revisions = (await node.QsAsync("scan", keyspace, "--json", "--limit", "20000")).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => System.Text.Json.Nodes.JsonNode.Parse(line)!["revision"]!.GetValue<long>()).ToList();
        Assert.Equal(revisions.Max(), revisions[^1]);
    }

    [Fact]
    public async Task A_pipe_that_a_guard_stops_counts_what_was_written_and_is_resumed_at_the_line_that_it_names()
    {
        var keyspace = await node.KeyspaceAsync();
        var file = _directory.Sub("rows");
        var rows = string.Concat(Enumerable.Range(1, 8_000).Select(i => Row($"k{i:d4}", i == 5_100 ? "" : "v")));
        await File.WriteAllTextAsync(file, rows, Stop);
        Assert.Equal(ExitCodes.Ok, (await node.QsAsync("guard", "set", keyspace, "--not-empty", "--yes")).Code);
        var stopped = await ImportAsync(keyspace, rows, "--batch", "250");
        var written = await CountAsync(keyspace);
        Assert.Contains("wait until you repeat the load", stopped.Errors, StringComparison.Ordinal);
        Assert.Equal($"The import did not finish. It imported {Count(written, "record")} ({Count(written, "new", "new")}, 0 changed).\n", stopped.Output);
        Assert.Contains("processed everything before line 5001. To resume it, add --from 5001", stopped.Errors, StringComparison.Ordinal);

        var resumed = await node.QsAsync("import", keyspace, file, "--batch", "250", "--from", "5001", "--override-guard", "--in-order");
        var unchanged = written > 5_000 ? $" {Count(written - 5_000, "record was", "records were")} already up to date." : "";
        Assert.Matches($@"^Imported {Count(8_000 - written, "record")}( \(.*\))?\.{unchanged}\n$", resumed.Output);
        Assert.Equal(rows, await node.RowsAsync(keyspace));

        // The lines before it still count as being in the file.
        await node.QsAsync("import", keyspace, file, "--from", "7001", "--delete-missing", "--yes", "--override-guard");
        Assert.Equal(rows, await node.RowsAsync(keyspace));
        Assert.Contains("has nothing from line 9000 on", (await node.QsAsync("import", keyspace, file, "--from", "9000")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task After_an_interrupt_no_more_of_what_was_read_is_written()
    {
        var keyspace = await node.KeyspaceAsync();
        using var interrupt = new CancellationTokenSource();
        using var output = new Listener(_ => interrupt.Cancel());
        using var file = new MemoryStream(Encoding.UTF8.GetBytes("bad\n" + string.Concat(Enumerable.Range(0, 1_500).Select(i => Row($"k{i}", "v")))));
        var (code, _) = await node.QsAsync(
            new Surroundings(output, TextWriter.Null) { Input = () => file, Interrupted = interrupt.Token },
            "import", keyspace, "-", "--json", "--skip-bad-rows");
        Assert.Equal(ExitCodes.Error, code);
        Assert.Equal("", await node.RowsAsync(keyspace));
    }

    [Fact]
    public async Task What_came_through_an_open_pipe_is_written_at_once_and_an_interrupt_ends_the_import_in_order()
    {
        var keyspace = await node.KeyspaceAsync();
        var pipe = new Pipe();
        using var interrupt = new CancellationTokenSource();
        using var output = new MemoryStream();
        var import = node.QsAsync(new Surroundings(output, TextWriter.Null) { Input = () => pipe.Reader.AsStream(), Interrupted = interrupt.Token }, "import", keyspace, "-");
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(Row("a", "1") + Row("b", "2") + "{\"key\":\"half\","), Stop);
        await Eventually.TrueAsync(async () => await CountAsync(keyspace) == 2, "the rows that came", Stop);
        Assert.False(import.IsCompleted);
        await interrupt.CancelAsync();
        var (code, errors) = await import;
        Assert.Equal((ExitCodes.Error, "The import did not finish. It imported 2 records (2 new, 0 changed).\n"), (code, Text(output)));
        Assert.Contains("interrupted", errors, StringComparison.Ordinal);
        await pipe.Writer.CompleteAsync();
    }

    [Fact]
    public async Task A_watch_from_the_cursor_of_any_line_loses_nothing()
    {
        var keyspace = await node.KeyspaceAsync();
        using var changes = new MemoryStream();
        var watch = node.QsAsync(new Surroundings(changes, TextWriter.Null), "watch", keyspace, "--json", "--progress", "--limit", "5");
        await Eventually.TrueAsync(() => Lines(changes) > 0, "a watch that has begun", Stop);
        await node.QsAsync("put", keyspace, "k0", "v");

        // From a file they are one transaction; those of a pipe go on their way when the next ones take long.
        var file = _directory.Sub("rows");
        await File.WriteAllTextAsync(file, string.Concat(Enumerable.Range(1, 4).Select(i => Row($"k{i}", "v"))), Stop);
        await node.QsAsync("import", keyspace, file);
        Assert.Equal(ExitCodes.Ok, (await watch).Code);
        await node.QsAsync("put", keyspace, "later", "v");
        var seen = Text(changes).Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line.Contains("\"put\"", StringComparison.Ordinal)).ToList();
        Assert.Equal(5, seen.Count);
        for (var handled = 1; handled <= seen.Count; handled++)
        {
            using var line = System.Text.Json.JsonDocument.Parse(seen[handled - 1]);
            var transaction = handled is 1 or 5 ? 5 - handled : 4;
            var rest = await node.QsAsync("watch", keyspace, "--json", "--from", line.RootElement.GetProperty("cursor").GetString()!, "--limit", $"{transaction + 1}");
            var keys = seen.Take(handled).Concat(rest.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)).Select(KeyOf).Distinct().Order();
            Assert.Equal(["k0", "k1", "k2", "k3", "k4", "later"], keys);
        }

        static string KeyOf(string line)
        {
            using var json = System.Text.Json.JsonDocument.Parse(line);
            return json.RootElement.GetProperty("key").GetString()!;
        }
    }

    public void Dispose() => _directory.Dispose();

    private static int Lines(MemoryStream stream) => Text(stream).Count(c => c == '\n');

    private static string Text(MemoryStream stream) => Encoding.UTF8.GetString(stream.ToArray());
}
