using System.IO.Pipelines;
using System.Text;
using Quicksilver.Cli.Import;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: a pipe that stays open gives each row when its line has arrived, and gives the same rows as a file wherever it pauses.
/// Method: for each format, encoding and offset, the writer stops at the offset until it has seen the rows before it.
/// </summary>
public sealed class OpenPipeTests
{
    /// <summary>Each text is a start without rows, and then one row for each piece.</summary>
    private static readonly Dictionary<string, (ImportFormat Format, CsvColumns Columns, string[] Pieces)> s_inputs = new()
    {
        ["list"] = (ImportFormat.List, new(), ["", "a\n", "# note\nä\r\n", "c\n"]),
        ["csv"] = (ImportFormat.Csv, new(),
            ["Key\nof today\n\n# key,note\n# more\nkey;value\n", "a;5\" disk\r\n", "ä;\"x\r\n\n\"\"y\n\"\n", "c;\n"]),
        ["query"] = (ImportFormat.Csv, new(), ["key |value\n----|-----\n", "a   |1    \n", "ä   |2    \n"]),
        ["columns"] = (ImportFormat.Csv, new() { Header = ["key", "value"], Separator = "\t" }, ["SET\n", "a\t1\n", "ä\t2\n"]),
        ["separator"] = (ImportFormat.Csv, new() { Separator = "§§" }, ["key§§value\n", "a§§1\n", "ä§§\"§§\n2\"\n", "c§§3\n"]),
        ["records"] = (ImportFormat.Ndjson, new(), ["", "{\"key\":\"a\",\"value\":\"1\"}\n", "{\"key\":\"ä\",\"value\":\"2\"}\n"]),
        ["rows"] = (ImportFormat.Ndjson, new() { IsGiven = true }, ["", "{\"key\":\"a\",\"n\":1}\n", "{\"key\":\"ä\",\"n\":2}\n"]),
        ["array"] = (ImportFormat.Json, new() { IsGiven = true }, ["[", "{\"key\":\"a\",\"n\":1},\n", "{\"key\":\"ä\",\"n\":2}]\n"]),
    };

    /// <summary>The encoding of the bytes, and the one that the user names.</summary>
    private static readonly Dictionary<string, (Encoding Written, Encoding? Named)> s_encodings = new()
    {
        ["utf-8"] = (Encoding.UTF8, null),
        ["utf-16"] = (Encoding.Unicode, Encoding.Unicode),
        ["latin-1"] = (Encoding.Latin1, Encoding.Latin1),
        ["utf-8 named latin-1"] = (Encoding.UTF8, Encoding.Latin1),
    };

    public static MatrixTheoryData<string, string> Cases => new(s_inputs.Keys, s_encodings.Keys);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Each_whole_row_arrives_while_the_pipe_pauses(string input, string encoding)
    {
        var ((format, columns, pieces), (written, named)) = (s_inputs[input], s_encodings[encoding]);
        var bytes = written.GetBytes(string.Concat(pieces));
        var ends = Enumerable.Range(2, pieces.Length - 1).Select(count => written.GetByteCount(string.Concat(pieces[..count]))).ToList();
        var expected = await ReadAsync(new MemoryStream(bytes)).ToListAsync(Stop);
        Assert.Equal(pieces.Length - 1, expected.Count(row => row.Key is not null));
        Assert.Contains(expected, row => row.Key == "ä");

        await Task.WhenAll(Enumerable.Range(1, bytes.Length).Select(async offset =>
        {
            var (pipe, early) = (new Pipe(), new TaskCompletionSource());
            var (due, rows) = (ends.Count(end => end <= offset), new List<Row>());
            var reading = Task.Run(async () =>
            {
                await foreach (var row in ReadAsync(pipe.Reader.AsStream()))
                {
                    rows.Add(row);
                    _ = rows.Count(one => one.Key is not null) == due && early.TrySetResult();
                }
            }, Stop);
            await pipe.Writer.WriteAsync(bytes.AsMemory(..offset), Stop);
            await (due == 0 ? Task.CompletedTask : Task.WhenAny(early.Task, reading)).WaitAsync(TimeSpan.FromSeconds(30), Stop);
            await pipe.Writer.WriteAsync(bytes.AsMemory(offset..), Stop);
            await pipe.Writer.CompleteAsync();
            await reading;
            Assert.Equal(expected, rows);
        }));

        async IAsyncEnumerable<Row> ReadAsync(Stream file)
        {
            var text = await TextInput.OpenAsync(file, named, Stop);
            await foreach (var read in RecordReader.ReadAsync(text, format, new() { Columns = columns }, Stop))
            {
                yield return new(read.Number, read.Record?.Key.ToString(), read.Problem ?? Encoding.UTF8.GetString(read.Record!.Value));
            }
        }
    }

    [Theory]
    [InlineData("", "Key\nof today\n", "\nkey;value\na;1\n")]
    [InlineData("", "# key,value\n# of today\n", "key;value\na;1\n")]
    [InlineData("key,value", "# by ops, today\n", "a\t1\n")]
    [InlineData("key,value", "a\t1,5\n", "b\t2\n")]
    public async Task A_pipe_whose_start_does_not_show_its_format_waits_and_says_so(string names, string start, string rest)
    {
        var (pipe, warned) = (new Pipe(), new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously));
        var context = new ImportContext
        {
            Columns = new() { Header = names.Split(',', StringSplitOptions.RemoveEmptyEntries) }, Warn = warned.SetResult,
        };
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(start), Stop);
        var reading = KeysOfAsync(pipe.Reader.AsStream(), context);
        Assert.Contains("--columns and --separator", await warned.Task.WaitAsync(TimeSpan.FromSeconds(30), Stop), StringComparison.Ordinal);
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(rest), Stop);
        await pipe.Writer.CompleteAsync();
        Assert.Equal(rest[0] == 'b' ? ["a", "b"] : ["a"], await reading);
    }

    [Fact]
    public async Task A_comment_does_not_decide_the_separator_unless_all_rows_look_like_comments()
    {
        var context = new ImportContext { Columns = new() { Header = ["key", "value"] } };
        var error = await Assert.ThrowsAsync<FormatException>(
            () => KeysOfAsync(new MemoryStream([.. "# prices, net\ntea;4,50\nmilk;1,10\n"u8]), context));
        Assert.Contains("--separator", error.Message, StringComparison.Ordinal);
        Assert.Equal(["#f00", "#0f0"], await KeysOfAsync(new MemoryStream([.. "#f00;red\n#0f0;green\n"u8]), context));
    }

    private static async Task<List<string?>> KeysOfAsync(Stream file, ImportContext context) =>
        await RecordReader.ReadAsync(await TextInput.OpenAsync(file, Stop), ImportFormat.Csv, context, Stop)
            .Select(read => read.Record?.Key.ToString()).ToListAsync(Stop);

    private sealed record Row(long Line, string? Key, string ValueOrProblem);
}
