using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;

namespace Quicksilver.Configuration.Tests;

/// <summary>A provider of settings without a node. The test changes its rows, and hands it the states.</summary>
internal sealed class FedSettings : IDisposable
{
    private long _revision;

    public FedSettings(string[] prefixes, params (string Path, string? Value)[] earlier)
    {
        var builder = new ConfigurationBuilder().AddInMemoryCollection(earlier.Select(one => KeyValuePair.Create(one.Path, one.Value)));
        Earlier = builder.Build();
        var options = new QuicksilverConfigurationOptions { ConnectionString = ConnectionSettings.None };
        Array.ForEach(prefixes, options.Prefixes.Add);
        var plan = SourcePlan.In(Earlier, "fed", options) with { Logger = new App.Lines(Log) };
        Provider = new(plan, [], new(builder, new SettingsSource(plan, [])) { Root = Earlier });
    }

    public IConfigurationRoot Earlier { get; }

    public SettingsProvider Provider { get; }

    public ConcurrentQueue<string> Log { get; } = new();

    public RowSet Rows { get; set; } = new();

    public void Put(string key, string? text) => Rows.Put(new(key, text, ++_revision));

    public Applied Apply() => Provider.Apply(new("", _revision, Rows.Snapshot()) { IsTested = true });

    public void Dispose() => Provider.Dispose();
}
