using System.Globalization;
using System.Numerics;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Reads one setting as it is declared. Throws <see cref="ConfigurationException"/> for a value that it does not allow.</summary>
internal static class SettingValues
{
    /// <summary>Null if it is not set.</summary>
    public static string? Text(this IConfigurationSection section, Setting setting) => section[setting.Key];

    public static bool Read(this IConfigurationSection section, SwitchSetting setting) => section.Text(setting) switch
    {
        null => false,
        var text when bool.TryParse(text, out var value) => value,
        var text => throw new ConfigurationException(setting.Name, text, "use true or false."),
    };

    public static T Read<T>(this IConfigurationSection section, Setting<T> setting)
        where T : struct, IBinaryInteger<T> => section.Find(setting) ?? setting.Default;

    /// <summary>Null if it is not set.</summary>
    public static T? Find<T>(this IConfigurationSection section, RangeSetting<T> setting)
        where T : struct, IBinaryInteger<T> =>
        section.Text(setting) is not { } text ? null
        : T.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value) && setting.Allows(value) ? value
        : throw new ConfigurationException(setting.Name, text, $"use a whole number from {setting.Min} to {setting.Max}.");

    public static TimeSpan Read(this IConfigurationSection section, Setting<TimeSpan> setting) =>
        section.Text(setting) is not { } text ? setting.Default
        : Durations.TryParseSetting(text, out var value) && setting.Allows(value) ? value
        : throw new ConfigurationException(
            setting.Name, text,
            $"use a time from {Durations.Format(setting.Min)} to {Durations.Format(setting.Max)}, with one of the units ms, s, m, h and d.");

    /// <summary>One value with commas, or numbered values.</summary>
    public static List<string> List(this IConfigurationSection section, Setting setting)
    {
        var list = section.GetSection(setting.Key);
        List<string> items = [.. list.GetChildren().Where(child => child.Exists()).Select(child => child.Value ?? "")];
        if (list.Value is not null && items.Count > 0)
        {
            throw new ConfigurationException(setting.Name, list.Value, "it is set both as one value and as numbered values. Use one form.");
        }

        return list.Value is { } text
            ? [.. text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)]
            : items;
    }
}
