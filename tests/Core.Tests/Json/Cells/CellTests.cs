using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Client;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a cell is read if its type leaves one meaning, and is rejected otherwise. Method: a table of cells, each read
/// by reflection and with a generated context, and also as the whole value of a key.
/// </summary>
public sealed partial class CellTests
{
    private static readonly JsonTypeInfo<Row>[] s_contracts = [KeyspaceJsonExtensions.Web<Row>(), RowJson.Default.Row];

    /// <summary>A property of <see cref="Row"/>, the JSON of the expected value, and cells that stand for it.</summary>
    public static TheoryData<string, string, string[]> Readable => new()
    {
        { "Flag", "true", ["1", "t", "TRUE", "True", "yes", "Y", " on "] },
        { "Flag", "false", ["0", "f", "FALSE", "No", "n", "off"] },
        { "Count", "7", ["7", "007", "+7", " 7 ", "7.0", "7.0000"] },
        { "Count", "-7", ["-7", "-7.00"] },
        { "Large", "9007199254740993", ["9007199254740993", "9007199254740993.0"] },
        { "Price", "0.50", ["0.50", ".50", "+0.50", " 0.50"] },
        { "Price", "-5", ["-5", "-5."] },
        { "Ratio", "1E-05", ["1e-05", "1.0E-5", "0.00001"] },
        { "Ratio", "\"-Infinity\"", ["-Infinity", "-Inf"] },
        { "Ratio", "\"NaN\"", ["NaN"] },
        { "Time", "\"2026-07-04T20:30:00\"", ["2026-07-04 20:30:00.000", "2026/7/4 20:30", "2026-07-04 8:30:00 PM"] },
        { "Time", "\"2026-07-04T08:30:00.1234567\"", ["2026-07-04 08:30:00.123456789"] },
        { "Time", "\"2026-07-04T08:30:00Z\"", ["2026-07-04 10:30:00+02", "2026-07-04T10:30:00+02:00", "2026-07-04T08:30+00:00", "2026-07-04 08:30:00 UTC"] },
        { "Time", "\"9999-12-31T23:59:59.9999999Z\"", ["infinity"] },
        { "Instant", "\"2026-07-04T08:30:00-03:30\"", ["2026-07-04 08:30:00-03:30", "2026-07-04 08:30:00.000 -0330"] },
        { "Day", "\"2026-07-04\"", ["2026-07-04", "2026-07-04 00:00:00.000", "2026-07-04T00:00:00", "2026/07/04"] },
        { "Clock", "\"20:30:00\"", ["20:30", "20:30:00", "8:30 PM", "20:30:00.0000000"] },
        { "Span", "\"1.12:30:00\"", ["1.12:30:00", "36:30:00", "1 day 12:30:00", "2 days -11:30:00"] },
        { "Span", "\"00:00:00\"", ["0"] },
        { "Span", "\"-22:00:00\"", ["-22:00:00", "-1 days +02:00:00"] },
        { "Id", "\"0f8fad5b-d9cb-469f-a165-70867728950e\"", ["{0F8FAD5B-D9CB-469F-A165-70867728950E}", "0f8fad5bd9cb469fa16570867728950e"] },
        { "State", "1", ["SoldOut", "sold_out", "SOLD OUT", "sold-out", "1"] },
        { "State", "2", ["eol", "EOL"] },
        { "NamedState", "1", ["SoldOut", "sold_out"] },
        { "Rights", "3", ["read,write", "Read, Write", "3"] },
        { "Bytes", "\"Af8=\"", [@"\x01ff", "0x01FF"] },
        { "Bytes", "\"AQIDBAUGBwgJ\"", ["0x010203040506070809"] },
        { "Letter", "\"a\"", ["a"] },
        { "Link", "\"https://shop.example/a\"", ["https://shop.example/a"] },
        { "Release", "\"1.2.3\"", ["1.2.3"] },
        { "Numbers", "[1,null,3]", ["{1,NULL,3}", "[1,null,3]"] },
        { "Tags", """["a","b, c","NULL",""]""", ["""{a,"b, c","NULL",""}"""] },
        { "Tags", "[]", ["{}", "[]"] },
        { "Limits", """{"a_b":true,"AB":false}""", ["""{"a_b": "t", "AB": 0}"""] },
        { "Size", """{"WidthMm":3}""", ["""{"width_mm": 3}"""] },
    };

    public static TheoryData<string, string[]> Unreadable => new()
    {
        { "Flag", ["22", "maybe"] },
        { "Count", ["1,000", "1.000", "1.5", "1.23457E+5", "99999999999", "1 000"] },
        { "Price", ["4,50", "1,234.50", "1.234,50", "$4.50", "45%", "NaN", "1/2"] },
        { "Ratio", ["4,5"] },
        { "Time", ["7/4/2026", "13/4/2026", "04.07.2026", "26-07-05", "2026-02-30", "2026-07-05 08:30:00 CST", "1783153800"] },
        { "Instant", ["2026-07-05 08:30:00", "2026/07/05", "2026-07-05T08:30:00", "2026-07-05"] },
        { "Day", ["2026-07-05 08:30:00", "2026-07-05 00:00:00+02"] },
        { "Clock", ["25:00:00", "24:00:00", "24:00", "08:31:00+02"] },
        { "Span", ["1 mon", "1 year 2 days", "45", "-7"] },
        { "Bytes", ["0xAB", "0x0102030405"] },
        { "State", ["Sold", "Active-", "-Active", "Retired", "Active,SoldOut"] },
        { "Numbers", ["1,2", "{{1},{2}}", """{"a":1}""", "[1],\"flag\":true"] },
    };

    [Theory]
    [MemberData(nameof(Readable))]
    public void A_cell_with_one_meaning_is_read(string name, string expected, string[] cells)
    {
        var options = new JsonSerializerOptions(JsonSerializerOptions.Default)
        {
            NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        };
        var contract = options.GetTypeInfo(typeof(Row).GetProperty(name)!.PropertyType);
        Assert.All(cells.SelectMany(cell => ReadInAllWays(name, cell)), read =>
            Assert.Equal((read.Cell, null, expected), (read.Cell, read.Error, JsonSerializer.Serialize(read.Value, contract))));
    }

    [Theory]
    [MemberData(nameof(Unreadable))]
    public void A_cell_that_needs_a_guess_is_rejected_without_its_text(string name, string[] cells) =>
        Assert.All(cells.SelectMany(cell => ReadInAllWays(name, cell)), read =>
        {
            Assert.NotNull(read.Error);
            Assert.DoesNotContain(read.Cell, read.Error, StringComparison.Ordinal);
        });

    [Theory]
    [InlineData("")]
    [InlineData("NULL")]
    [InlineData(@"\N")]
    public void Null_is_read_into_each_nullable_type_and_a_string_keeps_its_text(string cell)
    {
        var names = typeof(Row).GetProperties().Select(property => property.Name).Where(name => name != "Bytes" || cell != "");
        foreach (var (name, contract) in names.SelectMany(_ => s_contracts, (name, contract) => (name, contract)))
        {
            var (_, value, error) = ReadProperty(name, cell, contract);
            Assert.Equal((name, name == "Text" ? cell : null, null), (name, value, error));
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("NULL")]
    [InlineData("null")]
    [InlineData(@"\N")]
    public void Null_is_invalid_for_each_type_that_is_not_nullable(string cell)
    {
        var types = typeof(Row).GetProperties().Select(property => Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType)
            .Where(type => type != typeof(string) && (type != typeof(byte[]) || cell != ""));
        var read = typeof(CellTests).GetMethod(nameof(ReadWhole), BindingFlags.NonPublic | BindingFlags.Static)!;
        Assert.All(types, type => Assert.NotNull(((Reading)read.MakeGenericMethod(type).Invoke(null, [JsonSerializer.Serialize(cell)])!).Error));
    }

    [Fact]
    public void What_the_serializer_reads_without_a_guess_is_read_alike()
    {
        var cells = Readable.SelectMany(row => row.Data.Item3).Concat(Unreadable.SelectMany(row => row.Data.Item2))
            .Concat(["2026-07-04T08:30:00+02:00", "30", "1:2", "-0", "1e999", "0xAB", " a"]);
        foreach (var (cell, property) in cells.SelectMany(_ => typeof(Row).GetProperties(), (cell, property) => (cell, property)))
        {
            Row? plain = null;
            var isRead = Record.Exception(() => plain = JsonSerializer.Deserialize(RowOf(property.Name, cell), s_contracts[0])) is null;
            var isGuess = property.Name switch
            {
                "Time" => plain?.Time?.Kind == DateTimeKind.Local,
                "Instant" => !cell.Contains('+', StringComparison.Ordinal),
                "Span" or "Clock" => !cell.Contains(':', StringComparison.Ordinal),
                "Bytes" => cell.StartsWith("0x", StringComparison.Ordinal),
                _ => false,
            };
            if (isRead && !isGuess)
            {
                Assert.Equal(property.GetValue(plain), ReadProperty(property.Name, cell, s_contracts[0]).Value);
            }
        }
    }

    private static IEnumerable<Reading> ReadInAllWays(string name, string cell)
    {
        var whole = typeof(CellTests).GetMethod(nameof(ReadWhole), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(typeof(Row).GetProperty(name)!.PropertyType);
        return s_contracts.Select(contract => ReadProperty(name, cell, contract)).Append((Reading)whole.Invoke(null, [cell])!);
    }

    private static Reading ReadWhole<T>(string cell)
    {
        var error = TypedJson<T>.For(KeyspaceJsonExtensions.Web<T>()).TryRead(Encoding.UTF8.GetBytes(cell), out var value);
        return new(cell, value, error?.Message);
    }

    private static Reading ReadProperty(string name, string cell, JsonTypeInfo<Row> contract)
    {
        var error = TypedJson<Row>.For(contract).TryRead(RowOf(name, cell), out var row);
        Assert.True(error is null || error.Message.Contains($"property {name}", StringComparison.Ordinal), error?.Message);
        return new(cell, row is null ? null : typeof(Row).GetProperty(name)!.GetValue(row), error?.Message);
    }

    private static byte[] RowOf(string name, string cell) =>
        JsonSerializer.SerializeToUtf8Bytes(new Dictionary<string, string> { [name] = cell });

    private sealed record Reading(string Cell, object? Value, string? Error);

    private enum State
    {
        Active,
        SoldOut,
        [JsonStringEnumMemberName("eol")]
        Retired,
    }

    [Flags]
    private enum Rights
    {
        Read = 1,
        Write = 2,
    }

    private readonly record struct Size(int WidthMm);

    private sealed record Row(
        string? Text, bool? Flag, int? Count, long? Large, decimal? Price, double? Ratio, DateTime? Time, DateTimeOffset? Instant,
        DateOnly? Day, TimeOnly? Clock, TimeSpan? Span, Guid? Id, State? State, Rights? Rights, byte[]? Bytes, char? Letter,
        Uri? Link, Version? Release, int?[]? Numbers, List<string>? Tags, Dictionary<string, bool>? Limits, Size? Size,
        [property: JsonConverter(typeof(JsonStringEnumConverter<State>))] State? NamedState);

    [JsonSerializable(typeof(Row))]
    private sealed partial class RowJson : JsonSerializerContext;
}
