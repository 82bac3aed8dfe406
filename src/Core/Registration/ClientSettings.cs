using System.Globalization;
using Microsoft.Extensions.Configuration;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>
/// Reads the options of a client from the configuration. .NET's binder is not used: it ignores a single gateway, takes a deadline
/// of <c>1</c> for a day, and needs reflection.
/// </summary>
internal static class ClientSettings
{
    private const string Gateways = nameof(QuicksilverClientOptions.Gateways);

    private static readonly Dictionary<string, Action<QuicksilverClientOptions, string>> s_setters = new(StringComparer.OrdinalIgnoreCase)
    {
        [Gateways] = (options, text) => Array.ForEach(text.Split(',', StringSplitOptions.TrimEntries), options.Gateways.Add),
        ["ConnectionString"] = (options, text) => options.ConnectionString = text,
        ["Certificate"] = (options, text) => options.Certificate = text,
        ["CertificateKey"] = (options, text) => options.CertificateKey = text,
        ["Authorities"] = (options, text) => options.Authorities = text,
        ["Credentials"] = (options, text) => options.Credentials = text,
        ["TokenFile"] = (options, text) => options.TokenFile = text,
        ["Principal"] = (options, text) => options.Principal = text,
        ["InstanceName"] = (options, text) => options.InstanceName = text,
        ["Deadline"] = (options, text) => options.Deadline = ToTime(text),
        ["MinBackoff"] = (options, text) => options.MinBackoff = ToTime(text),
        ["ReturnAfter"] = (options, text) => options.ReturnAfter = ToTime(text),
        ["AllowStaleWhenCutOff"] = (options, text) => options.AllowStaleWhenCutOff = ToBoolean(text),
        ["DisableHealthChecks"] = (options, text) => options.DisableHealthChecks = ToBoolean(text),
        ["MergeCommits"] = (options, text) => options.MergeCommits = ToBoolean(text),
        ["MergeReads"] = (options, text) => options.MergeReads = ToBoolean(text),
        ["FollowLeader"] = (options, text) => options.FollowLeader = ToBoolean(text),
        ["SecondNode"] = (options, text) => options.SecondNode = ToBoolean(text),
        ["UseHttp"] = (options, text) => options.UseHttp = ToBoolean(text),
        ["UseFrames"] = (options, text) => options.UseFrames = ToBoolean(text),
        ["ReportState"] = (options, text) => options.ReportState = ToBoolean(text),
        ["ReportRequests"] = (options, text) => options.ReportRequests = ToBoolean(text),
    };

    /// <summary>Throws <see cref="InvalidOperationException"/> for an unknown name or an invalid value.</summary>
    public static void Bind(IConfigurationSection section, QuicksilverClientOptions options)
    {
        foreach (var setting in section.GetChildren())
        {
            if (!s_setters.TryGetValue(setting.Key, out var set))
            {
                throw new InvalidOperationException($"The setting {setting.Path} is unknown. There are: {string.Join(", ", s_setters.Keys)}.");
            }

            try
            {
                foreach (var text in ValuesOf(setting).Where(text => !string.IsNullOrEmpty(text)))
                {
                    set(options, text!);
                }
            }
            catch (FormatException e)
            {
                throw new InvalidOperationException($"The setting {setting.Path} is not valid: {e.Message}");
            }
        }
    }

    /// <summary>Copies the settings of the client, except those from a keyspace, whose writers must not be able to redirect it.</summary>
    public static IConfiguration WithoutKeyspaces(IConfiguration? configuration)
    {
        var providers = (configuration as IConfigurationRoot)?.Providers.Where(provider => provider is not IKeyspaceSettings).ToList();
        string? OwnValue(string key) => providers is null
            ? configuration![key]
            : providers.Select(provider => provider.TryGet(key, out var value) ? value : null).LastOrDefault(value => value is not null);

        // The whole configuration does not list the items that an array of a keyspace hides.
        IEnumerable<string> OwnChildren(string path) => providers is null
            ? configuration!.GetSection(path).GetChildren().Select(child => child.Key)
            : providers.SelectMany(provider => provider.GetChildKeys([], path)).Distinct(StringComparer.OrdinalIgnoreCase);
        IEnumerable<string> OwnPaths(string path) => OwnChildren(path).SelectMany(child => OwnPaths($"{path}:{child}")).Prepend(path);

        string[] sections = configuration is null ? [] : ["ConnectionStrings", "Quicksilver"];
        var own = sections.SelectMany(OwnPaths).Select(path => KeyValuePair.Create(path, OwnValue(path)));
        return new ConfigurationBuilder().AddInMemoryCollection(own.Where(setting => setting.Value is not null)).Build();
    }

    /// <summary>A single value, as in an environment variable, replaces the list of a file.</summary>
    private static string?[] ValuesOf(IConfigurationSection setting)
    {
        string?[] items = [.. setting.GetChildren().Select(item => item.Value)];
        if (items.Length == 0 || !string.IsNullOrEmpty(setting.Value))
        {
            return [setting.Value];
        }

        return setting.Key.Equals(Gateways, StringComparison.OrdinalIgnoreCase) ? items : throw new FormatException("write a single value.");
    }

    private static bool ToBoolean(string text) => bool.TryParse(text, out var value) ? value : throw new FormatException("write true or false.");

    private static TimeSpan ToTime(string text)
    {
        var isValid = text.Contains(':', StringComparison.Ordinal)
            ? TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var time)
            : Durations.TryParse(text, out time);
        return isValid ? time : throw new FormatException("write a time such as 00:00:05, 5s or 500ms.");
    }
}
