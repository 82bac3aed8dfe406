using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.FeatureManagement;
using Scalar = System.Text.Json.Nodes.JsonValue;

namespace Quicksilver.Cli.Import;

/// <summary>Turns the conditions of flagd, which are JsonLogic, into constraints. Throws <see cref="NotSupportedException"/>.</summary>
/// <param name="evaluators">The shared conditions that <c>$ref</c> names.</param>
internal sealed class FlagdLogic(JsonNode? evaluators)
{
    /// <summary>Also ends a <c>$ref</c> that names itself.</summary>
    private const int MaxDepth = 16;

    public (string? Operation, JsonNode?[] Arguments) Split(JsonNode? node, int depth) => node switch
    {
        _ when depth > MaxDepth => throw new NotSupportedException("its targeting is nested too deeply"),
        JsonObject { Count: 1 } when node.Text("$ref") is { } name => Split(
            evaluators.Field(name) ?? throw new NotSupportedException($"its $ref names '{name}', which is not in $evaluators"), depth + 1),
        JsonObject { Count: 1 } call => (call.First().Key, call.First().Value is JsonArray list ? [.. list] : [call.First().Value]),
        _ => throw new NotSupportedException("a condition of its targeting is not one operation"),
    };

    public Callers CallersOf(JsonNode? condition, int depth)
    {
        var (operation, arguments) = Split(condition, depth);
        return (operation, arguments) switch
        {
            ("and", [_, ..]) => arguments.Aggregate(Callers.All, (all, next) => all.And(CallersOf(next, depth + 1))),
            ("or", [_, ..]) => arguments.Aggregate(Callers.None, (any, next) => any.Or(CallersOf(next, depth + 1))),
            ("!", [var inner]) => CallersOf(inner, depth + 1).Not(),
            ("!=" or "!==", [var left, var right]) => Equal(left, right, isStrict: operation == "!==").Not(),
            ("==" or "===", [var left, var right]) => Equal(left, right, isStrict: operation == "==="),
            ("in", [JsonObject attribute, JsonArray values]) => Of(attribute, "IN", [.. values]),
            ("in", [Scalar part, var attribute]) => Of(attribute, "STR_CONTAINS", part),
            ("starts_with", [var attribute, var start]) => Of(attribute, "STR_STARTS_WITH", start),
            ("ends_with", [var attribute, var end]) => Of(attribute, "STR_ENDS_WITH", end),
            ("<" or "<=" or ">" or ">=", [JsonObject attribute, Scalar number]) => Compare(attribute, operation, number),
            ("sem_ver", [var attribute, Scalar how, var version]) when how.ToString() is "!=" =>
                Callers.Of(Of(attribute, "SEMVER_EQ", version).Alternatives[0][0] with { Inverted = true }),
            ("sem_ver", [var attribute, Scalar how, var version]) when Find($"version{how}") is { } found => Of(attribute, found, version),
            _ => throw new NotSupportedException($"its targeting uses '{operation}' in a way that segments lack"),
        };
    }

    private static string? Find(string word) => ConstraintOperator.All.FirstOrDefault(one => one.Word == word)?.Name;

    private static Callers Equal(JsonNode? left, JsonNode? right, bool isStrict)
    {
        var (attribute, value) = left is Scalar ? (right, left) : (left, right);
        if (isStrict || value is not Scalar scalar)
        {
            return Of(attribute, "IN", value);
        }

        // Values of different types are compared as numbers, and a missing one as 0.
        return scalar.GetValueKind() switch
        {
            JsonValueKind.Number => Compare(attribute, "=", scalar),
            JsonValueKind.True => Of(attribute, "IN", true, "true", 1, "1"),
            JsonValueKind.False => Callers.Of(Of(attribute, "IN", false, "false", 0, "0", "").Alternatives[0][0] with { OrMissing = true }),
            _ => CallerAttributes.Parse(scalar.ToString() is [_, ..] text ? text : "0", AttributeKind.Number) switch
            {
                decimal number and (0 or 1) => Of(attribute, "IN", value, number, number == 1),
                decimal number => Of(attribute, "IN", value, number),
                _ => Of(attribute, "IN", value),
            },
        };
    }

    private static Callers Compare(JsonNode? attribute, string word, Scalar number)
    {
        // JsonLogic compares a missing attribute as 0.
        var how = ConstraintOperator.All.First(one => one.Word == word);
        var bound = number.GetValueKind() == JsonValueKind.Number ? (double)number : throw new NotSupportedException($"it compares text with '{word}'");
        return Callers.Of(new(NameOf(attribute), how.Name, [number.ToString()]) { OrMissing = how.Accepts!(0.0.CompareTo(bound)) });
    }

    private static Callers Of(JsonNode? attribute, string how, params JsonNode?[] values)
    {
        var scalars = Array.ConvertAll(
            values, value => value as Scalar ?? throw new NotSupportedException("it compares with a value that is not fixed"));
        static bool IsLiteral(Scalar value) => value.GetValueKind() != JsonValueKind.String;
        static string TextOf(Scalar value) => IsLiteral(value) ? Dialect.Shortest(value.ToString()) : value.ToString();
        return how is "STR_STARTS_WITH" or "STR_ENDS_WITH" && scalars.Any(IsLiteral)
            ? Callers.None
            : Callers.Of(
                new(NameOf(attribute), how, [.. scalars.Select(TextOf)]) { Literals = [.. scalars.Where(IsLiteral).Select(TextOf)] });
    }

    public static string NameOf(JsonNode? attribute) =>
        (attribute.Field("var") is JsonArray and [var only] ? only : attribute.Field("var")) is Scalar name && name.ToString() is [not '$', ..] text && !text.Contains('.')
            ? text
            : throw new NotSupportedException("its targeting reads a nested or built-in attribute, or gives one a default");
}
