using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The JSON file of <c>--config</c>, with the line of each setting.</summary>
internal sealed class SettingsFile(string path, IConfiguration values, Dictionary<string, int> lines)
{
    public IConfiguration Values => values;

    /// <summary>Throws <see cref="ConfigurationException"/>.</summary>
    public static SettingsFile Read(string path)
    {
        try
        {
            // Not strict: a comment may be in any encoding, and AmbiguousSetting refuses a value.
            var json = Encoding.UTF8.GetBytes(TextFile.Read(path, isStrict: false, open: ServiceUser.OpenRead));
            var lines = LinesOf(json);
            using var stream = new MemoryStream(json);
            var values = new ConfigurationBuilder().AddJsonStream(stream).Build();

            // A file with nothing but the log levels is for the development cluster. Beside another section it has a misspelled name.
            return values.GetSection(SettingsReader.SectionName).GetChildren().Any() || values.GetChildren().ToList() is [{ Key: LogSettings.SectionName }]
                ? new(path, values, lines)
                : throw new FormatException($"the file has no section '{SettingsReader.SectionName}'. Put the settings there.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or JsonException or ArgumentException or InvalidOperationException)
        {
            throw new ConfigurationException("--config", path, e switch
            {
                FileNotFoundException or DirectoryNotFoundException or ArgumentException => "file not found. Set the path of a JSON file.",
                JsonException json => TextFile.Describe(json),
                _ => e.Message,
            }) { Cause = e };
        }
    }

    /// <summary>A sentence that says where a setting is in the file; null if it is not, or is overridden.</summary>
    /// <param name="all">The settings of all sources.</param>
    public string? Locate(string key, IConfiguration all) =>
        lines.TryGetValue(key, out var line) && all.GetSection(key).AsEnumerable().All(setting => setting.Value == values[setting.Key]) ? $"See line {line} of '{path}'." : null;

    private static Dictionary<string, int> LinesOf(byte[] json)
    {
        var lines = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase);
        var leaves = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var parents = new Stack<(string Prefix, int Count)>();
        var reader = new Utf8JsonReader(json, new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        string? name = null;
        while (reader.Read())
        {
            var line = json.AsSpan(0, (int)reader.TokenStartIndex).Count((byte)'\n') + 1;
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                name = reader.GetString();
            }
            else if (reader.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray)
            {
                parents.Pop();
            }
            else if (!parents.TryPop(out var parent))
            {
                parents.Push(reader.TokenType == JsonTokenType.StartObject ? ("", 0) : throw new FormatException($"line {line} must start a JSON object."));
            }
            else
            {
                var key = $"{parent.Prefix}{name ?? $"{parent.Count}"}";
                name = null;
                parents.Push((parent.Prefix, parent.Count + 1));
                if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
                {
                    parents.Push(($"{key}:", 0));
                }
                else if (!leaves.Add(key))
                {
                    throw new FormatException($"{key} is set in line {lines[key]} and again in line {line}. Remove one.");
                }

                lines.TryAdd(key, line);
            }
        }

        return lines;
    }
}
