using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// How another product reads an attribute of an unexpected type. An imported segment names its dialect in <c>$schema</c>, because
/// readers reject a segment with an unknown field.
/// </summary>
internal abstract partial class Dialect(string product)
{
    public const string Field = "$schema";

    public static Dialect Unleash { get; } = new OfUnleash();

    public static Dialect Flagd { get; } = new OfFlagd();

    public string Product => product;

    public string Id { get; } = $"urn:quicksilver:segment:{product.ToLowerInvariant()}";

    /// <summary>Null for a segment that was not imported.</summary>
    public static Dialect? Of(JsonObject segment) => Array.Find([Unleash, Flagd], dialect => dialect.Id == segment.Text(Field));

    /// <summary>
    /// Returns the value with which our rules give the product's result. Both are in a form of <see cref="AttributeValues"/>.
    /// </summary>
    public abstract object? Convert(object value, Constraint constraint, AttributeKind kind);

    /// <summary>Both products write the number 5.0 as 5.</summary>
    public static string Shortest(string literal) =>
        CallerAttributes.Parse(literal, AttributeKind.Number) is decimal number
            ? number.ToString("G29", CultureInfo.InvariantCulture)
            : literal;

    private static string? AsText(object? value) => value switch
    {
        Literal { MayBeText: false } literal => Shortest(literal.Text),
        object?[] items => string.Join(',', items.Select(AsText)),
        _ when Unusable.Object.Equals(value) => "[object Object]",
        _ => AttributeValues.TextOf(value),
    };

    private Unusable Rejected(string needed) => new($"is not {needed}, which a segment from {product} needs");

    [GeneratedRegex(@"^(0|[1-9][0-9]*)(\.(0|[1-9][0-9]*)){2}([-+].+)?$")]
    private static partial Regex StrictVersion();

    /// <summary>Every attribute is text, and a list is its items with commas.</summary>
    private sealed class OfUnleash() : Dialect("Unleash")
    {
        public override object? Convert(object value, Constraint constraint, AttributeKind kind) => (AsText(value), kind) switch
        {
            (null, _) => value,
            ("", AttributeKind.Number) => "0",
            (var text, AttributeKind.Version) when !StrictVersion().IsMatch(text) => Rejected("a version with three parts"),
            (var text, _) => AttributeValues.Normalize(text),
        };
    }

    /// <summary>Types count, and only "contains" looks into a list.</summary>
    private sealed class OfFlagd() : Dialect("flagd")
    {
        public override object? Convert(object value, Constraint constraint, AttributeKind kind) => (value, kind) switch
        {
            (Unusable, _) => value,
            (_, AttributeKind.Version) when Version.TryParse(AsText(value), out var parts) && parts.Revision >= 0 =>
                Rejected("a version with at most three parts"),
            (_, AttributeKind.Version) => AsText(value),
            (object?[] items, _) when constraint.Operator == "STR_CONTAINS" => Array.ConvertAll(items, item => Typed(item, constraint)),
            (object?[], _) => Rejected("a single value"),
            ("" or Literal { Text: "false" }, AttributeKind.Number) => "0",
            (Literal { Text: "true" }, AttributeKind.Number) => "1",
            (_, AttributeKind.Number) => value,
            _ when constraint.Operator == "IN" => Typed(value, constraint),
            (Literal { MayBeText: false }, _) => Rejected("text"),
            _ => value,
        };

        /// <summary>Rejects a value that the constraint has only with another type.</summary>
        private object? Typed(object? value, Constraint constraint)
        {
            if (value is not (string or Literal { MayBeText: false }))
            {
                return value;
            }

            var text = AsText(value)!;
            var (all, literals) = (constraint.Values.AsSpan().Count(text), constraint.Literals.AsSpan().Count(text));
            if (value is Literal)
            {
                return all > 0 && literals == 0 ? Rejected("text") : text;
            }

            return all > 0 && literals == all ? Rejected("a number or a boolean") : text;
        }
    }
}
