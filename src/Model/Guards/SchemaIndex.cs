using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The whole schema, or one in it with "$id": what a fragment in "$ref" is relative to.</summary>
internal sealed class SchemaResource(SchemaPlace root, string address, SchemaDraft draft)
{
    public SchemaPlace Root => root;

    public string Address => address;

    public SchemaDraft Draft => draft;

    /// <summary>Null for a name that two schemas have.</summary>
    public Dictionary<string, SchemaPlace?> Anchors { get; } = new(StringComparer.Ordinal);
}

/// <summary>The drafts, addresses and anchors in a schema, and so the target of each "$ref". Nothing is ever downloaded.</summary>
internal sealed class SchemaIndex(SchemaFindings problems)
{
    // Null for an address that two schemas have.
    private readonly Dictionary<string, SchemaResource?> _resources = new(StringComparer.Ordinal);
    private SchemaResource? _root;

    /// <summary>Whether "$schema" names a meta-schema that is not known: it can give each keyword another meaning.</summary>
    public bool IsForeign { get; private set; }

    public void AddRoot(SchemaPlace root)
    {
        // Later drafts have "$defs" in place of "definitions".
        var draft = DraftOf(root, root["definitions"] is not null && root["$defs"] is null ? SchemaDraft.Seven : SchemaDraft.Of2020);
        AddResource(root, "", SchemaAddress.SplitFragment(IdOf(root, draft)).Address, draft);
        _root = root.Resource;
        Add(root);
    }

    private static string IdOf(SchemaPlace schema, SchemaDraft draft) => schema[draft == SchemaDraft.Four ? "id" : "$id"]?.Text ?? "";

    private SchemaDraft DraftOf(SchemaPlace schema, SchemaDraft otherwise)
    {
        if (schema["$schema"] is not { Text: { } uri } place)
        {
            return otherwise;
        }

        switch (uri.TrimEnd('#', '/').Split("://", 2)[^1])
        {
            case "json-schema.org/schema":
                return otherwise;
            case "json-schema.org/draft-04/schema":
                return SchemaDraft.Four;
            case "json-schema.org/draft-06/schema" or "json-schema.org/draft-07/schema":
                return SchemaDraft.Seven;
            case "json-schema.org/draft/2019-09/schema":
                return SchemaDraft.Of2019;
            case "json-schema.org/draft/2020-12/schema":
                return SchemaDraft.Of2020;
            default:
                IsForeign = true;
                problems.Add(place, $"the meta-schema '{Names.Shown(uri)}' is not supported: name draft 4, 6, 7, 2019-09 or 2020-12, such as https://json-schema.org/draft/2020-12/schema");
                return otherwise;
        }
    }

    private void AddResource(SchemaPlace schema, string from, string id, SchemaDraft draft)
    {
        var address = SchemaAddress.Resolve(from, id);
        if (address.Length > SchemaAddress.MaxLength)
        {
            problems.Add(schema, $"the address of a schema has more than {SchemaAddress.MaxLength} characters");
            address = "";
        }

        schema.Resource = new(schema, address, draft);
        _resources[address] = _resources.ContainsKey(address) ? null : schema.Resource;
    }

    /// <summary>Follows only keywords that hold schemas: "$id" in a constant or an example means nothing.</summary>
    private void Add(SchemaPlace schema)
    {
        if (schema.Kind != JsonValueKind.Object)
        {
            return;
        }

        var outer = schema.Resource;
        var (address, fragment) = SchemaAddress.SplitFragment(outer.Draft <= SchemaDraft.Seven && schema["$ref"] is not null ? "" : IdOf(schema, outer.Draft));
        if (address.Length > 0 && outer.Root != schema && SchemaAddress.Resolve(outer.Address, address) != outer.Address)
        {
            AddResource(schema, outer.Address, address, DraftOf(schema, outer.Draft));
        }

        foreach (var anchor in new[] { fragment, schema["$anchor"]?.Text, schema["$dynamicAnchor"]?.Text })
        {
            if (anchor is { Length: > 0 })
            {
                schema.Resource.Anchors[anchor] = schema.Resource.Anchors.GetValueOrDefault(anchor, schema) == schema ? schema : null;
            }
        }

        foreach (var inner in schema.Children.SelectMany(SchemasIn))
        {
            Add(inner);
        }
    }

    private static IReadOnlyList<SchemaPlace> SchemasIn(SchemaPlace keyword) => keyword.Name switch
    {
        "$defs" or "definitions" or "properties" or "patternProperties" or "dependencies" or "dependentSchemas" or "allOf" or "anyOf" or "oneOf" or "prefixItems" => keyword.Children,
        "items" when keyword.Kind == JsonValueKind.Array => keyword.Children,
        "items" or "additionalItems" or "unevaluatedItems" or "contains" or "additionalProperties" or "unevaluatedProperties" or "propertyNames"
            or "not" or "if" or "then" or "else" or "contentSchema" => [keyword],
        _ => [],
    };

    /// <summary>The target of a "$ref". Throws <see cref="FormatException"/> if the schema does not have exactly one.</summary>
    public SchemaPlace Find(SchemaResource from, string reference)
    {
        var (address, fragment) = SchemaAddress.SplitFragment(reference);
        var resource = from;
        if (address.Length > 0 && !_resources.TryGetValue(SchemaAddress.Resolve(from.Address, address), out resource))
        {
            throw new FormatException($"'{Names.Shown(address)}' is another document, which the hub does not download: copy it into '$defs'");
        }

        fragment = SchemaAddress.Unescape(fragment);
        var found = resource?.Root;
        if (resource is null || (fragment is [not '/', ..] && resource.Anchors.TryGetValue(fragment, out found) && found is null))
        {
            throw new FormatException($"two schemas have the name '{Names.Shown(reference)}'");
        }

        foreach (var name in fragment.StartsWith('/') ? fragment[1..].Split('/') : [])
        {
            found = found?[name.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal)];
        }

        return found ?? throw new FormatException($"the schema has no '{Names.Shown(reference)}'{(resource == _root ? "" : $" within the id '{Names.Shown(resource.Address)}'")}");
    }
}
