using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace Quicksilver.Client;

/// <summary>
/// Makes the JSON that an edit writes. Invariant: that JSON reads back as the edited value. Otherwise the methods throw
/// <see cref="InvalidOperationException"/>.
/// </summary>
internal sealed class CheckedEdit<T>(JsonTypeInfo<T> type)
{
    private readonly TypedJson<T> _reader = TypedJson<T>.For(type);

    /// <summary>Returns the JSON for a key that does not exist.</summary>
    public byte[] Create(T value)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(value, type);
        ThrowIfDifferent(ReadBack(json), Parse(json));
        return json;
    }

    /// <summary>Returns the new stored JSON, or null if the edit has changed nothing.</summary>
    /// <param name="before">What the serializer wrote for the value before its edit.</param>
    public byte[]? Change(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> before, T edited)
    {
        var after = JsonSerializer.SerializeToUtf8Bytes(edited, type);
        if (before.SequenceEqual(after))
        {
            return null;
        }

        // JSON that a person has written stays readable.
        var isIndented = stored.TrimEnd("\r\n"u8).Contains((byte)'\n');
        var wanted = Parse(after);
        var merged = new JsonMerge(trustsPositions: true).Merge(ParseStored(stored), Parse(before), wanted, _reader.Shape);
        var json = Write(merged, isIndented);
        var found = ReadBack(json);
        if (JsonDifference.Find(found, wanted, _reader.Shape) is null)
        {
            return json;
        }

        // A property that is not stored can have a new default at each read, such as the time. It must be written too.
        json = Write(new JsonMerge(trustsPositions: false).Merge(merged, found, wanted, _reader.Shape), isIndented);
        ThrowIfDifferent(ReadBack(json), wanted);
        return json;
    }

    private JsonNode? ReadBack(byte[] json) => _reader.TryRead(json, out var value) is { } error
        ? throw new InvalidOperationException($"Nothing was changed. The edited value {error.Message}")
        : Parse(JsonSerializer.SerializeToUtf8Bytes(value!, type));

    private void ThrowIfDifferent(JsonNode? found, JsonNode? wanted)
    {
        if (JsonDifference.Find(found, wanted, _reader.Shape) is { } place)
        {
            throw new InvalidOperationException(
                $"Nothing was changed, because {place} would not read back as the function has returned it. Check that "
                + "its properties have public setters, and that no constructor or collection changes what is read. "
                + "UpdateJsonAsync replaces a value without this check.");
        }
    }

    private JsonNode? ParseStored(ReadOnlySpan<byte> stored)
    {
        stored = JsonNormalizer.WithoutByteOrderMark(stored);
        try
        {
            return Parse(stored);
        }
        catch (JsonException)
        {
            // The value was read, so it is a cell that an import has stored without quotes.
            return JsonValue.Create(Encoding.UTF8.GetString(stored));
        }
    }

    private JsonNode? Parse(ReadOnlySpan<byte> json) => JsonNode.Parse(json, documentOptions: new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = type.Options.MaxDepth,
    });

    private byte[] Write(JsonNode? json, bool isIndented) => JsonText.Of(json, isIndented, type.Options.Encoder);
}
