using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Quicksilver.Core;

/// <summary>Reads and writes stored values as one type, for tables and all typed calls. Thread-safe.</summary>
internal sealed class TypedJson<T>
{
    private static readonly ConditionalWeakTable<JsonTypeInfo<T>, TypedJson<T>> s_readers = [];

    private readonly JsonTypeInfo<T> _own;
    private readonly JsonTypeInfo<T> _type;
    private readonly bool _mayRespell;

    private TypedJson(JsonTypeInfo<T> own, JsonTypeInfo<T> type, JsonShape shape, bool mayRespell) =>
        (_own, _type, Shape, _mayRespell) = (own, type, shape, mayRespell);

    public JsonShape Shape { get; }

    public static TypedJson<T> For(JsonTypeInfo<T> type) => s_readers.GetValue(type, static own =>
    {
        // The serializer does the same at its first use. Only then does each type have one contract.
        own.Options.MakeReadOnly();
        var reading = WithDefaultsOfReading(own);
        var shapes = new ShapeBuilder(reading.Options);
        var shape = shapes.Build(reading);
        return new(own, reading, shape, shapes.MayRespell);
    });

    /// <summary>The JSON of a value, with cells that <see cref="TryRead"/> reads back.</summary>
    public byte[] Write(T value)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(value, _own);
        return _mayRespell ? JsonRespeller.Run(json, Shape, _own.Options) : json;
    }

    /// <summary>
    /// Returns null, or an error whose message completes "The value" and quotes no value. Exceptions of the
    /// application's constructors and converters pass through.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public JsonException? TryRead(ReadOnlySpan<byte> stored, out T? value, PropertyCensus? census = null)
    {
        value = default;
        stored = JsonNormalizer.WithoutByteOrderMark(stored);
        var json = stored;
        using var normalizer = new JsonNormalizer(stored, _type.Options, census);
        try
        {
            json = Shape.Members is { } members && PlainRow.Is(stored, members, census) ? stored : normalizer.Run(Shape);
            value = JsonSerializer.Deserialize(json, _type);
            return null;
        }
        catch (JsonException e)
        {
            // Without the cause: its message quotes from the value, which may be a secret.
            var problem = JsonMismatch.Describe(e, json, Shape, _type.Options);
            var column = json == stored ? e.BytePositionInLine : null;
            return new($"is not JSON of type {Shape.TypeName}: {problem}.", e.Path ?? "$", e.LineNumber, column);
        }
        catch (NotSupportedException) when (_type.PolymorphismOptions is { } derived)
        {
            return new(
                $"does not say in '{derived.TypeDiscriminatorPropertyName}' which {Shape.TypeName} it is, or that type "
                + $"cannot be created. Write the value with PutJsonAsync<{Shape.TypeName}>.");
        }
    }

    /// <summary>
    /// A generated context starts with stricter settings than the calls that use reflection. The settings matter for
    /// what the normalizer cannot rewrite: NaN, the place of "$type", and the JSON inside the application's converters.
    /// </summary>
    private static JsonTypeInfo<T> WithDefaultsOfReading(JsonTypeInfo<T> type)
    {
        if (type.OriginatingResolver is not JsonSerializerContext)
        {
            return type;
        }

        var options = new JsonSerializerOptions(type.Options)
        {
            PropertyNameCaseInsensitive = true,
            AllowOutOfOrderMetadataProperties = true,
            NumberHandling = type.Options.NumberHandling | JsonNumberHandling.AllowReadingFromString,
        };
        options.MakeReadOnly();
        try
        {
            // A contract that the application has changed by hand cannot be made again with other options.
            var isOfOptions = type.Options.TryGetTypeInfo(typeof(T), out var resolved) && resolved == type;
            return isOfOptions ? options.GetTypeInfo<T>() : type;
        }
        catch (InvalidOperationException)
        {
            // Two properties differ only in their case.
            return type;
        }
    }
}
