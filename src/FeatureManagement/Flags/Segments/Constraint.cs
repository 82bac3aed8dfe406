using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Quicksilver.FeatureManagement;

/// <summary>One condition on an attribute of a caller, with the fields and operators of Unleash. <see cref="Segment"/> checks it.</summary>
/// <param name="ContextName">The attribute.</param>
/// <param name="Values">One must match. An operator that compares takes only one.</param>
internal sealed record Constraint(string ContextName, string Operator, string[] Values)
{
    private static readonly string[] s_fields = ["contextName", "operator", "values", "value", "inverted", "caseInsensitive", "orMissing"];

    public bool Inverted { get; init; }

    public bool CaseInsensitive { get; init; }

    /// <summary>Whether a missing or unreadable attribute matches. Imports need it, because other products negate so.</summary>
    public bool OrMissing { get; init; }

    /// <summary>Those of <see cref="Values"/> that are stored as numbers or booleans, for <see cref="Dialect.Flagd"/>.</summary>
    [JsonIgnore]
    public string[] Literals { get; init; } = [];

    /// <summary>Matches exactly the callers that this one does not.</summary>
    public Constraint Negate() => this with { Inverted = !Inverted, OrMissing = !OrMissing };

    /// <summary>Reads as much as it can, so that a form can correct it.</summary>
    public static Constraint Of(JsonNode? json) => new(
        json.Text("contextName") ?? "", json.Text("operator") ?? "",
        json.Texts("values") is [_, ..] values ? values : json.Text("value") is { } value ? [value] : [])
    {
        Inverted = IsSet(json, "inverted"), CaseInsensitive = IsSet(json, "caseInsensitive"), OrMissing = IsSet(json, "orMissing"),
        Literals = [.. (json.Field("values") as JsonArray ?? []).OfType<JsonValue>()
            .Where(item => item.GetValueKind() != JsonValueKind.String).Select(item => item.ToString())],
    };

    /// <summary>Throws <see cref="InvalidFlagException"/> for what <see cref="Of"/> would skip.</summary>
    public static Constraint Read(JsonNode? json)
    {
        foreach (var (name, value) in json as JsonObject ?? throw new InvalidFlagException("a constraint is not an object"))
        {
            var isValid = Array.FindIndex(s_fields, field => FlagNames.Comparer.Equals(field, name)) switch
            {
                < 0 => throw new InvalidFlagException($"a constraint has the unknown field '{name}'"),
                2 => value is null || (value is JsonArray items && items.All(item => item is JsonValue)),
                < 4 => value is null or JsonValue,
                _ => value is null || bool.TryParse(value.ToString(), out _),
            };
            if (!isValid)
            {
                throw new InvalidFlagException($"the field '{name}' of a constraint has a value of another type");
            }
        }

        return Of(json);
    }

    public JsonObject ToJson()
    {
        var json = new JsonObject(FlagDocument.Names) { ["contextName"] = ContextName, ["operator"] = Operator };
        var isSingle = Values.Length == 1 && ConstraintOperator.Find(Operator) is { TakesList: false };
        var literals = Literals.ToList();
        var items = Values.Select(value => literals.Remove(value) ? JsonNode.Parse(value) : value);
        json[isSingle ? "value" : "values"] = isSingle ? Values[0] : new JsonArray([.. items]);
        json.Set("inverted", Inverted ? true : null);
        json.Set("caseInsensitive", CaseInsensitive ? true : null);
        json.Set("orMissing", OrMissing ? true : null);
        return json;
    }

    /// <summary>Whether a form shows both alike.</summary>
    public bool LooksLike(Constraint? other) =>
        other is not null && Values.SequenceEqual(other.Values) && this == other with { Values = Values, Literals = Literals };

    private static bool IsSet(JsonNode? json, string field) => bool.TryParse(json.Text(field), out var isSet) && isSet;
}
