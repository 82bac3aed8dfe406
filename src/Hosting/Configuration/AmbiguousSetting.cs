using System.Net;
using System.Net.Sockets;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Refuses a value that .NET would read as something else than its writer may have meant.</summary>
internal static class AmbiguousSetting
{
    /// <summary>Throws <see cref="ConfigurationException"/>, which has nothing of a value that may be secret.</summary>
    /// <param name="key">Below the section.</param>
    public static void Refuse(string key, string text)
    {
        var (name, setting) = ($"{SettingsReader.SectionName}:{key}", KnownSettings.ByKey.GetValueOrDefault(key));
        if (setting is Setting<TimeSpan> && Durations.MeaningIfAmbiguous(text) is { } meaning && Durations.TryParseSetting(text, out var time))
        {
            throw new ConfigurationException(
                name, text, $"a time needs one of the units ms, s, m, h and d. For {meaning}, write {Durations.Format(time)}.");
        }

        if (setting is AddressSetting && IPAddress.TryParse(text, out var address)
            && address.AddressFamily == AddressFamily.InterNetwork && address.ToString() != text)
        {
            throw new ConfigurationException(name, text, $"that would be {address}. Write four numbers without leading zeros.");
        }

        if (text.Contains(TextFile.Undecodable))
        {
            throw new ConfigurationException(name, "...", "it has the character U+FFFD, which stands for invalid bytes. Save the file as UTF-8.");
        }

        // A list may have each item on a line of its own.
        if ((setting is ListSetting ? text.Split(',', StringSplitOptions.TrimEntries) : [text]).Any(item => item.Any(char.IsControl)))
        {
            throw new ConfigurationException(
                name, "...", @"it has a control character, such as a tab or a line end. Remove it; in JSON, write a backslash as \\.");
        }
    }
}
