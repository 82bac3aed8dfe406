using System.Globalization;
using System.Reflection;
using Quicksilver.Model;

namespace Quicksilver.Architecture.Tests.Reference;

/// <summary>docs/reference/settings.md, from <see cref="KnownSettings"/> and its comments.</summary>
internal static class SettingPage
{
    public static Page Write()
    {
        var page = new Page(
            "Settings of a node",
            "All keys are below `Quicksilver`, and sizes are given in bytes. [Configuration](../configuration.md) shows how to set them.");
        var rows =
            from declared in typeof(KnownSettings).GetFields().OrderBy(field => field.MetadataToken)
            from setting in declared.GetValue(null) switch { Setting one => [one], Setting[] several => several, _ => [] }
            group Row(setting, declared) by setting.Key.Split(':') is [var section, _] ? section : "Node";
        foreach (var section in rows)
        {
            page.Add($"## {section.Key}").Table(["key", "default", "range", "meaning"], section);
        }

        return page;
    }

    private static string[] Row(Setting setting, FieldInfo declared)
    {
        var isBytes = setting.Key.Contains("Bytes", StringComparison.Ordinal);
        object? Value(string name) => setting.GetType().GetProperty(name)?.GetValue(setting);
        var usual = Value("Default") switch
        {
            long bytes when isBytes => string.Create(CultureInfo.InvariantCulture, $"{bytes} ({Page.Quantity(bytes, isBytes)})"),
            int number => number.ToString(CultureInfo.InvariantCulture),
            { } value => Page.Quantity(value, isBytes),
            null => setting is SwitchSetting ? "`false`" : Page.Comment(declared, "value") ?? "none",
        };
        var range = setting is SwitchSetting ? "`true`, `false`"
            : Value("Min") is { } least ? $"{Page.Quantity(least, isBytes)} to {Page.Quantity(Value("Max")!, isBytes)}"
            : Page.Comment(declared, "remarks") ?? "";
        return [$"`{setting.Key}`", usual, range, Page.Summary(declared)];
    }
}
