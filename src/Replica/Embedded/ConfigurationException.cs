namespace Quicksilver.Hosting;

/// <summary>A setting is wrong. One message: the key, its value, and the fix.</summary>
public sealed class ConfigurationException(string key, string? value, string fix)
    : Exception(value is null ? $"{key} is missing: {fix}" : $"{key} is '{value}': {fix}")
{
    public string Key { get; } = key;

    /// <summary>What the system reported for a name or a file that the setting refers to; null if the value itself is wrong.</summary>
    internal Exception? Cause { get; init; }
}
