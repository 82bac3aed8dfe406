using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>
/// Turns the variables of a .env file into keys. The provider reads a key that ends in <c>.json</c> as a document, and rejects all settings
/// if it is not one. So a variable such as the log level of <c>System.Text.Json</c> becomes a member of <c>SECTION.json</c>.
/// </summary>
internal static class EnvSettings
{
    private const string Suffix = AppSettingsFile.JsonSuffix;

    /// <summary>Throws <see cref="FormatException"/>; no message has a value.</summary>
    public static List<ParsedKey> KeysOf(List<ParsedKey> variables)
    {
        var keys = variables.FindAll(KeepsName);
        var taken = keys.Select(key => PathOf(key.Key)).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var sections = variables.Where(variable => !KeepsName(variable)).GroupBy(variable => SectionOf(variable, taken));
        keys.AddRange(sections.Select(section => Wrap(section.Key, [.. section])));
        return keys;
    }

    /// <summary>A number or <c>true</c> is valid JSON too, but only the suffix in lower case says that it is meant so.</summary>
    private static bool KeepsName(ParsedKey variable)
    {
        if (!variable.Key.EndsWith(Suffix, StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        try
        {
            using var json = JsonDocument.Parse(variable.Value, TextFile.JsonOptions);
            return json.RootElement.ValueKind is JsonValueKind.Object or JsonValueKind.Array
                || variable.Key.EndsWith(Suffix, StringComparison.Ordinal);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static string PathOf(string name) => name.Replace("__", ":", StringComparison.Ordinal).Replace('/', ':');

    /// <summary>
    /// The longest section above a variable whose document the file does not have. A folder keeps its slash and is never left, because it
    /// may be the prefix of a reader.
    /// </summary>
    private static string SectionOf(ParsedKey variable, HashSet<string> taken)
    {
        var (section, folder) = (variable.Key, variable.Key.LastIndexOf('/') + 1);
        while (section.Length > folder)
        {
            // Of the same length, and with the pairs of underscores that the provider finds from the left.
            section = section[..Math.Max(section.Replace("__", ": ", StringComparison.Ordinal).LastIndexOf(':'), folder)];
            if (!taken.Contains(PathOf(section + Suffix)))
            {
                return section;
            }
        }

        throw new FormatException($"the name in line {variable.Line} would be read as JSON. Make it a member of '{section}{Suffix}'.");
    }

    private static ParsedKey Wrap(string section, List<ParsedKey> variables)
    {
        // Names of settings ignore case, and a document must not have one twice.
        var members = variables.GroupBy(one => PathOf(one.Key[section.Length..]).TrimStart(':'), StringComparer.OrdinalIgnoreCase);
        var value = AppSettingsFile.Write(json =>
        {
            json.WriteStartObject();
            foreach (var member in members)
            {
                json.WriteString(member.Key, member.Last().Value);
            }

            json.WriteEndObject();
        });
        return new(section + Suffix, value, variables[0].Line) { Members = variables };
    }
}
