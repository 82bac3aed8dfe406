using System.Text;
using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>
/// Rewrites the names and cells of a stored value into those that the serializer expects for a type. What it does not
/// understand stays as it is, unless the serializer would guess. This runs for each value that is read, and it
/// allocates nothing for a value that needs no change.
/// </summary>
/// <param name="census">Learns which properties are filled. Null if the caller is not a table.</param>
internal ref struct JsonNormalizer(ReadOnlySpan<byte> stored, JsonSerializerOptions options, PropertyCensus? census)
{
    /// <summary>JSON in a cell can have an array in a cell of its own. Deeper cells are not unpacked.</summary>
    private const int MaxCellDepth = 2;

    /// <summary>Replaces a cell that the serializer would guess. It rejects this for each such type, and gives the position.</summary>
    private const string Rejected = "[]";

    private JsonSplicer _text = new(stored);
    private int _cellDepth;

    /// <summary>Editors on Windows start a file with a byte order mark.</summary>
    public static ReadOnlySpan<byte> WithoutByteOrderMark(ReadOnlySpan<byte> json) => json.StartsWith("\uFEFF"u8) ? json[3..] : json;

    public static Utf8JsonReader ReaderOf(ReadOnlySpan<byte> json, JsonSerializerOptions options) => new(json, new()
    {
        AllowTrailingCommas = options.AllowTrailingCommas,
        CommentHandling = options.ReadCommentHandling,
        MaxDepth = options.MaxDepth,
    });

    /// <summary>
    /// The result is valid until the disposal. Throws <see cref="JsonException"/> if the value is not JSON, or if its
    /// names do not fit the type.
    /// </summary>
    public ReadOnlySpan<byte> Run(JsonShape shape)
    {
        if (shape.Members is null && ReadBareCell(shape) is { } json)
        {
            _text.Replace(0, _text.Source.Length, json);
        }
        else if (shape.IsComposite || shape.Cell is not null)
        {
            var reader = ReaderOf(_text.Source, options);
            try
            {
                reader.Read();
                VisitValue(ref reader, shape);
            }
            catch (InvalidOperationException)
            {
                // A string has an invalid escape. The serializer reports that with its position.
                return _text.Source;
            }
        }

        return _text.Finish();
    }

    public void Dispose() => _text.Dispose();

    /// <summary>An import stores the cell of a single column without quotes.</summary>
    private readonly string? ReadBareCell(JsonShape shape)
    {
        var text = _text.Source[Ascii.Trim(_text.Source)];
        var isArray = shape.Items is not null && text.StartsWith("{"u8);
        var isJson = text.StartsWith("\""u8) || text.SequenceEqual("null"u8)
            || (shape.Cell is NumberCell or EnumCell && IsPlainNumber(text));
        return isArray || (shape.Cell is not null && !isJson) ? ReadCell(Encoding.UTF8.GetString(text), shape) : null;

        static bool IsPlainNumber(ReadOnlySpan<byte> text) =>
            text is not ([] or [(byte)'.', ..] or [.., (byte)'.'] or [(byte)'0', not (byte)'.', ..])
            && !text.ContainsAnyExceptInRange((byte)'.', (byte)'9');
    }

    private void VisitValue(scoped ref Utf8JsonReader reader, JsonShape shape)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject when shape.Members is { } members:
                var misspelledAt = -1L;
                var actual = members.Discriminator is null ? members : members.ActualAt(reader, out misspelledAt);
                VisitObject(ref reader, actual, misspelledAt);
                break;
            case JsonTokenType.StartObject when shape.Values is { } values:
                while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
                {
                    if (shape.Keys is { } keys)
                    {
                        // The serializer rejects the empty key.
                        _text.ReplaceString(ref reader, keys.ToJson(CellText.Of(ref reader)) ?? "\"\"");
                    }

                    reader.Read();
                    VisitValue(ref reader, values);
                }

                break;
            case JsonTokenType.StartArray when shape.Items is { } items:
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                {
                    VisitValue(ref reader, items);
                }

                break;
            case JsonTokenType.String or JsonTokenType.Number:
                var isKept = shape.Cell?.Keeps(ref reader) ?? !shape.IsComposite;
                if (!isKept && ReadCell(CellText.Of(ref reader), shape) is { } json)
                {
                    _text.Replace(reader.TokenStartIndex, reader.BytesConsumed, json);
                }

                break;
            default:
                reader.Skip();
                break;
        }
    }

    /// <summary>Assumes that each property has one name, and starts again if that turns out to be wrong.</summary>
    /// <param name="misspelledAt">As <see cref="ObjectShape.ActualAt"/> has found it.</param>
    private void VisitObject(scoped ref Utf8JsonReader reader, ObjectShape shape, long misspelledAt)
    {
        var start = reader;
        var (mark, tally, hint) = (_text.Mark, census?.Visit(shape), 0);

        // Beyond 64 properties, two can share a bit. That only costs the second pass.
        var (filled, needed, hasUnread) = (0UL, 0, false);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = shape.Match(ref reader, ref hint);
            if (reader.TokenStartIndex == misspelledAt)
            {
                name = RenameDiscriminator(ref reader, shape);
            }

            var bit = name.Property is { } property ? 1UL << property.Offset : 0;
            if ((filled & bit) != 0)
            {
                reader = start;
                _text.Mark = mark;
                VisitRivals(ref reader, shape, tally, misspelledAt);
                return;
            }

            filled |= bit;
            needed += name.Property is { IsNeeded: true } ? 1 : 0;
            hasUnread |= name.IsUnread;
            VisitProperty(ref reader, name, tally);
        }

        if (hasUnread && needed < shape.NeededCount)
        {
            shape.ThrowIfRenamed(NamesAt(start, shape));
        }
    }

    private static List<StoredName> NamesAt(Utf8JsonReader reader, ObjectShape shape)
    {
        List<StoredName> names = [];
        for (var hint = 0; reader.Read() && reader.TokenType == JsonTokenType.PropertyName; reader.Skip())
        {
            var name = shape.Match(ref reader, ref hint);
            reader.Read();
            names.Add(name.IsUnread && !MayBeBoolean(ref reader) ? name with { IsNoBoolean = true } : name);
        }

        return names;
    }

    private static bool MayBeBoolean(ref Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.True or JsonTokenType.False => true,
        JsonTokenType.String or JsonTokenType.Number => new BooleanCell().ToJson(CellText.Of(ref reader).Trim()) is not null,
        _ => false,
    };

    /// <summary>Visits an object in which several names fit one property.</summary>
    private void VisitRivals(scoped ref Utf8JsonReader reader, ObjectShape shape, PropertyTally? tally, long misspelledAt)
    {
        var names = NamesAt(reader, shape);
        var chosen = shape.Choose(names);
        shape.ThrowIfRenamed(names);
        long? lastEnd = null;
        reader.Read();
        foreach (var found in names)
        {
            var name = reader.TokenStartIndex == misspelledAt ? RenameDiscriminator(ref reader, shape) : found;
            var isBeaten = name.Property is { } property && chosen[property.Offset] != name;
            if (!isBeaten || !IsKnownToSerializer(name))
            {
                VisitProperty(ref reader, isBeaten ? new(name.Text) : name, tally);
                lastEnd = reader.BytesConsumed;
                reader.Read();
                continue;
            }

            // The serializer would read this name too, so it is removed with one of its commas.
            var start = reader.TokenStartIndex;
            reader.Skip();
            var end = reader.BytesConsumed;
            reader.Read();
            _text.Replace(lastEnd ?? start, lastEnd is null ? reader.TokenStartIndex : end, "");
            lastEnd = lastEnd is null ? null : end;
        }
    }

    private void VisitProperty(scoped ref Utf8JsonReader reader, StoredName name, PropertyTally? tally)
    {
        tally?.Add(name);
        if (name.Property is not { } property)
        {
            reader.Skip();
            return;
        }

        if (!IsKnownToSerializer(name))
        {
            _text.ReplaceString(ref reader, property.QuotedName);
        }

        reader.Read();
        VisitValue(ref reader, property.Shape);
    }

    private StoredName RenameDiscriminator(scoped ref Utf8JsonReader reader, ObjectShape shape)
    {
        _text.ReplaceString(ref reader, CellText.Quote(shape.Discriminator!));
        return new(shape.Discriminator!) { IsDiscriminator = true };
    }

    private readonly bool IsKnownToSerializer(StoredName name) =>
        name.Fit == NameFit.Exact || (name.Fit == NameFit.OtherCase && options.PropertyNameCaseInsensitive);

    /// <summary>Returns the JSON for the text of a cell, or null to leave the cell as it is.</summary>
    private readonly string? ReadCell(string text, JsonShape shape)
    {
        var json = shape.Cell is { } cell ? cell.ToJson(text.Trim()) : Unpack(text, shape);
        return json ?? (shape.IsNullable && CellText.IsNull(text) ? "null" : shape.Cell?.Rejects(text.Trim()) == true ? Rejected : null);
    }

    private readonly string? Unpack(string text, JsonShape shape)
    {
        if (_cellDepth == MaxCellDepth || CellText.Unpack(text, shape) is not { } json)
        {
            return null;
        }

        using var inner = new JsonNormalizer(Encoding.UTF8.GetBytes(json), options, census) { _cellDepth = _cellDepth + 1 };
        return Encoding.UTF8.GetString(inner.Run(shape));
    }
}
