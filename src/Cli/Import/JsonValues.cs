using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>One value of a document, as its bytes.</summary>
/// <param name="Name">Its name where it is in an object; null in an array or outside of both.</param>
/// <param name="Line">Where it starts, from 1.</param>
internal readonly record struct JsonValue(string? Name, byte[] Bytes, long Line);

/// <summary>Goes through a JSON document of any length value by value, with no more in memory than the longest of them.</summary>
internal sealed class JsonValues(Stream text, int maxBytes)
{
    /// <summary>People write comments into such files, and a comma behind the last row.</summary>
    public static readonly JsonReaderOptions Lenient = new() { AllowMultipleValues = true, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    /// <summary>A name is a key or a field. Its text takes twice its bytes, and appears in messages.</summary>
    private const int MaxNameBytes = 64 * 1024;

    /// <summary>A parsed document takes 12 bytes for each token, even for one of a single byte.</summary>
    private const int MaxTokens = 8_000_000;

    /// <summary>A value is parsed from its start after each read, so a longer one must double before the next attempt.</summary>
    private const int EagerBytes = 1 << 20;

    private byte[] _buffer = new byte[64 * 1024];
    private int _start;
    private int _end;
    private bool _isOver;
    private JsonReaderState _state = new(Lenient);

    /// <summary>The line in which the last token ended, from 1.</summary>
    public long Line { get; private set; } = 1;

    private delegate bool Reading<T>(ref Utf8JsonReader reader, out T result);

    /// <summary>The next token that stands alone: a bracket, a brace or a name. <see cref="JsonTokenType.None"/> at the end. Throws <see cref="JsonException"/>.</summary>
    public ValueTask<(JsonTokenType Type, string? Name)> NextAsync(CancellationToken cancellation) =>
        ReadAsync((ref Utf8JsonReader reader, out (JsonTokenType, string?) token) =>
        {
            token = default;
            if (!reader.Read())
            {
                return false;
            }

            token = (reader.TokenType, reader.TokenType == JsonTokenType.PropertyName ? NameOf(ref reader) : null);
            return true;
        }, cancellation);

    /// <summary>The next value, whole; null where the array or object that it would be in is at its end, or the document.</summary>
    public ValueTask<JsonValue?> NextValueAsync(CancellationToken cancellation) =>
        ReadAsync((ref Utf8JsonReader reader, out JsonValue? value) =>
        {
            value = null;
            if (!reader.Read())
            {
                return false;
            }

            if (reader.TokenType is JsonTokenType.EndArray or JsonTokenType.EndObject)
            {
                return true;
            }

            string? name = null;
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                name = NameOf(ref reader);
                if (!reader.Read())
                {
                    return false;
                }
            }

            var start = (int)reader.TokenStartIndex;
            if (!reader.TrySkip())
            {
                return false;
            }

            value = new(name, _buffer[(_start + start)..(_start + (int)reader.BytesConsumed)],
                Line + _buffer.AsSpan(_start, start).Count((byte)'\n'));
            return true;
        }, cancellation);

    /// <summary>Parses a value. Throws <see cref="FormatException"/> if that would take many times its size.</summary>
    public static JsonDocument Parse(byte[] value)
    {
        var reader = new Utf8JsonReader(value, Lenient);
        for (var tokens = 0; value.Length > MaxTokens && reader.Read(); tokens++)
        {
            if (tokens == MaxTokens)
            {
                throw new FormatException($"it has more than {MaxTokens} names and values");
            }
        }

        return JsonDocument.Parse(value, TextFile.JsonOptions);
    }

    private static string? NameOf(ref Utf8JsonReader reader) => reader.ValueSpan.Length <= MaxNameBytes
        ? reader.GetString()
        : throw new InvalidDataException($"A name in it has more than {MaxNameBytes} bytes.");

    private async ValueTask<T> ReadAsync<T>(Reading<T> read, CancellationToken cancellation)
    {
        while (true)
        {
            if (TryRead(read, out var result))
            {
                return result;
            }

            if (_isOver)
            {
                return default!;
            }

            if (_end - _start > maxBytes)
            {
                throw new InvalidDataException($"A value of the file has more than {maxBytes} bytes: it is over the limit of a record, or the file is not what it seems");
            }

            await FillAsync(cancellation);
        }
    }

    private bool TryRead<T>(Reading<T> read, out T result)
    {
        var reader = new Utf8JsonReader(_buffer.AsSpan(_start, _end - _start), _isOver, _state);
        try
        {
            if (!read(ref reader, out result))
            {
                return false;
            }
        }
        catch (InvalidOperationException e)
        {
            throw new InvalidDataException($"A name in it is not valid UTF-8 text. Save the file as UTF-8, or {TextInput.EncodingAdvice}.", e);
        }

        Line += _buffer.AsSpan(_start, (int)reader.BytesConsumed).Count((byte)'\n');
        _start += (int)reader.BytesConsumed;
        _state = reader.CurrentState;
        return true;
    }

    private async ValueTask FillAsync(CancellationToken cancellation)
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            (_start, _end) = (0, _end - _start);
        }

        if (_end == _buffer.Length)
        {
            Array.Resize(ref _buffer, Math.Min(_buffer.Length * 2, maxBytes + 1));
        }

        var wanted = _end < EagerBytes ? 1 : Math.Min(_end, _buffer.Length - _end);
        var count = await text.ReadAtLeastAsync(_buffer.AsMemory(_end), wanted, throwOnEndOfStream: false, cancellation);
        _end += count;
        _isOver = count < wanted;
    }
}
