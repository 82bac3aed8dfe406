namespace Quicksilver.Model;

/// <summary>The file with the first keys of a keyspace, in a test or under Aspire.</summary>
internal static class SeedFile
{
    /// <summary>An appsettings.json, a file of flags only, or a .env file if a part of its name says so. Throws as <see cref="TextFile.Parse"/>.</summary>
    public static List<KeyValuePair<string, string>> Read(string path)
    {
        var parts = Path.GetFileName(path).ToUpperInvariant().Split('.');
        var isEnv = parts[^1] != "JSON" && parts.Contains("ENV");
        return TextFile.Parse(path, isStrict: true, text => isEnv ? Pairs(EnvFile.Parse(text)) : ParseJson(text), keepsBlanks: isEnv);
    }

    /// <summary>A file that has flags, as <see cref="FlagSeedFile.Parse"/> describes it. Throws as <see cref="TextFile.Parse"/>.</summary>
    public static List<KeyValuePair<string, string>> ReadFlags(string path) => TextFile.Parse(path, isStrict: true, FlagSeedFile.Parse);

    private static List<KeyValuePair<string, string>> ParseJson(string text) =>
        FlagSeedFile.HasOnlyFlags(text) ? FlagSeedFile.Parse(text) : Pairs(AppSettingsFile.Parse(text));

    private static List<KeyValuePair<string, string>> Pairs(List<ParsedKey> keys) => keys.ConvertAll(key => KeyValuePair.Create(key.Key, key.Value));
}
