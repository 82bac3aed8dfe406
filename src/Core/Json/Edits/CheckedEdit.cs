using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Client;

namespace Quicksilver.Core;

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
        var json = _reader.Write(value);
        return FindLost(json, before: null, Parse(json), value) is { } lost ? throw Refuse(lost) : json;
    }

    /// <summary>Returns the new stored JSON, or null if the edit has changed nothing.</summary>
    /// <param name="before">What the serializer wrote for the value before its edit.</param>
    public byte[]? Change(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> before, T edited)
    {
        var after = _reader.Write(edited);
        if (before.SequenceEqual(after))
        {
            return null;
        }

        // JSON that a person has written stays readable.
        var isIndented = stored.TrimEnd("\r\n"u8).Contains((byte)'\n');
        var (all, old, wanted) = (ParseStored(stored), Parse(before), Parse(after));
        var merged = JsonMerge.Merge(all, old, wanted, _reader.Shape);
        MovedObjects.ThrowIfAnyHasMore(all, merged, _reader.Shape);
        if (!stored.Contains((byte)'"') && JsonText.StringOf(all) is not null && AsBareCell(merged, wanted) is { } cell)
        {
            return cell;
        }

        var json = Write(merged, isIndented);
        if (FindLost(json, old, wanted, edited) is not { } lost)
        {
            return json;
        }

        // A property that is not stored can have another default at the next read, such as the time.
        JsonMerge.AddMissing(merged, wanted, _reader.Shape, lost);
        json = Write(merged, isIndented);
        return FindLost(json, old, wanted, edited) is { } still ? throw Refuse(still) : json;
    }

    /// <summary>A cell without quotes stays so if it can, because other programs read it as text.</summary>
    private byte[]? AsBareCell(JsonNode? merged, JsonNode? wanted)
    {
        var cell = JsonText.StringOf(merged) is { } text ? Encoding.UTF8.GetBytes(text) : null;
        return cell is not null && _reader.TryRead(cell, out var value) is null && JsonNode.DeepEquals(Serialize(value!), wanted) ? cell : null;
    }

    /// <summary>Returns null if the JSON reads back as the edited value, and else the properties that differ, if any.</summary>
    private List<PropertyShape>? FindLost(byte[] json, JsonNode? before, JsonNode? wanted, T edited)
    {
        var found = ReadBack(json);
        if (JsonNode.DeepEquals(found, wanted))
        {
            return null;
        }

        // What is written differently each time, such as an encrypted text, cannot be compared.
        var (difference, again) = (new JsonDifference(_reader.Shape), Serialize(edited));
        if (JsonDifference.IsLeaf(_reader.Shape) && !difference.AreEqual(wanted, again))
        {
            return null;
        }

        difference.Ignore(difference.FindNew(wanted, again).Where(property => JsonDifference.IsLeaf(property.Shape)));

        // The type derives a property that it does not read. Only a change that the function has made to it can be lost.
        var changed = difference.FindNew(wanted, before).Except(difference.FindNew(found, ReadBack(json)));
        difference.Ignore(difference.FindNew(found, null).Except(changed).Where(property => !property.IsRead));
        return difference.AreEqual(found, wanted) ? null : [.. difference.FindNew(wanted, found), .. difference.FindNew(found, wanted)];
    }

    private JsonNode? ReadBack(byte[] json) => _reader.TryRead(json, out var value) is { } error
        ? throw new InvalidOperationException($"Nothing was changed. The edited value {error.Message}")
        : Serialize(value!);

    private JsonNode? Serialize(T value) => Parse(_reader.Write(value));

    private InvalidOperationException Refuse(List<PropertyShape> lost)
    {
        var place = lost is [var first, ..] ? $"property {first.MemberName}" : $"the {_reader.Shape.TypeName}";
        return new(
            $"Nothing was changed, because {place} would not read back as the function has returned it. Give each changed "
            + "property a public setter, and check that no constructor, default value or collection changes what is read.");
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
