using System.Globalization;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The drafts of JSON Schema, as far as they give the same keyword another meaning.</summary>
internal enum SchemaDraft
{
    /// <summary>As <see cref="Seven"/>, with "id" for "$id".</summary>
    Four,

    /// <summary>Also draft 6. Keywords beside "$ref" are ignored.</summary>
    Seven,
    Of2019,
    Of2020,
}

/// <summary>A value in the text of a schema. There is one object for each, so it can be a key.</summary>
internal sealed class SchemaPlace(JsonElement value, SchemaPlace? parent, string name)
{
    private OrderedDictionary<string, SchemaPlace>? _children;
    private SchemaResource? _resource;

    public JsonElement Value => value;

    public JsonValueKind Kind => value.ValueKind;

    /// <summary>Of the property, or the offset of the item.</summary>
    public string Name => name;

    /// <summary>Null if the value is not a string.</summary>
    public string? Text => Kind == JsonValueKind.String ? value.GetString() : null;

    /// <summary>The nearest schema around this place that has an address of its own.</summary>
    public SchemaResource Resource
    {
        get => _resource ?? parent!.Resource;
        set => _resource = value;
    }

    /// <summary>The properties or items, in their order. Of two properties with one name the last counts.</summary>
    public IReadOnlyList<SchemaPlace> Children => ByName.Values;

    /// <summary>Whether two properties have one name.</summary>
    public bool HasDuplicates => Kind == JsonValueKind.Object && value.GetPropertyCount() != ByName.Count;

    private OrderedDictionary<string, SchemaPlace> ByName => _children ??= ReadChildren();

    public SchemaPlace? this[string child] => ByName.TryGetValue(child, out var place) ? place : null;

    private OrderedDictionary<string, SchemaPlace> ReadChildren()
    {
        var children = new OrderedDictionary<string, SchemaPlace>(StringComparer.Ordinal);
        IEnumerable<SchemaPlace> all = Kind switch
        {
            JsonValueKind.Object => value.EnumerateObject().Select(property => new SchemaPlace(property.Value, this, property.Name)),
            JsonValueKind.Array => value.EnumerateArray().Select((item, i) => new SchemaPlace(item, this, i.ToString(CultureInfo.InvariantCulture))),
            _ => [],
        };
        foreach (var child in all)
        {
            children[child.Name] = child;
        }

        return children;
    }

    /// <summary>The JSON pointer, for people.</summary>
    public override string ToString() =>
        parent is null ? "#" : $"{parent}/{Names.Shown(name)!.Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal)}";
}
