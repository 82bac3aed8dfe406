using System.Buffers;
using System.Buffers.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quicksilver.Model;

namespace Quicksilver.Cli.Ndjson;

/// <summary>What a record of an import file says of its key.</summary>
internal enum ImportEvent
{
    /// <summary>The key has this value. Also where the record does not say: rows of export and scan.</summary>
    Put,

    /// <summary>There is no such key.</summary>
    Deleted,

    /// <summary>There is no key with this prefix.</summary>
    PrefixDeleted,

    /// <summary>Nothing happened, as a watch says from time to time.</summary>
    Progress,
}

/// <summary>One record of an import file.</summary>
/// <param name="Key">The key, or the prefix where the event says so; none where it is progress.</param>
/// <param name="Expires">When the row is over; null where it stays.</param>
internal sealed record ImportRecord(Key Key, byte[] Value, byte[] Metadata, DateTimeOffset? Expires, ImportEvent Event = ImportEvent.Put)
{
    /// <summary>Longest line, bytes: the largest value in base64, beside a key and metadata with every byte written as a six-character escape.</summary>
    public const int MaxLineBytes = (4 * (Limits.MaxLargeValueBytes / 3)) + (6 * (Limits.MaxKeyBytes + Limits.MaxMetadataBytes)) + 1024;

    public const string RowsAdvice = "name the field of its key with qs import --key-column";

    /// <summary>Many sources write an earlier time for "never": the zero of their clock, in any time zone.</summary>
    public static readonly DateTimeOffset FirstExpiry = DateTimeOffset.UnixEpoch.AddDays(2);

    /// <inheritdoc cref="Core.ImportRow.LacksValue"/>
    public bool LacksValue { get; init; }

    /// <summary>Whether it is of get, scan or watch, which print a part of a keyspace. An export has neither revisions nor events.</summary>
    public bool IsExcerpt { get; init; }

    /// <summary>Whether it is of a watch.</summary>
    public bool IsChange { get; init; }

    /// <summary>
    /// Reads a line as export, scan and watch print it: <c>{"key"|"key_base64", "value"|"value_base64", "metadata"|"metadata_base64"?, "expires"?,
    /// "event"?}</c>. Its revision and cursor mean nothing here. Throws <see cref="FormatException"/> with the reason.
    /// </summary>
    public static ImportRecord Parse(ReadOnlySpan<byte> line)
    {
        ThrowIfNotText(line);
        try
        {
            return Read(line);
        }
        catch (JsonException e)
        {
            throw new FormatException($"it is not valid JSON ({FirstSentence(e.Message)})");
        }
        catch (InvalidOperationException e)
        {
            // An escaped half of a surrogate pair: valid JSON, but no text.
            throw new FormatException($"it is not valid text ({FirstSentence(e.Message)})");
        }
        catch (ArgumentException e)
        {
            throw new FormatException(e.Message.Split(" (Parameter '")[0]);
        }
    }

    /// <summary>As <see cref="Parse"/>, for the fields of another store. Throws <see cref="FormatException"/> where they are over a limit.</summary>
    public static ImportRecord Of(byte[] key, byte[] value, byte[]? metadata = null)
    {
        try
        {
            return new(Mutation.Put(Key.From(key), value, metadata).Key, value, metadata ?? [], null);
        }
        catch (ArgumentException e)
        {
            throw new FormatException(e.Message.Split(" (Parameter '")[0]);
        }
    }

    private static ImportRecord Read(ReadOnlySpan<byte> line)
    {
        var reader = new Utf8JsonReader(line);
        byte[]? key = null, prefix = null, value = null, metadata = null;
        DateTimeOffset? expires = null;
        ImportEvent? happened = null;
        var isExcerpt = false;
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
        {
            throw new FormatException("it is not a JSON object");
        }

        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueSpan.Length <= Limits.MaxKeyBytes
                ? reader.GetString()!
                : throw new FormatException($"a name of a field has more than {Limits.MaxKeyBytes} bytes");
            reader.Read();
            switch (name)
            {
                case "key" or "key_base64":
                    Set(ref key, ref reader, name, "key");
                    break;
                case "prefix" or "prefix_base64":
                    Set(ref prefix, ref reader, name, "prefix");
                    break;
                case "value" or "value_base64":
                    Set(ref value, ref reader, name, "value");
                    break;
                case "metadata" or "metadata_base64":
                    Set(ref metadata, ref reader, name, "metadata");
                    break;
                case "expires":
                    // Without a time zone it is UTC, and not what this machine is set to.
                    expires = expires is null && reader.TokenType == JsonTokenType.String && reader.TryGetDateTimeOffset(out var time) && reader.TryGetDateTime(out var written)
                        ? written.Kind == DateTimeKind.Unspecified ? new(written, TimeSpan.Zero) : time
                        : throw new FormatException("'expires' is not one time as 2026-01-31T12:00:00Z");
                    break;
                case "event":
                    happened = happened is null ? EventOf(ref reader) : throw new FormatException("it has two events");
                    isExcerpt = true;
                    break;
                case "revision" when reader.TokenType == JsonTokenType.Number:
                case "cursor" when reader.TokenType == JsonTokenType.String:
                    isExcerpt = true;
                    break;
                default:
                    throw new FormatException($"it has the unknown field '{name}'. If it is a row of a table, {RowsAdvice}");
            }
        }

        if (reader.Read())
        {
            throw new FormatException("there is something after the object");
        }

        ImportRecord record = happened switch
        {
            ImportEvent.Progress => new(default, [], [], null, ImportEvent.Progress),
            ImportEvent.PrefixDeleted => new(Key.From(prefix ?? throw new FormatException("it has no prefix")), [], [], null, ImportEvent.PrefixDeleted),
            _ when prefix is not null => throw new FormatException("it has the unknown field 'prefix'"),
            _ when key is null => throw new FormatException("it has no key"),
            ImportEvent.Deleted => new(Key.From(key), [], [], null, ImportEvent.Deleted),
            _ when value is null => throw new FormatException("it has no value"),
            _ when expires < FirstExpiry => throw new FormatException("its 'expires' is so early that it may mean never. If so, remove it"),
            _ => new(Mutation.Put(Key.From(key), value, metadata).Key, value, metadata ?? [], expires),
        };
        return isExcerpt ? record with { IsExcerpt = true, IsChange = happened is not null } : record;
    }

    private static ImportEvent EventOf(ref Utf8JsonReader reader) => (reader.TokenType == JsonTokenType.String ? reader.GetString() : null) switch
    {
        "put" => ImportEvent.Put,
        "deleted" => ImportEvent.Deleted,
        "prefixDeleted" => ImportEvent.PrefixDeleted,
        "progress" => ImportEvent.Progress,
        _ => throw new FormatException("'event' is not put, deleted, prefixDeleted or progress"),
    };

    private static void Set(ref byte[]? field, ref Utf8JsonReader reader, string name, string what)
    {
        if (field is not null)
        {
            throw new FormatException($"it has two {(what == "metadata" ? "metadata fields" : what + "s")}");
        }

        if (reader.TokenType != JsonTokenType.String)
        {
            throw new FormatException($"'{name}' is not a string");
        }

        if (!name.EndsWith("_base64", StringComparison.Ordinal))
        {
            // Escapes are longer than what they stand for.
            field = new byte[reader.ValueSpan.Length];
            Array.Resize(ref field, reader.CopyString(field));
        }
        else if (!TryDecode(ref reader, out field))
        {
            throw new FormatException($"'{name}' is not base64");
        }
    }

    private static bool TryDecode(ref Utf8JsonReader reader, out byte[]? bytes)
    {
        var text = reader.ValueSpan;
        if (text.Length <= Limits.MaxValueBytes || reader.ValueIsEscaped)
        {
            return reader.TryGetBytesFromBase64(out bytes);
        }

        // The reader would take twice the memory of a large value beside the result.
        var padding = text.EndsWith("=="u8) ? 2 : text[^1] == '=' ? 1 : 0;
        bytes = new byte[(text.Length / 4 * 3) - padding];
        return Base64.DecodeFromUtf8(text, bytes, out var read, out var written) == OperationStatus.Done && (read, written) == (text.Length, bytes.Length);
    }

    /// <summary>Throws <see cref="FormatException"/> for bytes that are not UTF-8, as of a file in a legacy code page.</summary>
    public static void ThrowIfNotText(ReadOnlySpan<byte> bytes)
    {
        if (!Utf8.IsValid(bytes))
        {
            throw new FormatException($"it is not valid UTF-8 text. Save the file as UTF-8, or {Import.TextInput.EncodingAdvice}");
        }
    }

    private static string FirstSentence(string text) => text.Split(". ")[0].TrimEnd('.');
}
