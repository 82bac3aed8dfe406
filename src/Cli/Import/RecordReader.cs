using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>One record of a file, or why it is none.</summary>
/// <param name="Number">Of the line or of the record in a document, from 1.</param>
/// <param name="Problem">Null if there is a record, for a line that has only warnings, and for an item of a KVSet that is not of the kind that is imported.</param>
internal readonly record struct ReadRecord(long Number, ImportRecord? Record, string? Problem)
{
    public IReadOnlyList<ImportWarning> Warnings { get; init; } = [];

    /// <summary>True if the record is well-formed, and <see cref="Problem"/> says why its format leaves it out. It is not bad.</summary>
    public bool IsByDesign { get; init; }

    /// <summary>True if the import would have a wrong result without this bad record.</summary>
    public bool IsUnskippable { get; init; }

    /// <summary>The key of a record that has a <see cref="Problem"/>; null if that cannot be known.</summary>
    public byte[]? Key { get; init; }
}

/// <summary>Says why a format leaves out a well-formed record.</summary>
internal sealed class LeftOutException(string message) : FormatException(message);

/// <summary>Reads the records of a file in one of the formats there are.</summary>
internal static class RecordReader
{
    public const string HalfCharacter = "it is not valid text (an escaped half of a character)";

    /// <summary>More than a record has, even if it repeats each of its fields.</summary>
    private const int MaxFields = 32;

    public static IAsyncEnumerable<ReadRecord> ReadAsync(Stream text, ImportFormat format, CancellationToken cancellation) =>
        ReadAsync(text, format, new(), cancellation);

    public static IAsyncEnumerable<ReadRecord> ReadAsync(
        Stream text, ImportFormat format, ImportContext context, CancellationToken cancellation) => format switch
    {
        ImportFormat.Ndjson when context.Columns.IsGiven => JsonRows.ReadLinesAsync(text, context, cancellation),
        ImportFormat.Json when context.Columns.IsGiven => JsonRows.ReadAsync(text, context, cancellation),
        ImportFormat.Ndjson => LinesAsync(text, context.FirstLine, cancellation),
        ImportFormat.Json => ValuesAsync(text, cancellation),
        ImportFormat.Consul => OfArraysAsync(text, "key", ConsulRow, cancellation, warn: ConsulWarning),
        ImportFormat.Etcd => OfArraysAsync(text, "kvs", EtcdRow, cancellation, isKeyBase64: true),
        ImportFormat.Workers => OfArraysAsync(
            text, "", row => ForeignRows.Workers(row, TimeProvider.System.GetUtcNow()), cancellation, needsArray: true,
            warn: ForeignRows.WorkersWarning),
        ImportFormat.Csv => CsvFile.ReadAsync(text, context, cancellation),
        ImportFormat.List => ListFile.ReadAsync(text, context, cancellation),
        _ => SettingsFiles.ReadAsync(text, format, context, cancellation),
    };

    /// <summary>What <see cref="ReadRecord.Number"/> counts.</summary>
    public static string UnitOf(ImportFormat? format) =>
        format is null or ImportFormat.Ndjson or ImportFormat.Csv or ImportFormat.List || SettingsFiles.Reads(format) ? "line" : "record";

    /// <summary>The record with a prefix before its key.</summary>
    public static ReadRecord Below(byte[] prefix, ReadRecord read) => prefix.Length > 0 && read.Record is { Event: not ImportEvent.Progress } record
        ? Try(read.Number, () => record with { Key = ImportRecord.Of([.. prefix, .. record.Key.Span], []).Key })
            with { Warnings = read.Warnings }
        : prefix.Length > 0 && read.Key is { } key ? read with { Key = [.. prefix, .. key] }
        : read;

    public static ReadRecord Of(long line, string key, string value, IEnumerable<string> warnings) =>
        Try(line, () => ImportRecord.Of(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value))) with
        {
            Warnings = [.. warnings.Select(text => new ImportWarning(line, text))],
        };

    private static async IAsyncEnumerable<ReadRecord> LinesAsync(Stream text, long first, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var line in LineReader.ReadAsync(text, ImportRecord.MaxLineBytes, cancellation))
        {
            if (line.Number < first)
            {
                continue;
            }

            if (line.IsTooLong)
            {
                yield return new(line.Number, null, $"it has more than {ImportRecord.MaxLineBytes} bytes");
            }
            else if (!line.Bytes.Span.Trim(" \t"u8).IsEmpty)
            {
                yield return WithKey(Try(line.Number, () => ImportRecord.Parse(line.Bytes.Span)), line.Bytes.Span);
            }
        }
    }

    /// <summary>Records in arrays or one after the other, and objects whose names are keys.</summary>
    private static async IAsyncEnumerable<ReadRecord> ValuesAsync(Stream text, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var values = new JsonValues(text, ImportRecord.MaxLineBytes);
        long number = 0;
        while (await values.NextAsync(cancellation) is var (token, _) && token != JsonTokenType.None)
        {
            if (token == JsonTokenType.StartArray)
            {
                while (await values.NextValueAsync(cancellation) is { } row)
                {
                    yield return WithKey(Try(++number, () => ImportRecord.Parse(row.Bytes)), row.Bytes);
                }

                continue;
            }

            if (token != JsonTokenType.StartObject)
            {
                yield return new(++number, null, "it is not a JSON object");
                continue;
            }

            // Whether it is one record or many keys its names say; a record has few.
            var fields = new List<JsonValue>();
            while (fields.TrueForAll(IsField) && await values.NextValueAsync(cancellation) is { } field)
            {
                fields.Add(field);
                if (fields.Count > MaxFields || fields.Sum(one => (long)one.Bytes.Length) > ImportRecord.MaxLineBytes)
                {
                    throw new InvalidDataException($"record {number + 1} repeats its fields, or is over the limit of a record.");
                }
            }

            if (fields.TrueForAll(IsField) && fields.Exists(field => field.Name is "key" or "key_base64" or "event"))
            {
                yield return Try(++number, () => ImportRecord.Parse(Join(fields)));
                continue;
            }

            foreach (var pair in fields)
            {
                yield return OfPair(++number, pair);
            }

            while (!fields.TrueForAll(IsField) && await values.NextValueAsync(cancellation) is { } pair)
            {
                yield return OfPair(++number, pair);
            }
        }
    }

    private static async IAsyncEnumerable<ReadRecord> OfArraysAsync(
        Stream text, string name, Func<JsonElement, ImportRecord> read, [EnumeratorCancellation] CancellationToken cancellation,
        bool needsArray = false, Func<JsonElement, string?>? warn = null, bool isKeyBase64 = false)
    {
        long number = 0;
        await foreach (var (row, problem) in RowsAsync(text, name, needsArray, cancellation))
        {
            string? warning = null;
            var record = problem is not null ? new(++number, null, problem) : Try(++number, row, json =>
            {
                warning = warn?.Invoke(json);
                return read(json);
            });
            record = WithKey(record, row.Bytes, isKeyBase64);
            yield return warning is null ? record : record with { Warnings = [new(number, warning)] };
        }
    }

    /// <summary>
    /// The values of all arrays of a document, at its top or in its top-level object below a name; or what is wrong in
    /// place of one.
    /// </summary>
    public static async IAsyncEnumerable<(JsonValue Row, string? Problem)> RowsAsync(
        Stream text, string name, bool needsArray, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var values = new JsonValues(text, ImportRecord.MaxLineBytes);
        while (await values.NextAsync(cancellation) is var (token, found) && token != JsonTokenType.None)
        {
            if (token == JsonTokenType.PropertyName && found != name)
            {
                if (await values.NextValueAsync(cancellation) is { } other && found == "more" && other.Bytes.AsSpan().SequenceEqual("true"u8))
                {
                    yield return (other, "the export was limited, and the source has more rows");
                }
            }
            else if (token == JsonTokenType.StartArray)
            {
                needsArray = false;
                while (await values.NextValueAsync(cancellation) is { } row)
                {
                    yield return (row, null);
                }
            }
            else if (token is not (JsonTokenType.StartObject or JsonTokenType.EndObject or JsonTokenType.PropertyName))
            {
                yield return (new(null, [], values.Line), "it is not a JSON object");
            }
        }

        if (needsArray)
        {
            throw new FormatException(name.Length == 0 ? "it is not a JSON array." : $"it has no array '{name}'.");
        }
    }

    public static ReadRecord Try(long number, JsonValue row, Func<JsonElement, ImportRecord?> read) => Try(number, () =>
    {
        ImportRecord.ThrowIfNotText(row.Bytes);
        using var document = JsonValues.Parse(row.Bytes);
        return read(document.RootElement);
    });

    public static ReadRecord Try(long number, Func<ImportRecord?> read)
    {
        try
        {
            return new(number, read(), null);
        }
        catch (FormatException e)
        {
            return new(number, null, e.Message) { IsByDesign = e is LeftOutException };
        }
        catch (InvalidOperationException)
        {
            return new(number, null, HalfCharacter);
        }
    }

    /// <summary>Gives a record that has a problem its key, if it is a whole JSON object with exactly one.</summary>
    private static ReadRecord WithKey(ReadRecord read, ReadOnlySpan<byte> row, bool isBase64 = false)
    {
        if (read.Problem is null)
        {
            return read;
        }

        var reader = new Utf8JsonReader(row, JsonValues.Lenient with { AllowMultipleValues = false });
        var (keys, key) = (0, (byte[]?)null);
        try
        {
            while (reader.Read())
            {
                if (reader is not { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 })
                {
                    continue;
                }

                var isEncoded = reader.ValueTextEquals("key_base64"u8);
                if ((isEncoded || reader.ValueTextEquals("key"u8) || reader.ValueTextEquals("Key"u8)) && reader.Read())
                {
                    keys++;
                    key = reader.TokenType != JsonTokenType.String || reader.ValueSpan.Length > 6 * Limits.MaxKeyBytes ? null
                        : isEncoded || isBase64 ? reader.GetBytesFromBase64()
                        : Encoding.UTF8.GetBytes(reader.GetString()!);
                }
            }

            return keys == 1 ? read with { Key = key } : read;
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException)
        {
            return read;
        }
    }

    private static bool IsField(JsonValue value) => IsField(value.Name);

    /// <summary>Whether a record can have a field of this name.</summary>
    public static bool IsField(string? name) => name is
        "key" or "key_base64" or "value" or "value_base64" or "metadata" or "metadata_base64" or "expires" or "event" or "prefix" or "prefix_base64" or "revision" or "cursor";

    private static byte[] Join(List<JsonValue> fields) =>
        [.. "{"u8, .. fields.SelectMany((field, i) => (byte[])[.. Encoding.UTF8.GetBytes($"{(i == 0 ? "" : ",")}\"{field.Name}\":"), .. field.Bytes]), .. "}"u8];

    private static ReadRecord OfPair(long number, JsonValue pair)
    {
        var read = Try(number, () => Pair(pair));
        return read.Problem is null ? read : read with { Key = Encoding.UTF8.GetBytes(pair.Name!) };
    }

    private static ImportRecord Pair(JsonValue pair)
    {
        ImportRecord.ThrowIfNotText(pair.Bytes);
        using var document = JsonValues.Parse(pair.Bytes);
        var value = document.RootElement;
        return ImportRecord.Of(Encoding.UTF8.GetBytes(pair.Name!), value.ValueKind switch
        {
            JsonValueKind.String => Encoding.UTF8.GetBytes(value.GetString()!),
            JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => pair.Bytes,
            JsonValueKind.Array => throw new FormatException(
                $"the value of '{pair.Name}' is an array. If each element is a row of a table, {ImportRecord.RowsAdvice}"),
            _ => throw new FormatException($"the value of '{pair.Name}' is neither text nor a number nor true or false"),
        });
    }

    /// <summary>As <c>consul kv export</c> writes it, or the HTTP interface, whose names have capitals.</summary>
    private static ImportRecord ConsulRow(JsonElement row) =>
        Field(row, "key", "Key") is { ValueKind: JsonValueKind.String } key
            ? ImportRecord.Of(Encoding.UTF8.GetBytes(key.GetString()!), Base64(Field(row, "value", "Value"), "value"))
            : throw new FormatException("it has no key");

    private static string? ConsulWarning(JsonElement row) =>
        Field(row, "flags", "Flags") is { ValueKind: JsonValueKind.Number } flags && flags.GetRawText() != "0"
            ? "the number in 'flags' is not kept: clients of Consul read 0"
            : null;

    private static ImportRecord EtcdRow(JsonElement row)
    {
        if (Field(row, "lease") is not null)
        {
            throw new LeftOutException("it has a lease, and the file does not say when that ends; to keep the key, use 'qs put --ttl'");
        }

        // Absent where it is empty.
        return ImportRecord.Of(Base64(Field(row, "key") ?? throw new FormatException("it has no key"), "key"), Base64(Field(row, "value"), "value"));
    }

    private static JsonElement? Field(JsonElement row, params string[] names)
    {
        if (row.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException("it is not a JSON object");
        }

        foreach (var name in names)
        {
            if (row.TryGetProperty(name, out var found))
            {
                return found;
            }
        }

        return null;
    }

    private static byte[] Base64(JsonElement? field, string name) => field switch
    {
        null or { ValueKind: JsonValueKind.Null } => [],
        { ValueKind: JsonValueKind.String } text when text.TryGetBytesFromBase64(out var bytes) => bytes,
        _ => throw new FormatException($"'{name}' is not base64"),
    };
}
