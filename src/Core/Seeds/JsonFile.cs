using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>A file that is one JSON object, with the line of each value.</summary>
internal sealed class JsonFile : IDisposable
{
    private readonly byte[] _bytes;
    private readonly JsonDocument _document;
    private readonly List<int> _lineEnds = [];

    private JsonFile(byte[] bytes, JsonDocument document) => (_bytes, _document) = (bytes, document);

    /// <summary>Throws <see cref="JsonException"/> or <see cref="FormatException"/>; no message has a value.</summary>
    public static T Read<T>(string text, Func<JsonFile, T> read)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        using var file = new JsonFile(bytes, JsonDocument.Parse(bytes, TextFile.JsonOptions));
        file._lineEnds.AddRange(Enumerable.Range(0, bytes.Length).Where(offset => bytes[offset] == '\n'));
        try
        {
            return file.Root.ValueKind == JsonValueKind.Object ? read(file) : throw new FormatException("it is not a JSON object.");
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException("it is not valid text (an escaped half of a character).", e);
        }
    }

    /// <summary>The members of an object, or the elements of an array with their offsets as names.</summary>
    public static IEnumerable<(string Name, JsonElement Value)> Children(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => value.EnumerateObject().Select(member => (member.Name, member.Value)),
        JsonValueKind.Array => value.EnumerateArray().Select((item, offset) => ($"{offset}", item)),
        _ => [],
    };

    public JsonElement Root => _document.RootElement;

    /// <summary>From 1.</summary>
    public int LineOf(JsonElement value)
    {
        // The document does not copy the bytes, and no value starts with a line end.
        _ = ((ReadOnlySpan<byte>)_bytes).Overlaps(JsonMarshal.GetRawUtf8Value(value), out var offset);
        return ~_lineEnds.BinarySearch(offset) + 1;
    }

    public void Dispose() => _document.Dispose();
}
