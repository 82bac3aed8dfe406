using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// What <see cref="UpgradeStageTests"/> checks of bulk transactions, in the order of an upgrade. All keys of the list have one value, so a
/// mixture shows in a count of the values.
/// </summary>
/// <param name="isAtLimit">False for one key more than an ordinary transaction can change, with short values.</param>
internal sealed class ListStages(MixedCluster mixed, ReleasedBuild old, string replica, bool isAtLimit)
{
    private const string Keyspace = "list";

    private int Keys => isAtLimit ? Limits.MaxBulkMutations : Limits.MaxMutations + 1;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>The hub runs today's build, and the replica does not.</summary>
    public async Task AnOldReplicaPreventsTheUpgradeAsync()
    {
        Assert.Contains($"\n{replica} runs version 0.7.0. Upgrade it.", await QsAsync(old, 1, "hub", "upgrade"), StringComparison.Ordinal);

        await using var client = mixed.Cluster.Connect(Eventually.Deadline, "hub-0");
        await client.Catalog.CreateAsync(Keyspace, cancellation: Stop);
        await client.Keyspace(Keyspace).PutAsync(KeyOf(0), "first", cancellation: Stop);
        var (said, revisions) = await ImportAsync("old");
        Assert.Contains("in several transactions, because the hub is below feature level 10", said, StringComparison.Ordinal);
        Assert.True(revisions > 1);
    }

    /// <summary>All nodes run today's build. The hub knows the embedded replica only from the report of its region.</summary>
    public async Task AnOldEmbeddedReplicaPreventsTheUpgradeAsync()
    {
        await using var embedded = await StartReaderAsync(isEmbedded: true);
        var said = await QsAsync(null, 1, "hub", "upgrade");
        Assert.Contains($"shop-0, an embedded replica that pulls from {replica}, runs version 0.7", said, StringComparison.Ordinal);
        Assert.Equal(FeatureLevels.Baseline, (await mixed.Cluster.StatusAsync(await mixed.Cluster.LeaderAsync(Stop), Stop)).FeatureLevel);
    }

    public Task TheEmbeddedReplicaIsForgottenAsync() => Eventually.TrueAsync(
        async () => (await mixed.Cluster.StatusAsync(replica, Stop)).OldDownstreams is null, "the end of the old replica's session", Stop);

    /// <summary>The hub is upgraded, and the embedded replica comes back as it was.</summary>
    public async Task OldProgramsHaveTheOldListOrTheNewOneAsync()
    {
        var starting = (Embedded: StartReaderAsync(isEmbedded: true), Client: StartReaderAsync(isEmbedded: false));
        await using var embedded = await starting.Embedded;
        await using var reader = await starting.Client;
        await QsAsync(old, 0, "backup", mixed.Cluster.Sub("backup"));

        Assert.Equal(1, (await ImportAsync("new")).Revisions);

        await reader.WaitForOutputAsync($"table: {Keys} new", Stop);
        await reader.WaitForOutputAsync("watch: TooOld", Stop);
        Assert.Equal([$"table: {Keys} {ValueOf("old")}", $"table: {Keys} {ValueOf("new")}"], LinesOf(reader, "table: "));
        Assert.Equal(["watch: Progress", "watch: TooOld"], LinesOf(reader, "watch: "));

        var status = await QsAsync(null, 0, "status");
        Assert.Matches("shop-0, an embedded replica .* runs version 0.7.* first bulk transaction", status.ReplaceLineEndings(" "));
        await QsAsync(old, 0, "backup", mixed.Cluster.Sub("backup"));
        await embedded.Input.WriteLineAsync("afterwards");
        await embedded.Input.FlushAsync(Stop);
        await embedded.WaitForOutputAsync($"afterwards: {Keys} old", Stop);
        Assert.Equal([$"table: {Keys} {ValueOf("old")}"], LinesOf(embedded, "table: "));
    }

    /// <summary>Ends the cluster. The bulk transaction is in a file of changes, which the old job has copied without reading it.</summary>
    public async Task TheOldJobsBackupRestoresTheNewListAsync()
    {
        var nodes = mixed.Cluster.Nodes;
        await Task.WhenAll(nodes.Layout.Nodes.Select(node => nodes.KillAsync(node.Node, Stop)));
        Directory.Delete(nodes.DataOf("hub-0"), recursive: true);
        Assert.Single(Directory.GetFiles(mixed.Cluster.Sub("backup"), "state-*"));
        await using (var qs = ChildProcess.Start("Quicksilver.Cli", "qs", ["restore", mixed.Cluster.Sub("backup"), nodes.DataOf("hub-0")]))
        {
            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        }

        mixed.Start("hub-0", null);
        await nodes.ReadyAsync(["hub-0"], ChildProcess.Limit, Stop);
        await ReadAsync("new");
    }

    private static string KeyOf(int number) => $"k{number:000000}";

    private string ValueOf(string version) =>
        version.PadRight(isAtLimit ? (Limits.MaxBulkBytes / Keys) - KeyOf(0).Length : 0, '.');

    private static IEnumerable<string> LinesOf(ChildProcess reader, string start) =>
        reader.Output.Split('\n').Where(line => line.StartsWith(start, StringComparison.Ordinal)).Distinct();

    private async Task<ChildProcess> StartReaderAsync(bool isEmbedded)
    {
        string[] data = isEmbedded ? [mixed.Cluster.Sub("shop-0")] : [];
        var reader = old.Start("reader", [mixed.Cluster.Nodes[replica].Gateway, Keyspace, .. data]);
        try
        {
            await reader.WaitForOutputAsync($"table: {Keys} old", Stop);
            await reader.WaitForOutputAsync("watch: Progress", Stop);
            return reader;
        }
        catch
        {
            await reader.DisposeAsync();
            throw;
        }
    }

    /// <returns>What <c>qs</c> has said, and at how many revisions the keys have changed.</returns>
    private async Task<(string Said, int Revisions)> ImportAsync(string value)
    {
        var file = mixed.Cluster.Sub($"{value}.ndjson");
        var lines = Enumerable.Range(0, Keys).Select(i => $$"""{"key":"{{KeyOf(i)}}","value":"{{ValueOf(value)}}"}""");
        await File.WriteAllLinesAsync(file, lines, Stop);
        return (await QsAsync(null, 0, "import", Keyspace, file), await ReadAsync(value));
    }

    /// <returns>The number of revisions that the rows have.</returns>
    private async Task<int> ReadAsync(string value)
    {
        await using var client = mixed.Cluster.Connect(Eventually.Deadline, "hub-0");
        var rows = await client.Keyspace(Keyspace).ScanAsync(new() { PageSize = 5_000, Read = Client.ReadOptions.Linearizable }, Stop)
            .ToListAsync(Stop);
        Assert.Equal([KeyValuePair.Create(ValueOf(value), Keys)], rows.CountBy(row => row.Entry.Text));
        return rows.DistinctBy(row => row.Entry.Revision).Count();
    }

    private async Task<string> QsAsync(ReleasedBuild? build, int code, params string[] args)
    {
        await using var qs = mixed.StartQs(build, "hub-0", [.. args, "--timeout", "60"]);
        Assert.True(await qs.WaitAsync(Stop) == code, $"qs {string.Join(' ', args)} ended with {qs.ExitCode}: {qs.Output}{qs.Errors}");
        return qs.Output + qs.Errors;
    }
}
