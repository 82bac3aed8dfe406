using System.IO.Compression;
using System.Text;
using Quicksilver.Cli.Import;
using Quicksilver.Cli.Ndjson;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: a file is judged by its beginning: encodings are read by their marks, JSON documents and packed files are named as what they are. Method:
/// small files in every form, through streams that hand them out in one piece and byte by byte.
/// </summary>
public sealed class InputTests
{
    private const string Lines = "{\"key\":\"a\",\"value\":\"wert ä\"}\r\n{\"key\":\"b\",\"value\":\"😀\"}\r\n";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static async Task<List<string>> ReadAsync(Stream file, ImportFormat format = ImportFormat.Ndjson, Encoding? named = null)
    {
        var read = new List<string>();
        await foreach (var (number, record, problem) in RecordReader.ReadAsync(await TextInput.OpenAsync(file, named, Stop), format, Stop))
        {
            read.Add(record is null ? $"{number}: {problem}" : $"{record.Key}={Encoding.UTF8.GetString(record.Value)}");
        }

        return read;
    }

    private static MemoryStream Utf8(string text) => new(Encoding.UTF8.GetBytes(text));

    public static TheoryData<string, bool> Encodings => new(
        from encoding in new[] { "utf-8", "utf-16", "utf-16BE", "utf-32", "utf-32BE" } from marked in new[] { true, false } select (encoding, marked));

    [Theory]
    [MemberData(nameof(Encodings))]
    public async Task A_file_is_read_in_the_encoding_that_its_mark_or_the_user_names(string name, bool marked)
    {
        var encoding = Encoding.GetEncoding(name);
        byte[] file = [.. marked ? encoding.GetPreamble() : [], .. encoding.GetBytes(Lines)];
        var named = marked || name == "utf-8" ? null : encoding;
        Assert.Equal(["a=wert ä", "b=😀"], await ReadAsync(new MemoryStream(file), named: named));
        Assert.Equal(["a=wert ä", "b=😀"], await ReadAsync(new ByteByByte(file), named: named));
    }

    [Theory]
    [InlineData("utf-16", "--encoding utf-16le")]
    [InlineData("utf-16BE", "--encoding utf-16be")]
    [InlineData("latin1", "Line 10001 is not valid UTF-8")]
    [InlineData("latin1", "--encoding windows-1252")]
    public async Task A_file_in_another_encoding_without_a_mark_is_rejected_before_its_first_record(string name, string expected)
    {
        var text = string.Concat(Enumerable.Repeat("key,value\n", 10_000)) + "k,café";
        using var file = new MemoryStream(Encoding.GetEncoding(name).GetBytes(text));
        var e = await Assert.ThrowsAsync<InvalidDataException>(() => TextInput.OpenAsync(file, Stop));
        Assert.Contains(expected, e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_ends_within_a_character_of_its_encoding_is_rejected()
    {
        using var file = new MemoryStream([.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(Lines)[..^1]]);
        await Assert.ThrowsAsync<InvalidDataException>(() => TextInput.OpenAsync(file, Stop));
    }

    [Fact]
    public async Task Gzip_is_unpacked_and_other_packed_and_binary_files_are_named()
    {
        using var packed = new MemoryStream();
        await using (var gzip = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true))
        {
            gzip.Write(Encoding.Unicode.GetPreamble());
            gzip.Write(Encoding.Unicode.GetBytes(Lines));
        }

        packed.Position = 0;
        Assert.Equal(["a=wert ä", "b=😀"], await ReadAsync(packed));
        foreach (var (begin, says) in new (byte[], string)[]
        {
            ([0x28, 0xB5, 0x2F, 0xFD, 1], "zstd"), ([.. "PK\u0003\u0004x"u8], "zip archive"), ([.. "BZh9"u8], "bzip2"), ([0xFD, .. "7zXZ"u8, 0], "xz"), ([1, 0, 7, 7], "binary"),
        })
        {
            var e = await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(new MemoryStream(begin)));
            Assert.Contains(says, e.Message, StringComparison.Ordinal);
            Assert.Contains("Nothing was imported", e.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_packed_file_that_was_cut_is_no_whole_file()
    {
        using var packed = new MemoryStream();
        await using (var gzip = new GZipStream(packed, CompressionLevel.NoCompression, leaveOpen: true))
        {
            gzip.Write(Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat(Lines, 1_000))));
        }

        await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(new MemoryStream(packed.ToArray()[..20_000])));
    }

    [Theory]
    [InlineData("[\n\t{\n\t\t\"key\": \"app/a\",\n\t\t\"flags\": 0,\n\t\t\"value\": \"b24=\"\n\t}\n]\n", "consul")]
    [InlineData("[{\"LockIndex\":0,\"Key\":\"a\",\"Flags\":0,\"Value\":null}]", "consul")]
    [InlineData("{\"header\":{\"cluster_id\":1},\"kvs\":[{\"key\":\"YQ==\"}],\"count\":1}\n", "etcd")]
    [InlineData("[\n{\"key\":\"k1\",\"value\":\"v1\"},\n{\"key\":\"k2\",\"value\":\"v2\"}\n]", "json")]
    [InlineData("[{\"key\":\"k1\",\"value\":\"v1\"}]", "json")]
    [InlineData("[]", "json")]
    [InlineData("{\"a\":\"1\",\"b\":\"2\"}", "json")]
    [InlineData("{\n  \"a\": \"1\",\n}", "json")]
    [InlineData("{\"key\":\"a\",\"value\":\"1\",}\n", null)]
    [InlineData("{\n  \"a\": \"1\",\n  \"b\": {}\n}\n", "appsettings")]
    [InlineData("{\n  \"items\": [{\"key\": \"a\"}]\n}\n", "kvset")]
    [InlineData("[{\"key\":\"a\",\"value\":\"b24=\",\"base64\":true}]", "workers")]
    [InlineData("{\n  \"key\": \"a\",\n  \"value\": \"1\"\n}\n{\n  \"key\": \"b\",\n  \"value\": \"2\"\n}\n", "json")]
    [InlineData("{\"key\":\"a\",\"value\":\"1\"}\n", null)]
    [InlineData("\n  {\"value\":\"1\",\"key_base64\":\"YQ==\"}", null)]
    [InlineData("{\"event\":\"progress\"}\n", null)]
    [InlineData("{\"key\":\"a\",\"va\n{\"key\":\"a\",\"value\":\"1\"}\n", null)]
    [InlineData("{\"a\":\"1\"}\n{\"a\":\"2\"}\n", null)]
    [InlineData("[INFO] starting\n{\"key\":\"a\",\"value\":\"1\"}\n", null)]
    [InlineData("// exported\n[\n{\"key\":\"a\",\"value\":\"1\"}\n]", "json")]
    [InlineData("```json\n{\"key\":\"a\",\"value\":\"1\"}\n```", null)]
    [InlineData("key,value\na,1\n", null)]
    [InlineData("", null)]
    public async Task A_json_document_is_told_from_lines_by_its_beginning(string file, string? format)
    {
        foreach (var stream in new Stream[] { Utf8(file), new ByteByByte(Encoding.UTF8.GetBytes(file)) })
        {
            var shape = await FileShape.DocumentAsync(await TextInput.OpenAsync(stream, Stop), Stop);
            Assert.Equal(format, shape?.Format.ToString().ToLowerInvariant());
        }
    }

    [Fact]
    public async Task A_record_is_a_line_though_its_key_stands_behind_a_large_value()
    {
        var file = $"{{\"value\":\"{new string('v', 1_100_000)}\",\"key\":\"a\"}}\n";
        Assert.Null(await FileShape.DocumentAsync(await TextInput.OpenAsync(Utf8(file), Stop), Stop));
    }

    [Theory]
    [InlineData("consul", "[{\"key\":\"app/a\",\"flags\":0,\"value\":\"b24=\"},{\"key\":\"b\",\"flags\":1,\"value\":\"\"},{\"flags\":0}]", "app/a=on|b=|3: it has no key")]
    [InlineData("consul", "[{\"LockIndex\":0,\"Key\":\"a\",\"Flags\":0,\"Value\":null},{\"Key\":\"b\",\"Value\":\"b24=\"}]", "a=|b=on")]
    [InlineData("etcd", "{\"header\":{\"kvs\":[1]},\"kvs\":[{\"key\":\"YQ==\",\"version\":1,\"value\":\"b24=\"},{\"key\":\"Yg==\"}],\"count\":2}", "a=on|b=")]
    [InlineData("etcd", "{\"kvs\":[{\"key\":\"?\"}],\"more\":true}", "1: 'key' is not base64|2: the export was limited, and the source has more rows")]
    [InlineData("json", "// by hand\n[{\"key\":\"a\",\"value\":\"1\"}, {\"key\":\"b\"}, 5,]", "a=1|2: it has no value|3: it is not a JSON object")]
    [InlineData("json", "{\"key\":\"a\",\n\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"2\"}", "a=1|b=2")]
    [InlineData("json", "{\"value\":\"x\",\"a b\":\"1\",\"c\":2.50,\"d\":true,\"e\":null,\"f\":{\"g\":1}}", "value=x|a b=1|c=2.50|d=true|5: the value of 'e' is neither text nor a number nor true or false|6: the value of 'f' is neither text nor a number nor true or false")]
    public async Task Documents_of_known_tools_are_read(string name, string file, string expected)
    {
        var format = Enum.Parse<ImportFormat>(name, ignoreCase: true);
        Assert.Equal(expected, string.Join('|', await ReadAsync(Utf8(file), format)));
        Assert.Equal(expected, string.Join('|', await ReadAsync(new ByteByByte(Encoding.UTF8.GetBytes(file)), format)));
    }

    [Fact]
    public async Task A_document_that_was_cut_is_an_error_behind_its_whole_records()
    {
        var read = new List<string>();
        await Assert.ThrowsAnyAsync<System.Text.Json.JsonException>(async () =>
        {
            await foreach (var record in RecordReader.ReadAsync(Utf8("[{\"key\":\"a\",\"value\":\"1\"},{\"key\":\"b\",\"va"), ImportFormat.Json, Stop))
            {
                read.Add(record.Record!.Key.ToString());
            }
        });
        Assert.Equal(["a"], read);
    }

    [Theory]
    [InlineData("consul", "[{\"key\":\"caf\u00e9\",\"value\":\"\"}]")]
    [InlineData("json", "{\"k\":\"caf\u00e9\"}")]
    [InlineData("json", "{\"caf\u00e9\":\"v\"}")]
    [InlineData("csv", "key,value\nk,caf\u00e9\n")]
    public async Task A_piped_document_in_a_legacy_code_page_is_named_as_that(string format, string file)
    {
        var said = "";
        try
        {
            said = string.Join('|', await ReadAsync(new ByteByByte(Encoding.Latin1.GetBytes(file)), Enum.Parse<ImportFormat>(format, ignoreCase: true)));
        }
        catch (InvalidDataException e)
        {
            said = e.Message;
        }

        Assert.Matches("not valid UTF-8.*--encoding", said);
    }

    [Fact]
    public void A_line_in_a_legacy_code_page_is_named_as_that()
    {
        var e = Assert.Throws<FormatException>(() => ImportRecord.Parse([.. "{\"key\":\"caf"u8, 0xE9, .. "\",\"value\":\"b\"}"u8]));
        Assert.Contains("not valid UTF-8 text", e.Message, StringComparison.Ordinal);
        Assert.Contains("--encoding", e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{\"key\":\"a\",\"value\":\"1\",\"revision\":7}", "Put a")]
    [InlineData("{\"event\":\"put\",\"key\":\"a\",\"value\":\"1\",\"revision\":7,\"cursor\":\"x\"}", "Put a")]
    [InlineData("{\"event\":\"deleted\",\"key\":\"a\",\"revision\":7,\"cursor\":\"x\"}", "Deleted a")]
    [InlineData("{\"event\":\"prefixDeleted\",\"prefix\":\"a/\",\"revision\":7,\"cursor\":\"x\"}", "PrefixDeleted a/")]
    [InlineData("{\"event\":\"progress\",\"revision\":7,\"cursor\":\"x\"}", "Progress ")]
    public void Lines_of_scan_and_watch_are_records(string line, string expected)
    {
        var record = ImportRecord.Parse(Encoding.UTF8.GetBytes(line));
        Assert.Equal(expected, $"{record.Event} {record.Key}");
    }

    /// <summary>A pipe whose writer is slow.</summary>
    private sealed class ByteByByte(byte[] bytes) : MemoryStream(bytes)
    {
        public override bool CanSeek => false;

        public override int Read(Span<byte> buffer) => base.Read(buffer[..Math.Min(1, buffer.Length)]);

        public override int Read(byte[] buffer, int offset, int count) => base.Read(buffer, offset, Math.Min(1, count));

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(Read(buffer.Span));
    }
}
