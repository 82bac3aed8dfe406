using System.Text.Json;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>The keys of a read in JSON.</summary>
internal static class JsonKeys
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 8 };

    /// <summary>Those that are text come first. Throws <see cref="BadRequestException"/>, and <see cref="ArgumentException"/> for a key that is none.</summary>
    public static List<Key> Read(ReadOnlyMemory<byte> body)
    {
        try
        {
            using var json = JsonDocument.Parse(body, Options);
            var fields = new JsonFields(json.RootElement, "the body");
            var (texts, others) = (fields.Texts("keys", Limits.MaxKeysPerRead), fields.Texts("keysBase64", Limits.MaxKeysPerRead));
            fields.ThrowIfUnknown();
            return [.. texts.Select(static text => Key.From(text)), .. others.Select(static text => Key.From(Convert.FromBase64String(text)))];
        }
        catch (JsonException e)
        {
            throw new BadRequestException($"The body is not valid JSON: {e.Message}");
        }
        catch (FormatException)
        {
            throw new BadRequestException("keysBase64 of the body has a key that is not base64.");
        }
    }
}
