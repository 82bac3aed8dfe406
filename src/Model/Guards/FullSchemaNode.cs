using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>A limit of numbers.</summary>
/// <param name="Side">1 if numbers must be above it, -1 if below.</param>
/// <param name="Text">For people, such as "at least 1".</param>
internal readonly record struct NumberLimit(JsonNumber Number, int Side, bool IsExclusive, string Text);

/// <summary>What "enum" or "const" permits.</summary>
/// <param name="Identities">See <see cref="JsonTree.Identity"/>.</param>
/// <param name="Types">Of all these values.</param>
/// <param name="MaxLength">Of the longest identity.</param>
internal sealed record PermittedValues(HashSet<string> Identities, JsonTypes Types, int MaxLength);

/// <summary>What an object must fulfil if it has a property.</summary>
/// <param name="Name">The property, as an offset in <see cref="FullSchemaNode.Names"/>, as are those in <paramref name="Required"/>.</param>
internal readonly record struct PropertyDependency(int Name, int[] Required, FullSchemaNode? Schema);

/// <summary>
/// One schema within a <see cref="FullSchema"/>. Filled in by <see cref="FullSchemaReader"/>, because schemas can refer to each other; then never changed.
/// Members have the names of their keywords, and are null or empty without them.
/// </summary>
internal sealed class FullSchemaNode
{
    /// <summary>With <see cref="JsonTypes.None"/> no value is permitted.</summary>
    public JsonTypes Types { get; set; } = JsonTypes.All;

    /// <summary>Those types, for people.</summary>
    public string TypeNames { get; set; } = "absent";

    /// <summary>Of "enum" and of "const": both apply.</summary>
    public PermittedValues[] Values { get; set; } = [];

    /// <summary>Also the target of "$ref".</summary>
    public FullSchemaNode[] AllOf { get; set; } = [];

    public FullSchemaNode[] AnyOf { get; set; } = [];

    public FullSchemaNode[] OneOf { get; set; } = [];

    public FullSchemaNode? Not { get; set; }

    public FullSchemaNode? If { get; set; }

    public FullSchemaNode? Then { get; set; }

    public FullSchemaNode? Else { get; set; }

    public Dictionary<string, FullSchemaNode>? Properties { get; set; }

    public (JsonPattern Name, FullSchemaNode Node)[] PatternProperties { get; set; } = [];

    public FullSchemaNode? AdditionalProperties { get; set; }

    public FullSchemaNode? UnevaluatedProperties { get; set; }

    public FullSchemaNode? PropertyNames { get; set; }

    /// <summary>The properties whose presence matters, each with its offset.</summary>
    public OrderedDictionary<string, int>? Names { get; set; }

    /// <summary>Offsets in <see cref="Names"/>.</summary>
    public int[] Required { get; set; } = [];

    public PropertyDependency[] Dependencies { get; set; } = [];

    public SchemaRange PropertyCounts { get; set; }

    public FullSchemaNode[] PrefixItems { get; set; } = [];

    /// <summary>Of the items after <see cref="PrefixItems"/>.</summary>
    public FullSchemaNode? Items { get; set; }

    public FullSchemaNode? UnevaluatedItems { get; set; }

    public FullSchemaNode? Contains { get; set; }

    public SchemaRange ContainsCounts { get; set; } = new(1, null);

    /// <summary>Whether <see cref="UnevaluatedItems"/> skips the items that match <see cref="Contains"/>: not in draft 2019-09.</summary>
    public bool ContainsEvaluates { get; set; }

    public bool UniqueItems { get; set; }

    public SchemaRange ItemCounts { get; set; }

    public NumberLimit[] Limits { get; set; } = [];

    public (JsonNumber Number, string Text)? MultipleOf { get; set; }

    /// <summary>Of strings, in code points.</summary>
    public SchemaRange Lengths { get; set; }

    public JsonPattern? Pattern { get; set; }

    /// <summary>The schemas that apply to the same value as this one.</summary>
    public IEnumerable<FullSchemaNode> Parts =>
        [.. AllOf, .. AnyOf, .. OneOf, .. Dependencies.Select(dependency => dependency.Schema).Concat([Not, If, Then, Else]).OfType<FullSchemaNode>()];
}
