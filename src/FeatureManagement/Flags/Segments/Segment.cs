using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// A computed group. A caller who meets all constraints of the key <c>segments/NAME</c> is in the group of that name, which flags target as
/// any other. Other readers take the key for a flag that is off. Safe for concurrent use.
/// </summary>
internal sealed class Segment
{
    public const string Prefix = "segments/";
    public const string Field = "constraints";

    /// <summary>The text that a new segment is edited from. <c>enabled</c> is part of the stored form.</summary>
    public const string New = """{"enabled":false,"constraints":[]}""";

    public const int MaxOfFlag = 16;

    private const int MaxConstraints = 20;
    private const int MaxValues = 10_000;

    private static readonly string[] s_fields = [Field, "enabled", "id", "description", "$schema", FlagDocument.SeedField];

    private readonly ConstraintRule[] _rules;

    private Segment(ConstraintRule[] rules) => _rules = rules;

    /// <summary>Who is in it, as a clause.</summary>
    public string Text => string.Join(", and ", _rules.Select(rule => rule.Text));

    /// <summary>For the name of a key or of a group, with or without the prefix that an application reads with.</summary>
    public static bool IsName(string? name) => name?.Contains(Prefix, StringComparison.Ordinal) == true;

    public static string NameOf(string given) => IsName(given) ? given : Prefix + given;

    public static string ShortName(string name) => name.StartsWith(Prefix, StringComparison.Ordinal) ? name[Prefix.Length..] : name;

    /// <summary>A flag that has such a name stays a flag. A misspelt field must not turn a segment into one.</summary>
    /// <param name="document">Null if the value cannot be parsed.</param>
    public static bool IsMeant(string name, FlagDocument? document) =>
        IsName(name) && document?.Json.Any(field => FlagNames.IsWithin(field.Key, Field, typos: 2)) != false;

    /// <summary>Throws <see cref="InvalidFlagException"/>.</summary>
    public static Segment Read(FlagDocument document)
    {
        var json = document.Json;
        if (json.Select(field => field.Key).Except(s_fields, FlagNames.Comparer).FirstOrDefault() is { } unknown)
        {
            throw new InvalidFlagException($"it has the unknown field '{unknown}'");
        }

        if (!json.ContainsKey("enabled"))
        {
            throw new InvalidFlagException("it lacks the field \"enabled\": false, without which older applications report it as invalid");
        }

        var constraints = json[Field] is JsonArray { Count: > 0 and <= MaxConstraints } all
            ? all.Select(Constraint.Read).ToList()
            : throw new InvalidFlagException($"it must have 1 to {MaxConstraints} constraints");
        return constraints.Sum(one => one.Values.Length) <= MaxValues
            ? new([.. constraints.Select(one => ConstraintRule.Of(one, Dialect.Of(json)))])
            : throw new InvalidFlagException($"it has more than {MaxValues} values");
    }

    /// <summary>For a caller whose attributes were not given. Null if the answer depends on them.</summary>
    public bool? HasWithoutAttributes(CallerAttributes caller)
    {
        bool? isMember = true;
        foreach (var rule in _rules)
        {
            isMember &= CallerAttributes.IsBuiltIn(rule.Attribute) ? rule.Matches(caller) : null;
        }

        return isMember;
    }

    /// <summary>Null for a member.</summary>
    public ConstraintRule? FindUnmet(CallerAttributes caller)
    {
        foreach (var rule in _rules)
        {
            if (!rule.Matches(caller))
            {
                return rule;
            }
        }

        return null;
    }
}
