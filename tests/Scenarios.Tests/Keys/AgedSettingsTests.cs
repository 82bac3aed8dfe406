using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: settings that are older than the change log, one of them large, are loaded and followed. Method: a region of the aged cluster.</summary>
[Collection(Aged.Name)]
public sealed class AgedSettingsTests(AgedCluster aged)
{
    [Fact]
    public async Task Settings_older_than_the_log_are_loaded_and_followed()
    {
        using var settings = new ConfigurationManager();
        settings.AddQuicksilverConfiguration("old-settings", options =>
            (options.ConnectionString, options.StartTimeout) = ($"http://127.0.0.1:{aged.Cluster.HttpPort("eu")}", Eventually.Deadline));
        Assert.Equal("db1.example", settings["shop:database"]);
        await using var client = aged.Cluster.Connect("us");
        await client.Keyspace("old-settings").PutAsync("shop/database", "db2.example");
        await Eventually.TrueAsync(() => settings["shop:database"] == "db2.example", "the new setting", TestContext.Current.CancellationToken);
    }
}
