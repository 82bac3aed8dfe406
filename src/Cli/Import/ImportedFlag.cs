using System.Text.Json;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Makes the record of a flag, whatever file it comes from.</summary>
internal static class ImportedFlag
{
    private const string Seed = "rollout_seed";

    /// <param name="into">What will be put before the key.</param>
    /// <param name="id">The name that applications hashed to select the users of a percentage.</param>
    public static ReadRecord Of(long line, string into, string key, string id, string value, IEnumerable<string> warnings)
    {
        // Readers with different prefixes give the flag different names. With the seed, all select the users who had it.
        if (into + key != id && value.StartsWith('{'))
        {
            value = WithSeed(JsonElement.Parse(value), id);
        }

        return RecordReader.Of(line, key, value, warnings);
    }

    private static string WithSeed(JsonElement flag, string id) => AppSettingsFile.Write(json =>
    {
        json.WriteStartObject();
        foreach (var member in flag.EnumerateObject())
        {
            member.WriteTo(json);
        }

        if (!flag.TryGetProperty(Seed, out _))
        {
            json.WriteString(Seed, id);
        }

        json.WriteEndObject();
    });
}
