using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: the limits on deletions hold for a job that cannot count the keys. Method: a secured cluster.</summary>
public sealed class LimitedImportTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    [Fact]
    public async Task A_share_that_cannot_be_counted_is_refused_with_advice_that_works()
    {
        await cluster.QsAsync("keyspace create bans");
        await cluster.QsAsync($"access add job --read bans/p/ --write bans/p/ --output {cluster.PathOf("job.key")}");
        await cluster.QsAsync($"access add writer --write bans/p/ --output {cluster.PathOf("writer.key")}");
        await ImportAsync("job", 40, "", ExitCodes.Ok);

        const string Past = "2020-01-01T00:00Z";
        Assert.Contains("as in --max-delete 40", await ImportAsync("job", 40, Past, ExitCodes.Guarded), StringComparison.Ordinal);
        Assert.Contains("--prefix", await ImportAsync("job", 2, Past, ExitCodes.Guarded, "--max-delete", "50%"), StringComparison.Ordinal);
        await ImportAsync("job", 2, Past, ExitCodes.Ok, "--max-delete", "50%", "--prefix", "p/");
        await ImportAsync("job", 40, Past, ExitCodes.Guarded, "--max-delete", "37");
        var blind = await ImportAsync("writer", 40, Past, ExitCodes.Ok, "--max-delete", "40");
        Assert.Contains("Sent 40 deletions of keys that may not have existed", blind, StringComparison.Ordinal);
    }

    private async Task<string> ImportAsync(string job, int rows, string end, int code, params string[] options)
    {
        var file = cluster.PathOf("bans.csv");
        await File.WriteAllLinesAsync(
            file, ["key,end", .. Enumerable.Range(0, rows).Select(i => $"p/{i},{end}")], TestContext.Current.CancellationToken);
        var run = await QsRun.StartAsync(
        [
            "import", "bans", file, "--expires-column", "end", .. options,
            "--gateway", $"127.0.0.1:{cluster.Live.HttpPort("hub")}", "--credentials", cluster.PathOf($"{job}.key"), "--timeout", "60",
        ]);
        Assert.True(run.ExitCode == code, run.Errors);
        return run.Output + run.Errors;
    }
}
