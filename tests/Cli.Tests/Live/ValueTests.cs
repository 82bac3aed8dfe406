using System.Text;
using Quicksilver.Cli.Streams;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: what goes in comes out, byte for byte, whatever it looks like. Method: put and get against a node, as from a file, a pipe and a terminal.</summary>
public sealed class ValueTests(LiveNode node)
{
    [Fact]
    public async Task Keys_and_values_that_look_like_options_are_stored_as_they_are()
    {
        var keyspace = await node.KeyspaceAsync();
        string[] texts = ["-5", "-0.25", "-Xmx512m", "-gray", "-h", "--verbose", "@file", "[x]", "/h", "/?"];
        foreach (var text in texts)
        {
            Assert.Equal(ExitCodes.Ok, (await node.QsAsync("put", keyspace, text, text)).Code);
        }

        Assert.Equal(ExitCodes.Ok, (await node.QsAsync("put", keyspace, "json", "--", "--json")).Code);
        Assert.Equal(ExitCodes.Ok, (await node.QsAsync("put", keyspace, "empty", "")).Code);
        Assert.Equal(ExitCodes.Ok, (await node.QsAsync("put", keyspace, "--", "--help", "--")).Code);
        var expected = texts.Select(text => (text, text)).Concat([("json", "--json"), ("empty", ""), ("--help", "--")]).OrderBy(row => row.Item1, StringComparer.Ordinal);
        Assert.Equal(string.Concat(expected.Select(row => $"{{\"key\":\"{row.Item1}\",\"value\":\"{row.Item2}\"}}\n")), await node.RowsAsync(keyspace));
        Assert.Equal("/h\n", (await node.QsAsync("get", keyspace, "/h")).Output);
        Assert.Equal("-h\n", (await node.QsAsync("get", keyspace, "-h")).Output);
    }

    [Fact]
    public async Task A_file_comes_back_as_it_was_and_text_has_a_line_end()
    {
        var keyspace = await node.KeyspaceAsync();
        foreach (var (file, got) in new (byte[], byte[])[]
        {
            ([0, 1, 0xFF, (byte)'\n', 0xC3], [0, 1, 0xFF, (byte)'\n', 0xC3]), ([.. "caf"u8, 0xE9], [.. "caf"u8, 0xE9]),
            ([.. "a: 1\nb: 2\n"u8], [.. "a: 1\nb: 2\n"u8]), ([.. "a=1"u8], [.. "a=1\n"u8]), ([], [.. "\n"u8]),
        })
        {
            using var input = new MemoryStream(file);
            Assert.Equal(ExitCodes.Ok, (await node.QsAsync(input, "put", keyspace, "file", "-")).Code);
            Assert.Equal(got, (await node.QsAsync("get", keyspace, "file")).Bytes);
            Assert.Equal(file, (await node.QsAsync("get", keyspace, "file", "--raw")).Bytes);
        }
    }

    [Fact]
    public async Task A_terminal_is_shown_base64_with_a_hint_where_the_value_is_no_text()
    {
        var keyspace = await node.KeyspaceAsync();
        await node.QsAsync("put", keyspace, "k", "/wA=", "--value-base64");
        using var output = new MemoryStream();
        var (code, errors) = await node.QsAsync(new Surroundings(output, TextWriter.Null) { Width = 80 }, "get", keyspace, "k");
        Assert.Equal((ExitCodes.Ok, "/wA=\n"), (code, Encoding.UTF8.GetString(output.ToArray())));
        Assert.Contains("shown as base64", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Base64_on_standard_input_is_decoded_or_refused()
    {
        var keyspace = await node.KeyspaceAsync();
        var value = Enumerable.Range(0, 200).Select(i => (byte)i).ToArray();
        using var good = new MemoryStream(Encoding.ASCII.GetBytes(Convert.ToBase64String(value, Base64FormattingOptions.InsertLineBreaks) + "\n"));
        Assert.Equal(ExitCodes.Ok, (await node.QsAsync(good, "put", keyspace, "k", "-", "--value-base64")).Code);
        Assert.Equal(value, (await node.QsAsync("get", keyspace, "k", "--raw")).Bytes);

        using var bad = new MemoryStream([.. "no base64!"u8]);
        var refused = await node.QsAsync(bad, "put", keyspace, "k", "-", "--value-base64");
        Assert.Equal(ExitCodes.Usage, refused.Code);
        Assert.Contains("not valid base64", refused.Errors, StringComparison.Ordinal);
        Assert.Equal(value, (await node.QsAsync("get", keyspace, "k", "--raw")).Bytes);
    }

    [Fact]
    public async Task Status_shows_the_feature_level() => Assert.Contains(
        $"\"featureLevel\":{Core.FeatureLevels.Supported},", (await node.QsAsync("status", "--json")).Output, StringComparison.Ordinal);

    [Fact]
    public async Task Status_shows_what_uses_the_disk()
    {
        var lines = (await node.QsAsync("status", "--disk")).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Matches("^node +free +data +change log +raft log +undo +wal +snapshot +archived +cache +change log is kept because$", lines[0]);
        Assert.Matches(@"^hub-0( +\d+ [MG]iB){8} ", Assert.Single(lines[1..]));
        Assert.Matches("\"writeAheadLogBytes\":[1-9]", (await node.QsAsync("status", "--json")).Output);
    }

    [Fact]
    public async Task Status_and_lag_are_one_line_for_each_node()
    {
        var status = await node.QsAsync("status");
        Assert.Equal(ExitCodes.Ok, status.Code);
        var lines = status.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(2, lines.Length);
        Assert.StartsWith("node   role  region", lines[0], StringComparison.Ordinal);
        Assert.StartsWith("hub-0  hub   hub", lines[1], StringComparison.Ordinal);
        Assert.Single((await node.QsAsync("lag")).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    [Fact]
    public async Task Lag_is_shown_again_and_again_until_an_interrupt_which_is_no_error()
    {
        using var output = new MemoryStream();
        using var interrupt = new CancellationTokenSource();
        var lag = node.QsAsync(new Surroundings(output, TextWriter.Null) { Interrupted = interrupt.Token }, "lag", "--watch", "--every", "0.2");
        await Eventually.TrueAsync(() => output.ToArray().Count(b => b == '\n') >= 3, "three tables", TestContext.Current.CancellationToken);
        await interrupt.CancelAsync();
        Assert.Equal((ExitCodes.Ok, ""), await lag);
    }
}
