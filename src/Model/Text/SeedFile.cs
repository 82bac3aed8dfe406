namespace Quicksilver.Model;

/// <summary>The file with the first keys of a keyspace, in a test or under Aspire.</summary>
internal static class SeedFile
{
    /// <summary>An appsettings.json, or a .env file if a part of its name says so. Throws as <see cref="TextFile.Parse"/>.</summary>
    public static List<KeyValuePair<string, string>> Read(string path)
    {
        var parts = Path.GetFileName(path).ToUpperInvariant().Split('.');
        var isEnv = parts[^1] != "JSON" && parts.Contains("ENV");
        return TextFile.Parse(path, isStrict: true, text => isEnv ? EnvFile.Parse(text) : AppSettingsFile.Parse(text));
    }
}
