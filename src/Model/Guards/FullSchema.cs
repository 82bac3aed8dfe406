using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;

namespace Quicksilver.Model;

/// <summary>
/// A JSON schema of the drafts 4 to 2020-12, from feature level 4 on. What it accepts, permits and counts as work is a format: a change needs a new level.
/// </summary>
internal sealed class FullSchema : IValueSchema
{
    /// <summary>Most JSON values in a schema. Apply waits while it is read, and 1 MiB of "{}" would take seconds. A row of level 3 cannot have more.</summary>
    private const int MaxValues = 40_000;

    private readonly FullSchemaNode _root;

    private FullSchema(string text, FullSchemaNode root, string? ignored) => (Text, _root, Ignored) = (text, root, ignored);

    /// <inheritdoc/>
    public string Text { get; }

    /// <summary>The keywords that check nothing and are not known annotations, with their places; null if there are none.</summary>
    public string? Ignored { get; }

    /// <inheritdoc cref="FullSchemaReader.Unknown"/>
    public IReadOnlyList<string> Unknown { get; private init; } = [];

    /// <summary>Reads a schema. False with all that is not supported. The result is a <see cref="JsonSchema"/> if only that can read the text, or reads it otherwise.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out IValueSchema? schema, [NotNullWhen(false)] out string? problem)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        var problems = new SchemaFindings();
        var index = new SchemaIndex(problems);
        var reader = new FullSchemaReader(index, problems, text.Length);
        (schema, problem) = (null, JsonText.ProblemOf(bytes) is { } malformed ? $"the schema {malformed}" : null);
        problem ??= CountValues(bytes) > MaxValues ? $"the schema has more than {MaxValues} JSON values: remove descriptions and examples, or share parts with '$ref'" : null;
        if (problem is null)
        {
            using var json = JsonDocument.Parse(bytes, new() { MaxDepth = JsonText.MaxDepth });
            var root = new SchemaPlace(json.RootElement, null, "");
            index.AddRoot(root);
            var node = reader.Read(root);
            schema = problems.IsEmpty ? new FullSchema(text, node, reader.Ignored.IsEmpty ? null : reader.Ignored.ToString()) { Unknown = reader.Unknown } : null;
        }

        // No standard says what these schemas mean, so they keep the meaning that feature level 3 gave them.
        if ((schema is null || reader.HasDuplicates) && !index.IsForeign && text.Length <= GuardRule.MaxBasicBytes && JsonSchema.TryParse(text, out var basic, out _))
        {
            schema = basic;
        }

        if (schema is null)
        {
            problem ??= problems.ToString();
            return false;
        }

        problem = null;
        return true;
    }

    private static int CountValues(ReadOnlySpan<byte> json)
    {
        var count = 0;
        for (var reader = new Utf8JsonReader(json, JsonText.Options); reader.Read();)
        {
            count += reader.TokenType is JsonTokenType.PropertyName or JsonTokenType.EndObject or JsonTokenType.EndArray ? 0 : 1;
        }

        return count;
    }

    /// <inheritdoc/>
    public string? ProblemOf(ReadOnlySpan<byte> json, ref int work) => SchemaCheck.ProblemOf(_root, json, ref work);
}
