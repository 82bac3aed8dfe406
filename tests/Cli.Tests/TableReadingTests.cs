using System.CommandLine;
using System.IO.Compression;
using System.Text;
using Quicksilver.Cli.Import;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: the rows of a table, in CSV or JSON, are read as their source meant them, or the file is refused with the option that decides.
/// Method: the readers get small files and the options of the command. A bad row shows as <c>!KEY: problem</c>.
/// </summary>
public sealed class TableReadingTests
{
    private const string Tenants = """a={"plan":"pro","tags":["ü"]} 7={"plan":null,"n":1.50}""";
    private const string First = """{"id":"a","plan":"pro","tags":[ "\u00fc" ]}""", Second = """{"plan":null,"ID":7,"n":1.50}""";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("json", "[A,B]")]
    [InlineData("json", "[\n  A,\n  B,\n]\n")]
    [InlineData("json", "[A][][B]")]
    [InlineData("json", "A B")]
    [InlineData("json", "A\nB\n")]
    [InlineData("ndjson", "A\r\n\r\nB")]
    [InlineData("json", """{"count":2,"tags":[{"name":"x"}],"data":[A,B],"next":null,"has_more":false}""")]
    [InlineData("json", """{"data":{"tenants":{"nodes":[A,B]},"total":2}}""")]
    [InlineData("json", """{"value":[A],"@odata.nextLink":"p2"} {"value":[B]}""")]
    [InlineData("json --rows new", """{"id":1,"old":[B],"new":[A,B],"next":"p2"}""")]
    public async Task Rows_in_JSON_are_found_in_each_usual_layout(string options, string layout)
    {
        var text = string.Concat(layout.Select(letter => letter switch { 'A' => First, 'B' => Second, _ => $"{letter}" }));
        Assert.Equal(Tenants, await ReadAsync(text, $"{options} --key-column id"));
        Assert.Equal(Tenants, await ReadAsync(new Pipe(Encoding.UTF8.GetBytes(text)), $"{options} --key-column id"));
    }

    [Theory]
    [InlineData("", "a/b={\"p\":\"1\",\"q\":\"2\"}")]
    [InlineData("--key-separator : --value-column q", "a:b=2")]
    [InlineData("--key-separator ~ --value-column p --value-column q --json-column q", "ab={\"p\":\"1\",\"q\":2}")]
    [InlineData("--keep-key-column --value-column p", "a/b={\"x\":\"a\",\"y\":\"b\",\"p\":\"1\"}")]
    [InlineData("--null 2", "a/b={\"p\":\"1\",\"q\":null}")]
    [InlineData("--null 2 --value-column q", "a/b=")]
    [InlineData("--null 2 --text-column q --value-column q", "a/b=2")]
    [InlineData("--null b", "!?: its key is null")]
    public async Task An_option_means_the_same_for_CSV_and_JSON(string options, string expected)
    {
        const string Row = """{"x":"a","y":"b","p":"1","q":"2"}""";
        foreach (var (format, text) in new[] { ("csv", "x,y,p,q\na,b,1,2\n"), ("json", $"[{Row}]"), ("ndjson", Row) })
        {
            Assert.Equal(expected, await ReadAsync(text, $"{format} --key-column x --key-column y {options}"));
        }
    }

    [Theory]
    [InlineData("4,50", "4.50")]
    [InlineData("1.299", "1299")]
    [InlineData("-1.234.567,8", "-1234567.8")]
    [InlineData("1\u202F299,00", "1299.00")]
    [InlineData("1,5E-05", "1.5E-05")]
    [InlineData("60", "60")]
    [InlineData("", "")]
    [InlineData("4.50", null)]
    [InlineData("0.299", null)]
    [InlineData("1,299.00", null)]
    [InlineData("4,50 €", null)]
    public async Task A_number_with_a_decimal_comma_is_stored_with_a_point(string cell, string? stored) => Assert.Equal(
        stored is null ? "!a: its column 'value' is not a number with a decimal comma, such as 1.299,50" : $"a={stored}",
        await ReadAsync($"key;value\na;{cell}\n", "csv --decimal-comma value"));

    [Theory]
    [InlineData("csv", "key;p\na;4,50\nb;1.299", "--decimal-comma p", """a={"p":"4.50"} b={"p":"1299"}""")]
    [InlineData("csv", "key;value\na;1.299\nb;ask\nc;4,50", "--text-column value", "a=1.299 b=ask c=4,50")]
    [InlineData("csv", "\"key\",\"value\"\n\"a\",\"1.299\"\n\"b\",\"4,50\"", "--decimal-comma value", "a=1299 b=4.50")]
    [InlineData("csv", "key;value\n\"a\";\"1.299\"\n\"b\";\"4,50\"", "--decimal-comma value", "a=1299 b=4.50")]
    [InlineData("csv", "key,p,q,r\n\"a\",\"1.299\",\"4,5\",", "--decimal-comma p", """a={"p":"1299","q":"4,5","r":""}""")]
    [InlineData("csv --expires-column end", "key,end\na,0001-01-01T00:00:00Z", "--null 0001-01-01T00:00:00Z", "a=")]
    [InlineData("csv --expires-column end", "key,end\na,1970-01-01", "--null 1970-01-01", "a=")]
    [InlineData("json --key-column k --expires-column e", """[{"k":1,"e":"1900-01-01"}]""", "--null 1900-01-01", "1={}")]
    [InlineData("json --key-column k", """[{"k":1},{"k":2,"value":3}]""", "--keep-key-column", """1={"k":1} 2={"k":2,"value":3}""")]
    [InlineData("json --key-column k", """{"k":8,"all":[{"k":1}]} {"k":9,"all":[{"k":2}]}""", "--rows all", "1={} 2={}")]
    [InlineData("csv --json-column p", "key;p\na;1.299\nb;4,5", "--decimal-comma p", """a={"p":1299} b={"p":4.5}""")]
    [InlineData("csv", "key;p;q\na;4,50;1.299", "--decimal-comma q", """a={"p":"4,50","q":"1299"}""")]
    [InlineData("json --key-column k --value-column p", """[{"k":1,"p":"1.299"},{"k":2,"p":"4,5"}]""", "--decimal-comma p", "1=1299 2=4.5")]
    [InlineData("csv", "key,p,q\na,NULL,\"NULL\"", "--null NULL", """a={"p":null,"q":"NULL"}""")]
    [InlineData("csv", "\"key\",\"p\"\n\"a\",\"NULL\"", "--null NULL", """a={"p":null}""")]
    [InlineData("csv", "key,p\na,\\N", @"--null '\N'", """a={"p":null}""")]
    [InlineData("csv", "key,value\na,NULL", "--text-column value", "a=NULL")]
    [InlineData("csv", "key,value\nnull,1", "--text-column key", "null=1")]
    [InlineData("csv", "key|value\na|\"Heroes\"\n(1 row)\n", "--quoting none", "a=\"Heroes\"")]
    [InlineData("csv", " key | value \n-----+-------\n a   | \"b\"\n", "--quoting none", "a=\"b\"")]
    [InlineData("csv", "key,value\n---,-----\na,\"b,c\"\n", "--quoting csv", "a=b,c")]
    [InlineData("csv", "key\tp\tq\na\t1\"\\n\\\\\t\\N\n", "--quoting backslash", """a={"p":"1\"\n\\","q":null}""")]
    [InlineData("csv", "key\tvalue\na\tC:\\new\n", "--quoting csv", @"a=C:\new")]
    [InlineData("csv", "key,value,note\na,1,x", "--value-column value", "a=1")]
    [InlineData("json --key-column k", """[{"k":"a","value":[1, 2],"note":3}]""", "--value-column value", "a=[1,2]")]
    [InlineData("json --key-column k", """{"old":[{"k":1}],"new":[{"k":2}]}""", "--rows new", "2={}")]
    [InlineData("json --key-column k", """{"k":1,"parts":[{"k":2}]}""", "--rows .", """1={"parts":[{"k":2}]}""")]
    [InlineData("json --key-column k", """{"data":[{"k":1}],"links":{"next":"p2"}}""", "--rows data", "1={}")]
    [InlineData("csv --expires-column end", "key,end\na,2026-07-04 08:30", "--time-zone Europe/Berlin", "a=@2026-07-04 06:30:00Z")]
    public async Task A_file_with_two_meanings_is_refused_with_an_option_that_makes_it_readable(
        string options, string text, string advice, string expected)
    {
        var refusal = await Assert.ThrowsAsync<TwoMeaningsException>(() => ReadAsync(text, options));
        Assert.Contains(advice, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("--rows ..", refusal.Message, StringComparison.Ordinal);
        Assert.True(!refusal.Message.Contains("may mean never") || refusal.Message.Contains("in all other columns too"));
        Assert.Equal(expected, await ReadAsync(text, $"{options} {advice.Replace("'", "", StringComparison.Ordinal)}"));
    }

    [Theory]
    [InlineData("csv", "key;value\na;4,50\nb;60", "a=4,50 b=60")]
    [InlineData("csv", "key,value\na,1.299\nb,1.5", "a=1.299 b=1.5")]
    [InlineData("csv", "key;p;q\na;1,2;1.299\nb;1,2,3;7", """a={"p":"1,2","q":"1.299"} b={"p":"1,2,3","q":"7"}""")]
    [InlineData("csv", "key,value\na,\"1.299\"\nb,\"4,50\"\n\"key\",\"value\"\n\" \",\nc,\"NULL\"", "a=1.299 b=4,50 key=value  = c=NULL")]
    [InlineData("csv --null ~", "key,p,q,r\na,,\"\",NULL", """a={"p":null,"q":"","r":"NULL"}""")]
    [InlineData("csv --json-column p", "key,p\na,NULL", """a={"p":null}""")]
    [InlineData("csv", "key,value,,\na,1,,\nb,2", "a=1 b=2")]
    [InlineData("csv --columns key,value,", "a,1,\nb,2,", "a=1 b=2")]
    [InlineData("json --key-column k", """[{"k":"NULL","p":1.299},{"k":"b","p":"4,50"}]""", """NULL={"p":1.299} b={"p":"4,50"}""")]
    public async Task A_file_with_one_meaning_keeps_its_text(string options, string text, string expected) =>
        Assert.Equal(expected, await ReadAsync(text, options));

    [Theory]
    [InlineData("2026-07-04T08:30:00Z", "a=@2026-07-04 08:30:00Z")]
    [InlineData("2026-07-04 10:30:00.000+02", "a=@2026-07-04 08:30:00Z")]
    [InlineData("2026-01-04", "a=@2026-01-03 23:00:00Z")]
    [InlineData("1783153800", "a=@2026-07-04 08:30:00Z")]
    [InlineData("1783153800000", "a=@2026-07-04 08:30:00Z")]
    [InlineData("", "a=")]
    [InlineData("NULL", "a=")]
    [InlineData("infinity", "a=")]
    [InlineData("9999-12-31 23:59:59", "a=")]
    [InlineData("3600", "!a: its column 'end' is not a time")]
    [InlineData("7/4/2026", "!a: its column 'end' is not a time")]
    [InlineData("2999-12-31", "!a: its column 'end' is more than 3650 days ahead")]
    [InlineData("2026-10-25 02:30", "!a: its expiry time is in the hour")]
    public async Task An_expiry_time_is_read_if_it_has_one_meaning(string cell, string expected)
    {
        const string Options = "--expires-column end --time-zone Europe/Berlin --value-column value";
        var (csv, json) = ($"key,value,end\na,,{cell}", $$"""{"key":"a","value":"","end":"{{cell}}"}""");
        foreach (var read in new[] { await ReadAsync(csv, $"csv {Options}"), await ReadAsync(json, $"ndjson {Options}") })
        {
            Assert.Equal(expected, expected[0] == '!' ? read[..expected.Length] : read);
        }
    }

    [Theory]
    [InlineData("csv", "key,p,q\na,4,50,", "!?: it has more cells than the 3 columns, and the last is empty")]
    [InlineData("csv", "key,p,q,,\na,4,50,,,", "!?: it has more cells")]
    [InlineData("csv", "key,p,q,,\na,4,50,", "!?: it has more cells")]
    [InlineData("csv", "key,value\na,1\nb,12\0\0\0", "!?: it has a zero byte")]
    [InlineData("csv --json-column p", "key,p\na,x", "!a: its column 'p' is not JSON")]
    [InlineData("csv --key-column x --key-column y", "x,y,p\na/b,c,1\na,b/c,2", "!a/b/c: its key 'a/b/c' has another value on line 2")]
    [InlineData("csv --key-column x --key-column y", "x,y\n,b", "!?: its key is empty")]
    [InlineData("csv --expires-column e", "key,e\na,1783153800\na,", "!a: its key 'a' has another value")]
    [InlineData("ndjson --key-column k", "{\"k\":1}\n{\"p\":1}", "!?: it has no field 'k'")]
    [InlineData("ndjson --key-column k", "{\"k\":1,\"K\":2}", "!?: it has the field 'k' twice")]
    [InlineData("ndjson --key-column k", "{\"k\":1,\"p\":12", "!?: it is not valid JSON, or was truncated")]
    [InlineData("json --key-column k", "[{\"k\":1,\"value\":1},{\"k\":2}]", "!2: it has no field 'value'")]
    [InlineData("ndjson", "{\"key\":\"a\",\"plan\":1}", "!a: it has the unknown field 'plan'. If it is a row of a table, name")]
    [InlineData("ndjson", "{\"key\":\"a\",\"va", "!?: it is not valid JSON")]
    [InlineData("ndjson", "{\"key\":\"a\",\"value\":\"\",\"expires\":\"0001-01-01T00:00:00Z\"}", "so early that it may mean never")]
    [InlineData("etcd", "{\"kvs\":[{\"key\":\"YQ==\",\"lease\":7}]}", "-a: it has a lease")]
    [InlineData("env", "A=${HOST}", "!A: it has a $")]
    [InlineData("flagd", "{\"flags\":{\"f\":{\"state\":\"off\"}}}", "!?: the flag 'f'")]
    [InlineData("flagd", "{\"flags\":{\"f\":{\"state\":\"ENABLED\",\"variants\":{}}}}", "-?: the flag 'f'")]
    public async Task A_bad_row_has_its_key_if_that_is_certain_and_differs_from_one_that_its_format_leaves_out(
        string options, string text, string expected)
    {
        // A zero byte at the very start would make the whole file binary.
        using var file = new Pipe(Encoding.UTF8.GetBytes(text), canSeek: true);
        Assert.Contains(expected, await ReadAsync(file, options), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("json --key-column id", """{"error":{"code":429}}""", "no field 'id'.*'error.code'")]
    [InlineData("json --key-column id", """{"data":[{"id":1}]} {"error":1}""", "no array 'data'")]
    [InlineData("json --key-column id --expires-column ends", """[{"id":1,"end":1}]""", "no row has the field 'ends'")]
    [InlineData("csv --decimal-comma prize", "key,price\na,1", "no column 'prize'")]
    public async Task A_file_that_lacks_what_the_options_name_is_refused(string options, string text, string message) =>
        Assert.Matches(message, (await Assert.ThrowsAsync<FormatException>(() => ReadAsync(text, options))).Message);

    [Theory]
    [InlineData("csv", "key,value\na,1299.00\nb,1299.00\nc,\"1299.00\"\n")]
    [InlineData("list", "a\n10.0.0.11\n10.0.0.22\n")]
    [InlineData("ndjson --key-column k", "{\"k\":1,\"p\":1299}\n{\"k\":2,\"p\":1299}\n")]
    [InlineData("json --key-column k", "\n{\"data\":[{\"k\":1,\"p\":1299},{\"k\":2,\"p\":1299}]}")]
    [InlineData("json", "{\n\"a\":1299,\"b\":1299}")]
    public async Task A_pipe_that_is_cut_at_any_byte_gives_no_row_that_the_whole_input_lacks(string options, string text)
    {
        var plain = Encoding.UTF8.GetBytes(text);
        using var packed = new MemoryStream();
        await using (var gzip = new GZipStream(packed, CompressionLevel.NoCompression, leaveOpen: true))
        {
            gzip.Write(plain);
        }

        var whole = (await ReadAsync(text, options)).Split(' ');
        foreach (var (bytes, start) in new[] { (plain, text.IndexOf('\n', StringComparison.Ordinal)), (packed.ToArray(), 2) })
        {
            for (var length = start; length < bytes.Length; length++)
            {
                List<string> rows = [];
                var error = await Record.ExceptionAsync(() => ReadAsync(new Pipe(bytes[..length]), options, rows));
                Assert.All(rows.Where(row => row[0] != '!'), row => Assert.Contains(row, whole));
                Assert.True(bytes == plain || error is InvalidDataException, $"{length} bytes of gzip: {error}");
            }
        }
    }

    [Fact]
    public async Task A_header_of_more_than_64_KiB_keeps_all_its_columns()
    {
        var numbers = Enumerable.Range(0, 30_000).ToList();
        var text = $"{string.Join(',', numbers.Select(i => $"column{i}"))},key\n{string.Join(',', numbers)},a\n";
        Assert.Equal($"a={{{string.Join(',', numbers.Select(i => $"\"column{i}\":\"{i}\""))}}}", await ReadAsync(text, "csv"));
    }

    private static Task<string> ReadAsync(string text, string options) =>
        ReadAsync(new MemoryStream(Encoding.UTF8.GetBytes(text)), options);

    /// <param name="options">The format, and the options of the command, in which <c>~</c> is an empty word.</param>
    private static async Task<string> ReadAsync(Stream file, string options, List<string>? rows = null)
    {
        var (table, command) = (new CsvOptions(), new Command("import"));
        foreach (var property in typeof(CsvOptions).GetProperties())
        {
            command.Add((Option)property.GetValue(table)!);
        }

        var words = options.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var format = Enum.Parse<ImportFormat>(words[0], ignoreCase: true);
        var parsed = command.Parse([.. words[1..].Select(word => word == "~" ? "" : word)]);
        Assert.Empty(parsed.Errors);
        var context = new ImportContext { Columns = table.ReadColumns(parsed, format) ?? new() };
        rows ??= [];
        await foreach (var read in RecordReader.ReadAsync(await TextInput.OpenAsync(file, Stop), format, context, Stop))
        {
            rows.Add(read.Record is { } record
                ? $"{record.Key}={Encoding.UTF8.GetString(record.Value)}{(record.Expires is { } end ? $"@{end:u}" : "")}"
                : $"{(read.IsByDesign ? '-' : '!')}{(read.Key is null ? "?" : Encoding.UTF8.GetString(read.Key))}: {read.Problem}");
        }

        return string.Join(' ', rows);
    }

    /// <summary>Hands out one byte at a time.</summary>
    private sealed class Pipe(byte[] bytes, bool canSeek = false) : MemoryStream(bytes)
    {
        public override bool CanSeek => canSeek;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(Read(buffer.Span[..Math.Min(1, buffer.Length)]));
    }
}
