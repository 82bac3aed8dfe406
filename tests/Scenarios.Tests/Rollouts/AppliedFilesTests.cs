using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: readers never see half of a <c>qs apply</c>. Method: applied at one region of the aged cluster, and followed at
/// the other.
/// </summary>
[Collection(Aged.Name)]
public sealed class AppliedFilesTests(AgedCluster aged)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private async Task ApplyAsync(string file, int start, string value)
    {
        await File.WriteAllLinesAsync(file, Enumerable.Range(start, 600).Select(i => $"k{i}={value}"), Stop);
        var run = await aged.Cluster.QsAsync("us", "apply", AgedCluster.OfConsul, file, "--format", "env", "--into", "applied/");
        Assert.True(run.ExitCode == 0, run.Errors);
        await aged.Cluster.LevelAsync("eu", Stop);
    }

    [Fact]
    public async Task Apply_of_900_puts_and_deletes_is_one_reload_and_one_answer_of_the_Consul_port()
    {
        using var directory = new TempDirectory();
        await ApplyAsync(directory.Sub("keys.env"), 0, "old");
        using var settings = new ConfigurationManager();
        settings.AddQuicksilverConfiguration(AgedCluster.OfConsul, options =>
        {
            (options.ConnectionString, options.StartTimeout) = ($"http://127.0.0.1:{aged.Cluster.HttpPort("eu")}", Eventually.Deadline);
            options.Prefixes.Add("applied/");
        });
        var reloads = 0;
        using var counting = ChangeToken.OnChange(((IConfiguration)settings).GetReloadToken, () => Interlocked.Increment(ref reloads));
        using var consul = new ConsulClient(aged.Cluster.ConsulPort("eu"));
        var blocked = consul.GetAsync($"applied/?recurse&index={(await consul.GetAsync("applied/?recurse")).Index}");

        // 300 deletes, 300 updates and 300 creates.
        await ApplyAsync(directory.Sub("keys.env"), 300, "new");

        var rows = JsonNode.Parse((await blocked).Body)!.AsArray();
        Assert.Equal(Enumerable.Range(300, 600).Select(i => $"applied/k{i} bmV3"), rows.Select(row => $"{row!["Key"]} {row["Value"]}"));
        await Eventually.TrueAsync(
            () => Volatile.Read(ref reloads) > 0 && settings["k0"] is null && settings["k899"] == "new", "the new settings", Stop);
        Assert.Equal((1, 600), (Volatile.Read(ref reloads), settings.AsEnumerable().Count(pair => pair.Value == "new")));
    }
}
