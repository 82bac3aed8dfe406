using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A row with each usual type of property. Its columns are derived from these properties.</summary>
internal sealed record ExportedRow(
    string PlainText, bool IsSold, short SmallCount, int UnitCount, long LargeCount, decimal UnitPrice, float ShortRatio,
    double LongRatio, char SizeCode, Guid RowId, DateTime LocalTime, DateTimeOffset SoldAt, DateOnly SoldOn, TimeOnly OpensAt,
    TimeSpan ShelfLife, StockState StockState, Uri HomePage, byte[] ImageBytes, string[] TagNames, List<int> ShopNumbers,
    Dictionary<string, int> StockByShop, BoxSize BoxSize,
    bool? MaybeSold, int? MaybeCount, decimal? MaybePrice, double? MaybeRatio, Guid? MaybeId, DateTime? MaybeTime,
    DateTimeOffset? MaybeAt, DateOnly? MaybeOn, TimeOnly? MaybeOpens, TimeSpan? MaybeLife, StockState? MaybeState,
    Uri? MaybePage, string[]? MaybeTags, BoxSize? MaybeBox);

internal enum StockState
{
    InStock,
    SoldOut,
    BackOrdered,
}

internal sealed record BoxSize(int WidthMm, bool IsFragile);

[JsonSerializable(typeof(ExportedRow))]
internal sealed partial class ExportedJson : JsonSerializerContext;

/// <summary>The SQL types of a property's type, and its random values.</summary>
internal sealed record ColumnType(string Postgres, string Sqlite, Func<Random, object> Next)
{
    private static readonly string[] s_words = ["NULL", "007", "t", "4,50", "\"", "'", "\n", " ", "Zoë", "日本", "\\N", "{", "}", "#", "=A1", ";"];
    private static readonly JsonSerializerOptions s_snakeCase = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private static readonly Dictionary<Type, ColumnType> s_all = new()
    {
        [typeof(string)] = new("text", "text", TextOf),
        [typeof(bool)] = new("boolean", "boolean", random => random.Next(2) == 0),
        [typeof(short)] = new("smallint", "integer", random => (short)random.Next()),
        [typeof(int)] = new("integer", "real", random => random.Next(int.MinValue, int.MaxValue) >> random.Next(32)),
        [typeof(long)] = new("bigint", "integer", random => random.NextInt64(long.MinValue, long.MaxValue)),
        [typeof(decimal)] = new("numeric(14,4)", "numeric", random => (random.Next(-9_999_999, 9_999_999) >> random.Next(20)) / 100m),
        [typeof(float)] = new("real", "real", random => random.NextSingle()),

        // SQLite exports 15 digits.
        [typeof(double)] = new("double precision", "real", random =>
            double.Parse($"{random.Next(-999_999, 999_999)}e{random.Next(-30, 30)}", CultureInfo.InvariantCulture)),
        [typeof(char)] = new("char(1)", "text", random => "aZ7 ,ß"[random.Next(6)]),
        [typeof(Guid)] = new("uuid", "text", random => new Guid(BytesOf(random, 16))),
        [typeof(DateTime)] = new("timestamp", "text", random => TimeOf(random)),
        [typeof(DateTimeOffset)] = new("timestamptz", "text", random => new DateTimeOffset(TimeOf(random), TimeSpan.Zero)),
        [typeof(DateOnly)] = new("date", "text", random => DateOnly.FromDateTime(TimeOf(random))),
        [typeof(TimeOnly)] = new("time", "text", random => TimeOnly.FromDateTime(TimeOf(random))),
        [typeof(TimeSpan)] = new("interval", "text", random => TimeSpan.FromMilliseconds(random.Next(int.MinValue, int.MaxValue) >> random.Next(9))),
        [typeof(StockState)] = new("stock_state", "text", random => (StockState)random.Next(3)),
        [typeof(Uri)] = new("text", "text", random => new Uri($"https://shop.example/{random.Next()}?a=1,2")),
        [typeof(byte[])] = new("bytea", "text", random => BytesOf(random, random.Next(9))),
        [typeof(string[])] = new("text[]", "text", random => Enumerable.Range(0, random.Next(4)).Select(_ => TextOf(random)).ToArray()),
        [typeof(List<int>)] = new("integer[]", "text", random => BytesOf(random, random.Next(4)).Select(one => one - 99).ToList()),
        [typeof(Dictionary<string, int>)] = new("jsonb", "text", random => new Dictionary<string, int> { ["a_b"] = random.Next(), ["AB"] = 1 }),
        [typeof(BoxSize)] = new("jsonb", "text", random => new BoxSize(random.Next(), random.Next(2) == 0)),
    };

    public static ColumnType Of(Type type) => s_all[Nullable.GetUnderlyingType(type) ?? type];

    public static string SnakeCase(string name) => JsonNamingPolicy.SnakeCaseLower.ConvertName(name);

    /// <summary>A value as SQL. SQLite lacks most types, and gets what its functions or its provider for .NET store.</summary>
    public static string SqlOf(object? value, bool isPostgres) => value switch
    {
        null => "NULL",
        bool flag => $"{flag}",
        StockState state => Quote(SnakeCase($"{state}")),
        DateTime time => isPostgres ? $"'{time:O}'" : $"strftime('%Y-%m-%d %H:%M:%f', '{time:O}')",
        DateTimeOffset time => $"'{time:yyyy-MM-dd HH:mm:ss.FFFFFFFzzz}'",
        DateOnly or TimeOnly => $"'{value:O}'",
        TimeSpan span when isPostgres => $"{(span.Seconds % 2 == 0 ? "justify_hours" : "")}(interval '{span.TotalMilliseconds} ms')",
        byte[] bytes => isPostgres ? $"'\\x{Convert.ToHexString(bytes)}'" : Quote(Convert.ToBase64String(bytes)),
        string[] texts when isPostgres => $"ARRAY[{string.Join(',', texts.Select(Quote))}]::text[]",
        List<int> numbers when isPostgres => $"ARRAY[{string.Join(',', numbers)}]::integer[]",
        string or IFormattable => Quote($"{value}"),
        _ => Quote(JsonSerializer.Serialize(value, s_snakeCase)),
    };

    private static string Quote(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    private static string TextOf(Random random) => string.Concat(random.GetItems(s_words, random.Next(4)));

    private static DateTime TimeOf(Random random) =>
        new DateTime(1980, 1, 1).AddSeconds(random.Next()).AddMilliseconds(random.Next(2) * random.Next(1_000));

    private static byte[] BytesOf(Random random, int count) => [.. Enumerable.Range(0, count).Select(_ => (byte)random.Next())];
}
