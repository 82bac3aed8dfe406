using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>A valid setting that may mean something else than its writer thinks. It keeps its meaning, because nodes run with it.</summary>
/// <param name="reading">How it is read. Has nothing of a value that may be secret.</param>
internal sealed partial class AmbiguousSetting(string name, string reading, string advice)
{
    /// <param name="settings">Keys below the section.</param>
    public static List<AmbiguousSetting> In(IEnumerable<(string Key, string? Value)> settings) =>
        [.. settings.Select(setting => Of(setting.Key, setting.Value ?? "")).OfType<AmbiguousSetting>()];

    private static AmbiguousSetting? Of(string key, string text) =>
        KnownSettings.ByKey.GetValueOrDefault(key) is var setting && setting is Setting<TimeSpan>
            ? Durations.MeaningIfAmbiguous(text) is { } meaning
                ? new(key, meaning, $"Write '{text}' with a unit, such as 30s, 48h or 7d")
                : null
        : setting is AddressSetting && IPAddress.TryParse(text, out var address)
            && address.AddressFamily == AddressFamily.InterNetwork && address.ToString() != text
            ? new(key, address.ToString(), $"Write '{text}' as four numbers without leading zeros")
        : text.Contains(TextFile.Undecodable) ? new(key, "a text with the character U+FFFD", "Save the file as UTF-8")
        : text.Any(char.IsControl) ? new(key, "a text with a control character, such as a tab or a line end", @"Remove it; in JSON, write a backslash as \\")
        : null;

    public void Warn(ILogger logger) => LogAmbiguous(logger, $"{SettingsReader.SectionName}:{name}", reading, advice);

    [LoggerMessage(1, LogLevel.Warning, "{Setting} is read as {Meaning}. {Fix}")]
    private static partial void LogAmbiguous(ILogger logger, string setting, string meaning, string fix);
}
