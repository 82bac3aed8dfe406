using System.Globalization;
using System.Text;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// One check of a value against a <see cref="FullSchema"/>. Its methods return null if the value matches, else a path, a colon and what must be.
/// Invariant: every loop takes steps, and their number depends on the schema and the value alone, never on a hash or the order of a sort.
/// </summary>
internal ref struct SchemaCheck(JsonTree tree, int work)
{
    /// <summary>Most schemas within each other that a value may lead to. It bounds the stack.</summary>
    private const int MaxDepth = 8 * JsonText.MaxDepth;

    /// <summary>Of the name of a property in a message.</summary>
    private const int MaxShownBytes = 200;

    private readonly JsonTree _tree = tree;

    // Steps that are left. Below 0 everything ends.
    private int _work = work;

    // The steps that were left when the check became too deep.
    private int? _tooDeep;
    private int _depth;

    // Above 0 a mismatch is only a branch that is not taken, and needs no message.
    private int _trials;

    /// <inheritdoc cref="IValueSchema.ProblemOf"/>
    public static string? ProblemOf(FullSchemaNode root, ReadOnlySpan<byte> json, ref int work)
    {
        using var tree = JsonTree.Read(json);
        var check = new SchemaCheck(tree, work);
        var problem = check.Check(root, 0, null);
        work = check._tooDeep ?? check._work;
        return check._tooDeep is not null ? $"leads through more than {MaxDepth} schemas within each other: it is too deep, or its schema leads to itself"
            : problem is null ? null
            : problem.StartsWith('/') ? $"breaks the schema at {problem}"
            : $"breaks the schema{problem}";
    }

    /// <param name="evaluated">Marks the properties or items of the value that a keyword has checked; null if no "unevaluated" keyword asks.</param>
    private string? Check(FullSchemaNode node, int value, bool[]? evaluated)
    {
        if (--_work >= 0 && _depth > MaxDepth)
        {
            (_tooDeep, _work) = (_work, -1);
        }

        if (_work < 0)
        {
            return ": too much work";
        }

        var type = _tree[value].Type;
        var rest = type == JsonTokenType.StartObject ? node.UnevaluatedProperties : type == JsonTokenType.StartArray ? node.UnevaluatedItems : null;

        // It must not see what the schemas around this one have evaluated.
        var marks = rest is null ? evaluated : NewMarks(_tree[value].Length);
        _depth++;
        var problem = CheckParts(node, value, marks) ?? CheckValue(node, value)
            ?? (type == JsonTokenType.StartObject ? CheckObject(node, value, marks) : type == JsonTokenType.StartArray ? CheckArray(node, value, marks) : null);
        if (rest is not null)
        {
            problem ??= CheckRest(rest, value, marks!);
            evaluated.AsSpan().Fill(true);
        }

        _depth--;
        return problem;
    }

    private bool[] NewMarks(int count)
    {
        _work -= count / 16;
        return new bool[count];
    }

    /// <summary>Checks a schema that the value need not match. What it evaluates counts only if it matches.</summary>
    private bool Matches(FullSchemaNode node, int value, bool[]? evaluated)
    {
        var marks = evaluated is null ? null : NewMarks(evaluated.Length);
        _trials++;
        var matches = Check(node, value, marks) is null;
        _trials--;
        for (var i = 0; matches && i < marks?.Length; i++)
        {
            evaluated![i] |= marks![i];
        }

        return matches;
    }

    private string? CheckParts(FullSchemaNode node, int value, bool[]? evaluated)
    {
        foreach (var part in node.AllOf)
        {
            if (Check(part, value, evaluated) is { } problem)
            {
                return problem;
            }
        }

        if (node.Not is { } not && Matches(not, value, null))
        {
            return ": must not be as 'not' says";
        }

        if (node.If is { } condition && (Matches(condition, value, evaluated) ? node.Then : node.Else) is { } next && Check(next, value, evaluated) is { } broken)
        {
            return broken;
        }

        return node.AnyOf.Length > 0 && CountMatches(node.AnyOf, value, evaluated is null ? 1 : int.MaxValue, evaluated) == 0 ? ": must be as one of 'anyOf' says"
            : node.OneOf.Length > 0 && CountMatches(node.OneOf, value, 2, evaluated) != 1 ? ": must be as exactly one of 'oneOf' says"
            : null;
    }

    private int CountMatches(FullSchemaNode[] nodes, int value, int most, bool[]? evaluated)
    {
        var count = 0;
        for (var i = 0; i < nodes.Length && count < most && _work >= 0; i++)
        {
            count += Matches(nodes[i], value, evaluated) ? 1 : 0;
        }

        return count;
    }

    /// <summary>The keywords that have no schemas and need no look into the value.</summary>
    private string? CheckValue(FullSchemaNode node, int value)
    {
        var type = TypeOf(_tree[value].Type);
        var number = default(JsonNumber);
        if (type == JsonTypes.Number && ((node.Types & (JsonTypes.Number | JsonTypes.Integer)) == JsonTypes.Integer || node.Limits.Length > 0 || node.MultipleOf is not null))
        {
            _work -= _tree[value].Length / 16;
            number = JsonNumber.Parse(_tree.Bytes(value));
            type |= number.IsInteger ? JsonTypes.Integer : JsonTypes.None;
        }

        if ((node.Types & type) == 0)
        {
            return Say("must be ", node.TypeNames);
        }

        foreach (var values in node.Values)
        {
            // An escape has 6 bytes for one character.
            if ((values.Types & type) == 0 || (type == JsonTypes.String && _tree[value].Length > 6 * values.MaxLength) || !values.Identities.Contains(_tree.Identity(value, ref _work)))
            {
                return ": must be one of the permitted values";
            }
        }

        return (type & JsonTypes.Number) != 0 ? CheckNumber(node, number) : type == JsonTypes.String ? CheckString(node, _tree.Bytes(value)) : null;
    }

    public static JsonTypes TypeOf(JsonTokenType token) => token switch
    {
        JsonTokenType.Null => JsonTypes.Null,
        JsonTokenType.True or JsonTokenType.False => JsonTypes.Boolean,
        JsonTokenType.StartObject => JsonTypes.Object,
        JsonTokenType.StartArray => JsonTypes.Array,
        JsonTokenType.String => JsonTypes.String,
        _ => JsonTypes.Number,
    };

    private string? CheckNumber(FullSchemaNode node, JsonNumber number)
    {
        foreach (var limit in node.Limits)
        {
            if (number.Compare(limit.Number) * limit.Side < (limit.IsExclusive ? 1 : 0))
            {
                return Say("must be ", limit.Text);
            }
        }

        return node.MultipleOf is { } divisor && !number.IsMultipleOf(divisor.Number, ref _work) ? Say("must be a multiple of ", divisor.Text) : null;
    }

    private string? CheckString(FullSchemaNode node, scoped ReadOnlySpan<byte> text)
    {
        _work -= node.Lengths.IsSet || node.Pattern is not null ? text.Length / 16 : 0;
        return node.Lengths.IsSet && !node.Lengths.Includes(JsonText.CountLetters(text)) ? Say("must have ", node.Lengths, " characters")
            : node.Pattern?.IsFoundIn(text, ref _work) == false ? ": must match its pattern"
            : null;
    }

    private string? CheckObject(FullSchemaNode node, int value, bool[]? evaluated)
    {
        var present = node.Names is null ? null : NewMarks(node.Names.Count);
        var needsNames = node.Names is not null || node.Properties is not null;
        var count = needsNames || node.PatternProperties.Length > 0 || (node.AdditionalProperties ?? node.PropertyNames) is not null ? _tree[value].Length : 0;
        for (var (i, name) = (0, value + 1); i < count && _work >= 0; i++, name = _tree[name + 1].Next)
        {
            _work -= 1 + (_tree[name].Length / 16);
            var text = needsNames ? _tree.Text(name) : "";
            if (node.Names is { } names && names.TryGetValue(text, out var offset))
            {
                present![offset] = true;
            }

            if (CheckProperty(node, name, node.Properties?.GetValueOrDefault(text), out var isEvaluated) is { } problem)
            {
                return AtProperty(name, problem);
            }

            if (evaluated is not null)
            {
                evaluated[i] |= isEvaluated;
            }
        }

        return (present is null ? null : CheckPresence(node, value, present, evaluated))
            ?? (node.PropertyCounts.Includes(_tree[value].Length) ? null : Say("must have ", node.PropertyCounts, " properties"));
    }

    /// <param name="named">What "properties" says of it.</param>
    private string? CheckProperty(FullSchemaNode node, int name, FullSchemaNode? named, out bool isEvaluated)
    {
        isEvaluated = false;
        if (node.PropertyNames is { } names && !Matches(names, name, null))
        {
            return ": its name must be as 'propertyNames' says";
        }

        for (var i = 0; i < node.PatternProperties.Length && _work >= 0; i++)
        {
            if (node.PatternProperties[i].Name.IsFoundIn(_tree.Bytes(name), ref _work))
            {
                isEvaluated = true;
                if (Check(node.PatternProperties[i].Node, name + 1, null) is { } problem)
                {
                    return problem;
                }
            }
        }

        named ??= isEvaluated ? null : node.AdditionalProperties;
        isEvaluated |= named is not null;
        return named is null ? null : Check(named, name + 1, null);
    }

    private string? CheckPresence(FullSchemaNode node, int value, bool[] present, bool[]? evaluated)
    {
        var problem = FindMissing(node, node.Required, present);
        for (var i = 0; i < node.Dependencies.Length && problem is null && _work >= 0; i++)
        {
            var (name, required, schema) = node.Dependencies[i];
            _work -= 1 + (required.Length / 16);
            problem = !present[name] ? null : schema is null ? FindMissing(node, required, present) : Check(schema, value, evaluated);
        }

        return problem;
    }

    private readonly string? FindMissing(FullSchemaNode node, int[] required, bool[] present)
    {
        foreach (var name in required)
        {
            if (!present[name])
            {
                return _trials > 0 ? "" : Say("'", Names.Shown(node.Names!.GetAt(name).Key), "' is missing");
            }
        }

        return null;
    }

    private string? CheckArray(FullSchemaNode node, int value, bool[]? evaluated)
    {
        var count = node.Items is null ? Math.Min(node.PrefixItems.Length, _tree[value].Length) : _tree[value].Length;
        for (var (i, item) = (0, value + 1); i < count; i++, item = _tree[item].Next)
        {
            if (Check(i < node.PrefixItems.Length ? node.PrefixItems[i] : node.Items!, item, null) is { } problem)
            {
                return AtItem(i, problem);
            }
        }

        evaluated?.AsSpan(0, count).Fill(true);
        return !node.ItemCounts.Includes(_tree[value].Length) ? Say("must have ", node.ItemCounts, " items")
            : (node.Contains is null ? null : CheckContains(node, value, node.ContainsEvaluates ? evaluated : null)) ?? (node.UniqueItems ? CheckUnique(value) : null);
    }

    private string? CheckContains(FullSchemaNode node, int value, bool[]? evaluated)
    {
        var count = 0;
        for (var (i, item) = (0, value + 1); i < _tree[value].Length && _work >= 0; i++, item = _tree[item].Next)
        {
            if (Matches(node.Contains!, item, null))
            {
                count++;
                evaluated?.AsSpan(i, 1).Fill(true);
            }
        }

        return node.ContainsCounts.Includes(count) ? null : Say("must have ", node.ContainsCounts, " items as 'contains' says");
    }

    private string? CheckUnique(int value)
    {
        var seen = new Dictionary<string, int>(StringComparer.Ordinal);
        for (var (i, item) = (0, value + 1); i < _tree[value].Length && _work >= 0; i++, item = _tree[item].Next)
        {
            _work -= 6;
            var identity = _tree.Identity(item, ref _work);
            if (!seen.TryAdd(identity, i))
            {
                return AtItem(i, Say("must differ from item ", seen[identity]));
            }
        }

        return null;
    }

    /// <summary>Checks the properties or items that no other keyword has evaluated.</summary>
    private string? CheckRest(FullSchemaNode rest, int value, bool[] evaluated)
    {
        var nameTokens = _tree[value].Type == JsonTokenType.StartObject ? 1 : 0;
        _work -= evaluated.Length / 8;
        for (var (i, next) = (0, value + 1); i < evaluated.Length; i++, next = _tree[next + nameTokens].Next)
        {
            if (!evaluated[i] && Check(rest, next + nameTokens, null) is { } problem)
            {
                return nameTokens == 0 ? AtItem(i, problem) : AtProperty(next, problem);
            }
        }

        return null;
    }

    private readonly string Say<T>(string before, T what, string after = "") => _trials > 0 ? "" : string.Create(CultureInfo.InvariantCulture, $": {before}{what}{after}");

    private readonly string AtItem(int offset, string problem) => _trials > 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"/{offset}{problem}");

    private readonly string AtProperty(int name, string problem) =>
        _trials > 0 ? "" : $"/{Names.Shown(Encoding.UTF8.GetString(_tree.Bytes(name)[..Math.Min(_tree[name].Length, MaxShownBytes)]))}{problem}";
}
