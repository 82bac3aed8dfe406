using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>
/// Turns the flags of a JSON file into one key each, in the FeatureFlag v2 schema. It finds them as Microsoft.FeatureManagement does, in
/// <c>feature_management:feature_flags</c> and in the older section <c>FeatureManagement</c>. A file with neither is an
/// object of flags by name.
/// </summary>
internal static class FlagsFile
{
    private const string OldSection = "FeatureManagement";
    private const string NewSection = "feature_management";

    /// <summary>Throws <see cref="JsonException"/> or <see cref="FormatException"/>; no message has a value.</summary>
    public static List<ParsedKey> Parse(string text) => JsonFile.Read(text, file =>
    {
        var root = new Section("", file.LineOf(file.Root), [file.Root], file);
        var flags = new OrderedDictionary<string, ParsedKey>(StringComparer.OrdinalIgnoreCase);
        void Add(ParsedKey flag) => flags[flag.Key] = flags.TryGetValue(flag.Key, out var hidden)
            ? flag with { Warnings =
                [.. flag.Warnings, $"the flag '{flag.Key}' replaces that of line {hidden.Line}, as in the application"] }
            : flag;

        if (root[OldSection] is null && root[NewSection] is null)
        {
            foreach (var member in file.Root.EnumerateObject())
            {
                var flag = Named(new(member.Name, file.LineOf(member.Value), [member.Value], file));
                if (!flags.TryAdd(flag.Key, flag))
                {
                    throw new FormatException($"it has the flag '{flag.Key}' twice, once in line {flag.Line}. Names of flags ignore case.");
                }
            }
        }

        if (root[NewSection] is { } section && section["feature_flags"] is null)
        {
            throw new FormatException($"the section {NewSection} in line {section.Line} has no array feature_flags.");
        }

        // In this order: the newer schema wins, and in it the last flag with an id.
        foreach (var flag in root[OldSection]?.Children ?? [])
        {
            Add(OfOldSchema(flag));
        }

        foreach (var flag in root[NewSection]?["feature_flags"]?.Children ?? [])
        {
            Add(flag["id"]?.Text is { Length: > 0 } id
                ? new(id, flag.Json, flag.Line)
                : throw new FormatException(
                    $"the flag in line {flag.Line} has no id, so applications ignore it. Add one, or remove the flag."));
        }

        return flags.Values.ToList();
    });

    /// <summary>Whether a key of <see cref="AppSettingsFile"/> belongs to a flag.</summary>
    public static bool IsInSection(string key)
    {
        var section = key.Split('/', ':', '.')[0];
        return section.Equals(OldSection, StringComparison.OrdinalIgnoreCase)
            || section.Equals(NewSection, StringComparison.OrdinalIgnoreCase);
    }

    private static ParsedKey Named(Section flag)
    {
        if (flag["EnabledFor"] is not null)
        {
            return OfOldSchema(flag);
        }

        if (flag.Text?.ToUpperInvariant() is "ON" or "OFF" or "TRUE" or "FALSE")
        {
            return new(flag.Name, flag.Text.ToLowerInvariant(), flag.Line);
        }

        return flag["enabled"] is not null
            ? new(flag.Name, flag.Json, flag.Line)
            : throw new FormatException($"it has no section {NewSection} or {OldSection}, and '{flag.Name}' is not a flag. "
                + $"Write on, off, true, false, or an object with the field enabled in line {flag.Line}.");
    }

    private static ParsedKey OfOldSchema(Section flag)
    {
        var word = string.IsNullOrEmpty(flag.Text) ? flag["EnabledFor"]?.Text : flag.Text;
        var isBoolean = bool.TryParse(word, out var isAlwaysOn);
        var listed = isAlwaysOn ? [] : flag["EnabledFor"]?.Children ?? [];
        var filters = listed.FindAll(filter => int.TryParse(filter.Name, out _) && !string.IsNullOrEmpty(filter["Name"]?.Text));
        var warnings = new List<string>();
        if (filters.Count < listed.Count)
        {
            warnings.Add(
                $"EnabledFor of '{flag.Name}' has an entry that is not a filter with a Name in an array. The application ignored it too");
        }
        else if (!isBoolean && filters.Count == 0 && (!string.IsNullOrEmpty(word) || flag["EnabledFor"] is null))
        {
            warnings.Add($"the flag '{flag.Name}' is not true or false and has no filters in EnabledFor. It is off, as in the application");
        }

        var json = AppSettingsFile.Write(json =>
        {
            json.WriteStartObject();
            json.WriteString("id", flag.Name);
            json.WriteBoolean("enabled", isAlwaysOn || filters.Count > 0);
            if (filters.Count > 0)
            {
                WriteConditions(json, flag["RequirementType"]?.Text, filters);
            }

            json.WriteEndObject();
        });
        return new(flag.Name, json, flag.Line) { Warnings = warnings };
    }

    private static void WriteConditions(Utf8JsonWriter json, string? requirement, List<Section> filters)
    {
        json.WriteStartObject("conditions");
        if (!string.IsNullOrEmpty(requirement))
        {
            json.WriteString("requirement_type", requirement);
        }

        json.WriteStartArray("client_filters");
        foreach (var filter in filters)
        {
            json.WriteStartObject();
            json.WriteString("name", filter["Name"]!.Text);
            if (filter["Parameters"] is { } parameters)
            {
                json.WritePropertyName("parameters");
                parameters.WriteTo(json);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>
    /// A section as .NET sees it: names ignore case, a colon in one is a level, and a section that occurs twice is merged.
    /// </summary>
    private sealed class Section(string name, int line, List<JsonElement> values, JsonFile file)
    {
        private readonly List<(string Path, JsonElement Value)> _below = [];
        private readonly List<JsonElement> _values = values;
        private List<Section>? _children;

        public string Name => name;

        public int Line => line;

        public string? Text => _values.Where(value => value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
            .Select(value => value.ToString()).LastOrDefault();

        public List<Section> Children => _children ??= FindChildren();

        public string Json => AppSettingsFile.Write(WriteTo);

        public Section? this[string child] => Children.Find(section => section.Name.Equals(child, StringComparison.OrdinalIgnoreCase));

        public void WriteTo(Utf8JsonWriter json)
        {
            if (_values is [var only] && _below.Count == 0)
            {
                only.WriteTo(json);
                return;
            }

            json.WriteStartObject();
            foreach (var child in Children)
            {
                json.WritePropertyName(child.Name);
                child.WriteTo(json);
            }

            json.WriteEndObject();
        }

        private List<Section> FindChildren()
        {
            var children = new OrderedDictionary<string, Section>(StringComparer.OrdinalIgnoreCase);
            foreach (var (path, value) in _values.SelectMany(JsonFile.Children).Concat(_below))
            {
                var parts = path.Split(':', 2);
                children.TryAdd(parts[0], new(parts[0], file.LineOf(value), [], file));
                if (parts.Length == 1)
                {
                    children[parts[0]]._values.Add(value);
                }
                else
                {
                    children[parts[0]]._below.Add((parts[1], value));
                }
            }

            return [.. children.Values];
        }
    }
}
