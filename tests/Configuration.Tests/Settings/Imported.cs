using System.Text;
using Microsoft.Extensions.Configuration;
using Quicksilver.Cli.Import;
using Quicksilver.Core;

namespace Quicksilver.Configuration.Tests;

/// <summary>A file as qs import reads it, and the settings that the provider makes of those keys. No node is between them.</summary>
internal sealed class Imported
{
    private readonly List<ReadRecord> _records;

    public Imported(ImportFormat format, string text, string into = "", string fileName = "", string prefix = "")
    {
        using var file = new MemoryStream(Encoding.UTF8.GetBytes(text));
        _records = [.. RecordReader.ReadAsync(file, format, new(into, fileName, prefix), default).ToBlockingEnumerable()
            .Select(read => RecordReader.Below(Encoding.UTF8.GetBytes(into), read))];
        foreach (var read in _records.Where(read => read.Record is not null))
        {
            Keys[read.Record!.Key.ToString()] = TextFile.TextOf(read.Record.Value)!;
        }
    }

    public SortedDictionary<string, string> Keys { get; } = new(ByteOrder.Instance);

    public string[] Warnings => [.. _records.SelectMany(read => read.Warnings).Select(warning => $"{warning.Number}: {warning.Text}")];

    public string[] Problems => [.. _records.Where(read => read.Problem is not null).Select(read => $"{read.Number}: {read.Problem}")];

    public static IConfigurationRoot ByMicrosoft(string json) =>
        new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json))).Build();

    public static IConfigurationRoot SettingsOf(IEnumerable<KeyValuePair<string, string>> keys, params string[] prefixes)
    {
        var options = new QuicksilverConfigurationOptions { ConnectionString = "http://127.0.0.1:1" };
        Array.ForEach(prefixes, options.Prefixes.Add);
        var plan = SourcePlan.Of("imported", options, new ConfigurationBuilder());
        var map = SettingsMap.Of(plan).With(plan, [.. keys.Select(key => ((Row?)null, (Row?)new Row(key.Key, key.Value, 1)))]);
        Assert.Empty(map.Faults);
        return new ConfigurationRoot([new Provider(map)]);
    }

    public IConfigurationRoot Settings(params string[] prefixes) => SettingsOf(Keys, prefixes);

    /// <summary>The two calls that <see cref="SettingsProvider"/> forwards, without its watch.</summary>
    private sealed class Provider(SettingsMap map) : ConfigurationProvider
    {
        public override bool TryGet(string key, out string? value) => map.TryGet(key, out value, out _);

        public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath) =>
            map.GetChildKeys(earlierKeys, parentPath);
    }
}
