using System.Text.Json;
using Quicksilver.Flags;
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
        return flag.Document is { } document && FlagWarnings.FindLostField(document) is { } lost
            ? new(line, null, $"flag '{key}': {lost}")
            : RecordReader.Of(line, key, value, warnings.Concat(Check(key, flag)));
    }

    /// <summary>
    /// An invalid flag is imported too. Left out, it would be off in silence; so it shows as invalid, and can be corrected
    /// in place.
    /// </summary>
    private static IEnumerable<string> Check(string key, Flag flag)
    {
        if ((flag.Fault?.WithoutValues ?? flag.Problem) is { } problem)
        {
            yield return $"the {flag.Kind} '{key}' is invalid: {problem}";
        }

        foreach (var warning in flag.Warnings)
        {
            yield return $"flag '{key}': {warning.TrimEnd('.')}";
        }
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
