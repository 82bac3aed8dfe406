using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// A JSON schema as feature level 3 understands it: a part of draft 2020-12. <see cref="SchemaReader"/> refuses other keywords. Never change what it
/// accepts, permits or counts as work: stored guards and old entries rely on it. Later levels have <see cref="FullSchema"/>.
/// </summary>
internal sealed class JsonSchema : IValueSchema
{
    /// <summary>
    /// Levels of schemas within each other that a value may lead to: several for each of its own, because "anyOf" and "$ref" are some too. More is a schema that
    /// leads to itself. Each takes about half a kilobyte of the stack.
    /// </summary>
    private const int MaxDepth = 8 * JsonText.MaxDepth;

    /// <summary>Of the name of a property, in what is said of it.</summary>
    private const int MaxShownBytes = 200;

    private readonly SchemaNode _root;

    /// <summary>Steps that are left. Below 0 everything ends, and the answer is none.</summary>
    private struct Work(int left)
    {
        public int Left = left;

        /// <summary>What was left where there were too many schemas within each other; null where there were not.</summary>
        public int? TooDeep { get; private set; }

        public void EndTooDeep() => (TooDeep, Left) = (Left, -1);
    }

    private JsonSchema(string text, SchemaNode root) => (Text, _root) = (text, root);

    /// <summary>As it was read.</summary>
    public string Text { get; }

    public static bool TryParse(string text, [NotNullWhen(true)] out JsonSchema? schema, [NotNullWhen(false)] out string? problem)
    {
        (schema, problem) = (null, null);
        try
        {
            schema = new(text, SchemaReader.Read(text));
            return true;
        }
        catch (FormatException e)
        {
            problem = e.Message;
            return false;
        }
    }

    /// <summary>What is wrong, to be read behind the name of the value; null where nothing is.</summary>
    /// <param name="json">Valid JSON, see <see cref="JsonText"/>.</param>
    /// <param name="work">Steps that may be taken. Below 0: they were not enough, and the answer is none.</param>
    public string? ProblemOf(ReadOnlySpan<byte> json, ref int work)
    {
        var reader = new Utf8JsonReader(json, JsonText.Options);
        reader.Read();
        var steps = new Work(work);
        var found = Check(_root, ref reader, ref steps, 0);
        work = steps.TooDeep ?? steps.Left;
        return steps.TooDeep is not null ? $"leads through more than {MaxDepth} schemas within each other: it is too deep, or its schema leads to itself"
            : found is not { } problem ? null
            : problem.StartsWith('/') ? $"breaks the schema at {problem}"
            : $"breaks the schema{problem}";
    }

    /// <summary>Moves from the first token of a value to its last, where that is as the schema wants it; else says what is wrong: a path, a colon, and what must be.</summary>
    private static string? Check(SchemaNode node, ref Utf8JsonReader reader, ref Work work, int depth)
    {
        work.Left--;
        if (depth > MaxDepth && work.Left >= 0)
        {
            work.EndTooDeep();
        }

        if (work.Left < 0)
        {
            return ": too much work";
        }

        if (CheckParts(node, in reader, ref work, depth) is { } problem)
        {
            return problem;
        }

        work.Left -= reader.TokenType == JsonTokenType.Number ? reader.ValueSpan.Length / 16 : 0;
        var type = TypeOf(reader, out var number);
        if ((node.Types & type) == 0)
        {
            return $": must be {node.TypeNames}";
        }

        if (node.Values is { } values && !IsOneOf(values, reader, type, number, ref work))
        {
            return ": must be one of the permitted values";
        }

        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject:
                return CheckObject(node, ref reader, ref work, depth);
            case JsonTokenType.StartArray:
                return CheckArray(node, ref reader, ref work, depth);
            case JsonTokenType.Number:
                return node.Numbers.Includes(number) ? null : $": must be {node.Numbers}";
            case JsonTokenType.String when node.Lengths.IsSet || node.Pattern is not null:
                work.Left -= reader.ValueSpan.Length / 16;
                return node.Lengths.IsSet && !node.Lengths.Includes(JsonText.CountLetters(reader.ValueSpan)) ? $": must have {node.Lengths} characters"
                    : node.Pattern?.IsFoundIn(reader.ValueSpan, ref work.Left) == false ? ": must match its pattern"
                    : null;
            default:
                return null;
        }
    }

    /// <summary>The schemas that are put together in this one, each with the value from its beginning.</summary>
    private static string? CheckParts(SchemaNode node, in Utf8JsonReader start, ref Work work, int depth)
    {
        // One copy for all: this is done for schemas in schemas, and each frame counts.
        Utf8JsonReader reader;
        foreach (var part in node.AllOf)
        {
            reader = start;
            if (Check(part, ref reader, ref work, depth + 1) is { } problem)
            {
                return problem;
            }
        }

        if (node.Not is { } not)
        {
            reader = start;
            if (Check(not, ref reader, ref work, depth + 1) is null)
            {
                return ": must not be as 'not' says";
            }
        }

        if (node.If is { } condition)
        {
            reader = start;
            var next = Check(condition, ref reader, ref work, depth + 1) is null ? node.Then : node.Else;
            reader = start;
            if (next is not null && Check(next, ref reader, ref work, depth + 1) is { } problem)
            {
                return problem;
            }
        }

        return node.AnyOf.Length > 0 && CountMatches(node.AnyOf, in start, 1, ref work, depth) == 0 ? ": must be as one of 'anyOf' says"
            : node.OneOf.Length > 0 && CountMatches(node.OneOf, in start, 2, ref work, depth) != 1 ? ": must be as exactly one of 'oneOf' says"
            : null;
    }

    private static int CountMatches(SchemaNode[] nodes, in Utf8JsonReader start, int most, ref Work work, int depth)
    {
        var count = 0;
        for (var i = 0; i < nodes.Length && count < most; i++)
        {
            var reader = start;
            count += Check(nodes[i], ref reader, ref work, depth + 1) is null ? 1 : 0;
        }

        return count;
    }

    private static JsonTypes TypeOf(in Utf8JsonReader reader, out double number)
    {
        number = 0;
        switch (reader.TokenType)
        {
            case JsonTokenType.Null:
                return JsonTypes.Null;
            case JsonTokenType.True or JsonTokenType.False:
                return JsonTypes.Boolean;
            case JsonTokenType.StartObject:
                return JsonTypes.Object;
            case JsonTokenType.StartArray:
                return JsonTypes.Array;
            case JsonTokenType.String:
                return JsonTypes.String;
            default:
                number = ReadNumber(reader);
                return double.IsInteger(number) ? JsonTypes.Number | JsonTypes.Integer : JsonTypes.Number;
        }
    }

    /// <summary>The nearest double; one beyond all of them is infinite, whatever a build of the framework calls it.</summary>
    private static double ReadNumber(in Utf8JsonReader reader) =>
        reader.TryGetDouble(out var number) ? number : reader.ValueSpan[0] == '-' ? double.NegativeInfinity : double.PositiveInfinity;

    private static bool IsOneOf(SchemaValue[] values, in Utf8JsonReader reader, JsonTypes type, double number, ref Work work)
    {
        work.Left -= values.Length / 4;
        foreach (var value in values)
        {
            if ((value.Type & type) != 0 && (type switch
            {
                JsonTypes.Null => true,
                JsonTypes.Boolean => value.Number == (reader.TokenType == JsonTokenType.True ? 1 : 0),
                JsonTypes.String => reader.ValueTextEquals(value.Text),
                _ => value.Number == number,
            }))
            {
                return true;
            }
        }

        return false;
    }

    private static string? CheckObject(SchemaNode node, ref Utf8JsonReader reader, ref Work work, int depth)
    {
        Span<bool> found = stackalloc bool[node.Required.Length];
        var count = 0;
        for (; Read(ref reader, ref work) && reader.TokenType == JsonTokenType.PropertyName; count++)
        {
            work.Left -= 1 + ((node.Required.Length + node.Properties.Length) / 4);
            for (var i = 0; i < found.Length; i++)
            {
                found[i] = found[i] || reader.ValueTextEquals(node.Required[i]);
            }

            var property = FindProperty(node, reader);
            var name = reader.ValueSpan;
            Read(ref reader, ref work);
            if ((CheckPatterns(node, name, reader, ref property, ref work, depth) ?? CheckOrSkip(property ?? node.OtherProperties, ref reader, ref work, depth)) is { } problem)
            {
                // It goes to whoever wrote, and a name can be as long as a value.
                return $"/{Names.Shown(Encoding.UTF8.GetString(name[..Math.Min(name.Length, MaxShownBytes)]))}{problem}";
            }
        }

        var missing = found.IndexOf(false);
        return missing >= 0 ? $": '{Encoding.UTF8.GetString(node.Required[missing])}' is missing"
            : node.PropertyCounts.Includes(count) ? null
            : $": must have {node.PropertyCounts} properties";
    }

    /// <summary>Checks a property by the patterns that its name has.</summary>
    /// <param name="property">What is said of the name itself; where nothing is and a pattern is found, anything, and no longer what is said of others.</param>
    private static string? CheckPatterns(SchemaNode node, ReadOnlySpan<byte> name, Utf8JsonReader start, ref SchemaNode? property, ref Work work, int depth)
    {
        foreach (var (pattern, next) in node.PropertyPatterns)
        {
            if (!pattern.IsFoundIn(name, ref work.Left))
            {
                continue;
            }

            property ??= SchemaNode.Anything;
            var reader = start;
            if (Check(next, ref reader, ref work, depth + 1) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }

    private static SchemaNode? FindProperty(SchemaNode node, in Utf8JsonReader reader)
    {
        foreach (var (name, property) in node.Properties)
        {
            if (reader.ValueTextEquals(name))
            {
                return property;
            }
        }

        return null;
    }

    private static string? CheckArray(SchemaNode node, ref Utf8JsonReader reader, ref Work work, int depth)
    {
        var count = 0;
        for (; Read(ref reader, ref work) && reader.TokenType != JsonTokenType.EndArray; count++)
        {
            if (CheckOrSkip(node.Items, ref reader, ref work, depth) is { } problem)
            {
                return $"/{count}{problem}";
            }
        }

        return node.Counts.Includes(count) ? null : $": must have {node.Counts} items";
    }

    /// <summary>
    /// Moves to the next token, which takes as much work as it and the space before it have bytes: each schema reads the value anew. False at the end, and
    /// where there was not enough.
    /// </summary>
    private static bool Read(ref Utf8JsonReader reader, ref Work work)
    {
        var start = reader.BytesConsumed;
        var isThere = reader.Read();
        work.Left -= (int)((reader.BytesConsumed - start) / 16);
        return isThere && work.Left >= 0;
    }

    /// <param name="node">Null for what may be anything.</param>
    private static string? CheckOrSkip(SchemaNode? node, ref Utf8JsonReader reader, ref Work work, int depth)
    {
        if (node is not null)
        {
            return Check(node, ref reader, ref work, depth + 1);
        }

        var start = reader.BytesConsumed;
        reader.Skip();
        work.Left -= 1 + (int)((reader.BytesConsumed - start) / 16);
        return null;
    }
}
