using System.Runtime.InteropServices;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Reads the schemas that the root leads to, once. It continues after a problem, so that one refusal names them all. A keyword of any draft is checked in
/// every draft: its writer meant it, and feature level 3 does the same.
/// </summary>
/// <param name="length">Of the text of the schema. Time and memory for its patterns are bounded in proportion.</param>
internal sealed class FullSchemaReader(SchemaIndex index, SchemaFindings problems, int length)
{
    /// <summary>Most schemas within each other that apply to the same value, by "$ref", "anyOf" and the like.</summary>
    private const int MaxParts = 64;

    /// <summary>Problems after which reading stops: each costs an exception.</summary>
    private const int MaxProblems = 1_000;

    /// <summary>Known to check nothing, so that <see cref="Ignored"/> need not name them.</summary>
    private static readonly HashSet<string> Annotations =
    [
        "$schema", "$id", "id", "$anchor", "$dynamicAnchor", "$recursiveAnchor", "$vocabulary", "$comment", "$defs", "definitions", "title", "description",
        "markdownDescription", "default", "examples", "deprecated", "readOnly", "writeOnly", "format", "contentEncoding", "contentMediaType", "contentSchema",
    ];

    private readonly OrderedDictionary<SchemaPlace, FullSchemaNode> _nodes = [];
    private readonly Dictionary<FullSchemaNode, int> _heights = [];
    private readonly Dictionary<string, JsonPattern> _patterns = new(StringComparer.Ordinal);
    private readonly PatternBudget _budget = new(200_000 + (8 * length));
    private readonly int _maxPatternSteps = 20_000 + (length / 4);
    private int _patternSteps;
    private int _problemCount;

    /// <summary>Keywords that check nothing, although their writer may think so.</summary>
    public SchemaFindings Ignored { get; } = new();

    /// <summary>The names of those of <see cref="Ignored"/> that no draft has.</summary>
    public List<string> Unknown { get; } = [];

    /// <summary>Whether a schema has a keyword or a property twice.</summary>
    public bool HasDuplicates { get; private set; }

    /// <summary>The result is of use only if there are no problems.</summary>
    public FullSchemaNode Read(SchemaPlace root)
    {
        var first = NodeOf(root);
        for (var i = 0; i < _nodes.Count && _problemCount < MaxProblems; i++)
        {
            var (place, node) = _nodes.GetAt(i);
            Fill(node, place);
        }

        foreach (var (place, node) in _nodes)
        {
            if (HeightOf(node, 0) > MaxParts)
            {
                problems.Add(place, $"the schema leads to itself, or to more than {MaxParts} schemas within each other, without a step into the value");
                break;
            }
        }

        return first;
    }

    /// <summary>The node is filled in later: references can form a chain of any length.</summary>
    private FullSchemaNode NodeOf(SchemaPlace place)
    {
        if (!_nodes.TryGetValue(place, out var node))
        {
            _nodes.Add(place, node = new());
        }

        return node;
    }

    private int HeightOf(FullSchemaNode node, int above)
    {
        if (_heights.TryGetValue(node, out var height) || above > MaxParts)
        {
            return above > MaxParts ? above : height;
        }

        // Whatever leads back to this node finds it too high.
        _heights[node] = MaxParts;
        foreach (var part in node.Parts)
        {
            height = Math.Max(height, 1 + HeightOf(part, above + 1));
        }

        return _heights[node] = height;
    }

    private void Fill(FullSchemaNode node, SchemaPlace schema)
    {
        if (schema.Kind != JsonValueKind.Object)
        {
            node.Types = schema.Kind == JsonValueKind.True ? JsonTypes.All : JsonTypes.None;
            if (schema.Kind is not (JsonValueKind.True or JsonValueKind.False))
            {
                problems.Add(schema, "a schema must be an object, true or false");
            }

            return;
        }

        HasDuplicates |= schema.HasDuplicates;
        var isOnlyReference = schema.Resource.Draft <= SchemaDraft.Seven && schema["$ref"] is not null;
        foreach (var keyword in schema.Children.Where(keyword => !Annotations.Contains(keyword.Name) && !keyword.Name.StartsWith("x-", StringComparison.Ordinal)))
        {
            if (isOnlyReference && keyword.Name != "$ref")
            {
                Ignored.Add(keyword, "drafts 4 to 7 ignore keywords beside '$ref': put the reference into 'allOf', or name 2020-12 in '$schema'");
                continue;
            }

            Try(keyword, () =>
            {
                if (!FillGeneral(node, keyword) && !FillObject(node, keyword) && !FillArray(node, schema, keyword) && !FillScalar(node, schema, keyword))
                {
                    Ignored.Add(keyword, "unknown keywords check nothing");
                    Unknown.Add(keyword.Name);
                }
            });
        }
    }

    private void Try(SchemaPlace place, Action read)
    {
        try
        {
            if (_problemCount < MaxProblems)
            {
                read();
            }
        }
        catch (FormatException e)
        {
            _problemCount++;
            problems.Add(place, e.Message);
        }
    }

    /// <summary>False if the keyword is of another kind, as in the next methods.</summary>
    private bool FillGeneral(FullSchemaNode node, SchemaPlace keyword)
    {
        switch (keyword.Name)
        {
            case "type":
                string[] names = keyword.Text is { } name ? [name] : Texts(keyword, "a name or a list of names");
                node.Types = names.Aggregate(JsonTypes.None, (types, next) => types | SchemaReader.TypeOf(next));
                node.TypeNames = names.Length == 0 ? node.TypeNames : string.Join(" or ", names);
                break;
            case "const":
                node.Values = [.. node.Values, ReadValues([keyword.Value])];
                break;
            case "enum":
                node.Values = [.. node.Values, ReadValues(keyword.Kind == JsonValueKind.Array ? keyword.Value.EnumerateArray() : throw Wrong(keyword, "a list"))];
                break;
            case "$ref":
                node.AllOf = [.. node.AllOf, NodeOf(index.Find(keyword.Resource, keyword.Text ?? throw Wrong(keyword, "text")))];
                break;
            case "$dynamicRef" or "$recursiveRef":
                throw new FormatException($"'{keyword.Name}' in the schema is not supported: use '$ref'");
            case "allOf":
                node.AllOf = [.. node.AllOf, .. Schemas(keyword)];
                break;
            case "anyOf":
                node.AnyOf = Schemas(keyword);
                break;
            case "oneOf":
                node.OneOf = Schemas(keyword);
                break;
            case "not":
                node.Not = NodeOf(keyword);
                break;
            case "if":
                node.If = NodeOf(keyword);
                break;
            case "then":
                node.Then = NodeOf(keyword);
                break;
            case "else":
                node.Else = NodeOf(keyword);
                break;
            default:
                return false;
        }

        return true;
    }

    private bool FillObject(FullSchemaNode node, SchemaPlace keyword)
    {
        switch (keyword.Name)
        {
            case "properties":
                node.Properties = Members(keyword).ToDictionary(member => member.Name, NodeOf, StringComparer.Ordinal);
                break;
            case "patternProperties":
                var patterns = new List<(JsonPattern, FullSchemaNode)>();
                foreach (var member in Members(keyword))
                {
                    var schema = NodeOf(member);
                    Try(member, () => patterns.Add((ReadPattern(member.Name), schema)));
                }

                node.PatternProperties = [.. patterns];
                break;
            case "additionalProperties":
                node.AdditionalProperties = NodeOf(keyword);
                break;
            case "unevaluatedProperties":
                node.UnevaluatedProperties = NodeOf(keyword);
                break;
            case "propertyNames":
                node.PropertyNames = NodeOf(keyword);
                break;
            case "required":
                node.Required = ReadNames(node, keyword);
                break;
            case "dependencies" or "dependentRequired" or "dependentSchemas":
                var dependencies = node.Dependencies.ToList();
                foreach (var member in Members(keyword))
                {
                    var isList = keyword.Name == "dependentRequired" || (keyword.Name == "dependencies" && member.Kind == JsonValueKind.Array);
                    Try(member, () => dependencies.Add(new(OffsetOf(node, member.Name), isList ? ReadNames(node, member) : [], isList ? null : NodeOf(member))));
                }

                node.Dependencies = [.. dependencies];
                break;
            case "minProperties" or "maxProperties":
                node.PropertyCounts = With(node.PropertyCounts, keyword);
                break;
            default:
                return false;
        }

        return true;
    }

    private bool FillArray(FullSchemaNode node, SchemaPlace schema, SchemaPlace keyword)
    {
        switch (keyword.Name)
        {
            case "items" when keyword.Kind == JsonValueKind.Array:
                node.PrefixItems = schema["prefixItems"] is null ? [.. keyword.Children.Select(NodeOf)] : throw Wrong(keyword, "one schema beside 'prefixItems'");
                break;
            case "prefixItems":
                node.PrefixItems = Schemas(keyword);
                break;
            case "items":
            case "additionalItems" when schema["items"]?.Kind == JsonValueKind.Array:
                node.Items = NodeOf(keyword);
                break;
            case "additionalItems":
                Ignored.Add(keyword, "'additionalItems' applies only if 'items' is a list");
                break;
            case "unevaluatedItems":
                node.UnevaluatedItems = NodeOf(keyword);
                break;
            case "contains":
                (node.Contains, node.ContainsEvaluates) = (NodeOf(keyword), schema.Resource.Draft != SchemaDraft.Of2019);
                break;
            case "minContains" or "maxContains":
                node.ContainsCounts = With(node.ContainsCounts, keyword);
                break;
            case "minItems" or "maxItems":
                node.ItemCounts = With(node.ItemCounts, keyword);
                break;
            case "uniqueItems":
                node.UniqueItems = keyword.Kind is JsonValueKind.True or JsonValueKind.False ? keyword.Kind == JsonValueKind.True : throw Wrong(keyword, "true or false");
                break;
            default:
                return false;
        }

        return true;
    }

    private bool FillScalar(FullSchemaNode node, SchemaPlace schema, SchemaPlace keyword)
    {
        switch (keyword.Name)
        {
            case "exclusiveMinimum" or "exclusiveMaximum" when keyword.Kind is JsonValueKind.True or JsonValueKind.False:
                // The form of draft 4, which is read with its limit.
                break;
            case "minimum" or "maximum" or "exclusiveMinimum" or "exclusiveMaximum":
                var isLower = keyword.Name is "minimum" or "exclusiveMinimum";
                var isExclusive = keyword.Name[0] == 'e' || schema[isLower ? "exclusiveMinimum" : "exclusiveMaximum"]?.Kind == JsonValueKind.True;
                var words = isLower ? (isExclusive ? "more than" : "at least") : (isExclusive ? "less than" : "at most");
                node.Limits = [.. node.Limits, new(Number(keyword), isLower ? 1 : -1, isExclusive, $"{words} {Names.Shown(keyword.Value.GetRawText())}")];
                break;
            case "multipleOf":
                node.MultipleOf = Number(keyword) is { Sign: > 0, Digits.Length: <= JsonNumber.MaxDivisorDigits } divisor
                    ? (divisor, Names.Shown(keyword.Value.GetRawText())!)
                    : throw Wrong(keyword, $"above 0, with at most {JsonNumber.MaxDivisorDigits} significant digits");
                break;
            case "minLength" or "maxLength":
                node.Lengths = With(node.Lengths, keyword);
                break;
            case "pattern":
                node.Pattern = ReadPattern(keyword.Text ?? throw Wrong(keyword, "text"));
                break;
            default:
                return false;
        }

        return true;
    }

    private JsonPattern ReadPattern(string text)
    {
        if (!_patterns.TryGetValue(text, out var pattern))
        {
            pattern = PatternReader.Read(text, _budget);
            _patternSteps += pattern.StepCount;
            _patterns[text] = _patternSteps <= _maxPatternSteps ? pattern
                : throw new FormatException($"the patterns of the schema need more than {_maxPatternSteps} steps together: a letter is one, and 'a{{100}}' a hundred");
        }

        return pattern;
    }

    private static PermittedValues ReadValues(IEnumerable<JsonElement> values)
    {
        var identities = new HashSet<string>(StringComparer.Ordinal);
        var types = JsonTypes.None;
        foreach (var value in values)
        {
            using var tree = JsonTree.Read(JsonMarshal.GetRawUtf8Value(value));
            var work = int.MaxValue;
            identities.Add(tree.Identity(0, ref work));
            types |= SchemaCheck.TypeOf(tree[0].Type);
        }

        return new(identities, types, identities.Select(identity => identity.Length).DefaultIfEmpty().Max());
    }

    private static int[] ReadNames(FullSchemaNode node, SchemaPlace list) => [.. Texts(list, "a list of names").Select(name => OffsetOf(node, name))];

    private static int OffsetOf(FullSchemaNode node, string name)
    {
        node.Names ??= new(StringComparer.Ordinal);
        node.Names.TryAdd(name, node.Names.Count);
        return node.Names[name];
    }

    private static SchemaRange With(SchemaRange range, SchemaPlace keyword) =>
        keyword.Kind != JsonValueKind.Number || !keyword.Value.TryGetDouble(out var count) || !double.IsFinite(count) ? throw Wrong(keyword, "a number")
        : keyword.Name.StartsWith("min", StringComparison.Ordinal) ? range with { Least = count }
        : range with { Most = count };

    private FullSchemaNode[] Schemas(SchemaPlace keyword) =>
        keyword is { Kind: JsonValueKind.Array, Children.Count: > 0 } ? [.. keyword.Children.Select(NodeOf)] : throw Wrong(keyword, "a list that is not empty");

    private IReadOnlyList<SchemaPlace> Members(SchemaPlace keyword)
    {
        HasDuplicates |= keyword.HasDuplicates;
        return keyword.Kind == JsonValueKind.Object ? keyword.Children : throw Wrong(keyword, "an object");
    }

    private static string[] Texts(SchemaPlace list, string expected) =>
        list.Kind == JsonValueKind.Array ? [.. list.Children.Select(item => item.Text ?? throw Wrong(list, expected)).Distinct(StringComparer.Ordinal)] : throw Wrong(list, expected);

    private static JsonNumber Number(SchemaPlace keyword) =>
        keyword.Kind == JsonValueKind.Number ? JsonNumber.Parse(JsonMarshal.GetRawUtf8Value(keyword.Value)) : throw Wrong(keyword, "a number");

    private static FormatException Wrong(SchemaPlace keyword, string expected) => new($"'{Names.Shown(keyword.Name)}' in the schema must be {expected}");
}
