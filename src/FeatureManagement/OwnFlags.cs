using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>A developer's own values of flags: on, off, or the name of a variant. The stored flag supplies the variants.</summary>
internal sealed class OwnFlags(IReadOnlyDictionary<string, string> values)
{
    private readonly ConcurrentDictionary<string, (KeyFlag? Stored, KeyFlag Own)> _made = new(FlagNames.Comparer);

    public IEnumerable<string> Names => values.Keys;

    /// <summary>The stored flag, unless there is an own value.</summary>
    public KeyFlag? Over(string name, KeyFlag? stored)
    {
        if (values.Count == 0 || !values.TryGetValue(name, out var value))
        {
            return stored;
        }

        return _made.TryGetValue(name, out var made) && ReferenceEquals(made.Stored, stored)
            ? made.Own
            : (_made[name] = (stored, Make(stored?.Name ?? name, value.Trim(), stored?.Flag.Document))).Item2;
    }

    private static KeyFlag Make(string name, string value, FlagDocument? stored)
    {
        var isVariant = stored?.Variants.Any(variant => variant.Text("name") == value) == true;
        bool? isOn = isVariant ? true : value.ToUpperInvariant() switch { "ON" or "TRUE" => true, "OFF" or "FALSE" => false, _ => null };
        var json = stored?.Json.DeepClone().AsObject() ?? [];
        if (stored is not null && FlagExtension.Of(stored)?.SplitBy is not null)
        {
            json.Child("conditions").List("client_filters").RemoveAll(filter => !FlagExtension.IsFilter(filter));
        }
        else
        {
            json.Remove("conditions");
        }

        json["enabled"] = isOn;
        json.Set("allocation", isVariant ? new JsonObject { ["default_when_enabled"] = value } : json["allocation"]?.DeepClone());
        foreach (var variant in json.Objects("variants"))
        {
            variant.Remove("status_override");
        }

        var flag = isOn is null
            ? Flag.Invalid(name, "the value must be on, off, or the name of one of the flag's variants")
            : Flag.Read(name, FlagDocument.TextOf(json), isInApplication: true);
        return new(new Row($"Quicksilver:Overrides:Flags:{name}", null, 0), 0, flag, flag.Fault?.WithoutValues);
    }
}
