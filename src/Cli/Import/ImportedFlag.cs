using System.Text;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Makes the record of a flag, whatever file it comes from.</summary>
internal static class ImportedFlag
{
    /// <param name="into">What will be put before the key.</param>
    /// <param name="id">The name that applications hashed to select the users of a percentage.</param>
    public static ReadRecord Of(long line, string into, string key, string id, string value, IEnumerable<string> warnings)
    {
        // Readers with different prefixes give the flag different names. With the seed, all select the users who had it.
        if (into + key != id && !Segment.IsName(key) && value.StartsWith('{'))
        {
            value = WithSeed(JsonElement.Parse(value), id);
        }

        // Without its conditions, a flag is on for everybody.
        var flag = Flag.Read(key, value);
        var problem = flag.Document is { } document && FlagWarnings.FindLostField(document) is { } lost ? $"flag '{key}': {lost}"
            : (flag.Fault?.WithoutValues ?? flag.Problem) is { } fault ? $"the {flag.Kind} '{key}' is invalid: {fault}"
            : null;
        return problem is null
            ? RecordReader.Of(line, key, value, warnings.Concat(flag.Warnings.Select(warning => $"flag '{key}': {warning.TrimEnd('.')}")))
            : new(line, null, problem) { Key = Encoding.UTF8.GetBytes(key) };
    }

    private static string WithSeed(JsonElement flag, string id) => AppSettingsFile.Write(json =>
    {
        json.WriteStartObject();
        foreach (var member in flag.EnumerateObject())
        {
            member.WriteTo(json);
        }

        if (!flag.TryGetProperty(FlagDocument.SeedField, out _))
        {
            json.WriteString(FlagDocument.SeedField, id);
        }

        json.WriteEndObject();
    });
}
