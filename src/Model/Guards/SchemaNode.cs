using System.Globalization;

namespace Quicksilver.Model;

[Flags]
internal enum JsonTypes
{
    None = 0,
    Null = 1,
    Boolean = 2,
    Object = 4,
    Array = 8,
    Number = 16,
    String = 32,

    /// <summary>A number without a fraction; it is a <see cref="Number"/> too.</summary>
    Integer = 64,
    All = 127,
}

/// <summary>A value that a schema names.</summary>
/// <param name="Number">Of a number; of a boolean 0 or 1.</param>
/// <param name="Text">Of a string, in UTF-8.</param>
internal readonly record struct SchemaValue(JsonTypes Type, double Number, byte[] Text);

/// <summary>From one number to another, either of which may not be set.</summary>
internal readonly record struct SchemaRange(double? Least, double? Most, bool IsAboveLeast = false, bool IsBelowMost = false)
{
    public bool IsSet => Least is not null || Most is not null;

    public bool Includes(double number) =>
        !(number < Least) && !(number > Most) && !(IsAboveLeast && number == Least) && !(IsBelowMost && number == Most);

    public override string ToString()
    {
        var least = Least is null ? null : string.Create(CultureInfo.InvariantCulture, $"{(IsAboveLeast ? "more than" : "at least")} {Least}");
        var most = Most is null ? null : string.Create(CultureInfo.InvariantCulture, $"{(IsBelowMost ? "less than" : "at most")} {Most}");
        return least is null ? most ?? "" : most is null ? least : $"{least} and {most}";
    }
}

/// <summary>One schema within a <see cref="JsonSchema"/>. Filled in by <see cref="SchemaReader"/>, because schemas can lead to each other; then never changed.</summary>
internal sealed class SchemaNode
{
    /// <summary>What permits any value.</summary>
    public static readonly SchemaNode Anything = new();

    /// <summary>Types that are permitted; with <see cref="JsonTypes.None"/> nothing is.</summary>
    public JsonTypes Types { get; set; } = JsonTypes.All;

    /// <summary>Those types, for people.</summary>
    public string TypeNames { get; set; } = "absent";

    /// <summary>Null for any value.</summary>
    public SchemaValue[]? Values { get; set; }

    public SchemaNode[] AllOf { get; set; } = [];

    public SchemaNode[] AnyOf { get; set; } = [];

    public SchemaNode[] OneOf { get; set; } = [];

    public SchemaNode? Not { get; set; }

    /// <summary>What <see cref="Then"/> and <see cref="Else"/> depend on.</summary>
    public SchemaNode? If { get; set; }

    public SchemaNode? Then { get; set; }

    public SchemaNode? Else { get; set; }

    /// <summary>All of these: schemas of the same value.</summary>
    public IEnumerable<SchemaNode> Parts => [.. AllOf, .. AnyOf, .. OneOf, .. new[] { Not, If, Then, Else }.OfType<SchemaNode>()];

    public (byte[] Name, SchemaNode Node)[] Properties { get; set; } = [];

    /// <summary>Of properties whose name has a pattern, also of those that are named.</summary>
    public (JsonPattern Name, SchemaNode Node)[] PropertyPatterns { get; set; } = [];

    /// <summary>Of properties that are not named and have no pattern; null for anything.</summary>
    public SchemaNode? OtherProperties { get; set; }

    public byte[][] Required { get; set; } = [];

    /// <summary>Of the items of an array; null for anything.</summary>
    public SchemaNode? Items { get; set; }

    public SchemaRange Numbers { get; set; }

    /// <summary>Of strings, in code points.</summary>
    public SchemaRange Lengths { get; set; }

    /// <summary>Of strings; null for any.</summary>
    public JsonPattern? Pattern { get; set; }

    /// <summary>Of arrays.</summary>
    public SchemaRange Counts { get; set; }

    /// <summary>Of objects.</summary>
    public SchemaRange PropertyCounts { get; set; }
}
