using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;

namespace Quicksilver.Model;

/// <summary>One value in a <see cref="JsonTree"/>. The name of a property is a string, and its value follows it.</summary>
/// <param name="Start">Of a string or number: its offset in the text, without the quote.</param>
/// <param name="Length">Of a string or number its bytes, of an object its properties, of an array its items.</param>
/// <param name="Next">The token after this one and all that it contains.</param>
internal readonly record struct JsonToken(JsonTokenType Type, int Start, int Length, int Next);

/// <summary>The tokens of a JSON text, read once, however many schemas check them. The whole value is token 0. Owns a pooled array until it is disposed.</summary>
internal readonly ref struct JsonTree
{
    private readonly ReadOnlySpan<byte> _text;
    private readonly JsonToken[] _tokens;

    private JsonTree(ReadOnlySpan<byte> text, JsonToken[] tokens)
    {
        _text = text;
        _tokens = tokens;
    }

    public JsonToken this[int token] => _tokens[token];

    /// <param name="text">Valid JSON, see <see cref="JsonText"/>.</param>
    public static JsonTree Read(ReadOnlySpan<byte> text)
    {
        // A comma, colon or bracket follows each token but the last.
        var tokens = ArrayPool<JsonToken>.Shared.Rent((text.Length / 2) + 1);
        var reader = new Utf8JsonReader(text, JsonText.Options);
        reader.Read();
        Add(ref reader, tokens, 0);
        return new(text, tokens);
    }

    private static int Add(ref Utf8JsonReader reader, JsonToken[] tokens, int token)
    {
        var type = reader.TokenType == JsonTokenType.PropertyName ? JsonTokenType.String : reader.TokenType;
        var (start, length, next) = ((int)reader.TokenStartIndex + (type == JsonTokenType.String ? 1 : 0), reader.ValueSpan.Length, token + 1);
        if (type is JsonTokenType.StartObject or JsonTokenType.StartArray)
        {
            for (length = 0; reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray); next = Add(ref reader, tokens, next))
            {
                length += reader.TokenType == JsonTokenType.PropertyName ? 0 : 1;
            }
        }

        tokens[token] = new(type, start, length, next);
        return next;
    }

    /// <summary>A string or number as it is written.</summary>
    public ReadOnlySpan<byte> Bytes(int token) => _text.Slice(_tokens[token].Start, _tokens[token].Length);

    /// <summary>A string without its escapes.</summary>
    public string Text(int token)
    {
        var bytes = Bytes(token);
        if (!bytes.Contains((byte)'\\'))
        {
            return Encoding.UTF8.GetString(bytes);
        }

        var reader = new Utf8JsonReader(_text.Slice(_tokens[token].Start - 1, bytes.Length + 2));
        reader.Read();
        return reader.GetString()!;
    }

    /// <summary>A text that two values share exactly if JSON Schema calls them equal: escapes, the form of numbers and the order of properties do not count.</summary>
    /// <param name="work">Steps that may be taken. Below 0: they were not enough, and the answer means nothing.</param>
    public string Identity(int token, ref int work)
    {
        var (type, _, length, _) = _tokens[token];
        switch (type)
        {
            case JsonTokenType.String:
                work -= length / 16;
                return $"s{Text(token)}";
            case JsonTokenType.Number:
                work -= length / 16;
                var number = JsonNumber.Parse(Bytes(token));
                return string.Create(CultureInfo.InvariantCulture, $"{(number.Sign < 0 ? '-' : '+')}{number.Digits}e{number.Exponent}");
            case JsonTokenType.StartObject or JsonTokenType.StartArray:
                return IdentityOfParts(token, type == JsonTokenType.StartObject, ref work);
            default:
                return type == JsonTokenType.Null ? "n" : type == JsonTokenType.True ? "t" : "f";
        }
    }

    private string IdentityOfParts(int token, bool isObject, ref int work)
    {
        var parts = new List<string>();
        var comparisons = isObject ? 1 + BitOperations.Log2((uint)_tokens[token].Length) : 1;
        for (var next = token + 1; next < _tokens[token].Next && work >= 0; next = _tokens[next].Next)
        {
            var name = isObject ? Identity(next++, ref work) : "";
            var value = Identity(next, ref work);
            parts.Add(string.Create(CultureInfo.InvariantCulture, $"{name.Length}:{name}{value.Length}:{value}"));
            work -= 6 + (comparisons * (1 + (parts[^1].Length / 64)));
        }

        if (isObject)
        {
            parts.Sort(StringComparer.Ordinal);
        }

        return (isObject ? "o" : "a") + string.Concat(parts);
    }

    public void Dispose() => ArrayPool<JsonToken>.Shared.Return(_tokens);
}
