using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Scenarios.Tests.Readers.ReaderCluster;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>
/// Goal: no table, setting or flag takes a part of a first load or undelete for the whole, and other readers are not held. Method: real
/// readers in a region, beside loads that stop halfway.
/// </summary>
public sealed class UnfinishedLoadTests(ReaderCluster cluster) : IClassFixture<ReaderCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Live => cluster.Live;

    [Fact]
    public async Task Readers_keep_their_keys_until_an_interrupted_undelete_is_repeated()
    {
        await cluster.CreateAsync("undeleted");
        await using var app = await StartAppAsync("undeleted", cluster["us"], cluster["us-1"]);
        await using var admin = Live.Connect("hub");
        await admin.Catalog.DeleteAsync("undeleted", Stop);
        await app.KeepsAsync("old", "does not exist");

        var interruption = new OnPage(() => throw new OperationCanceledException());
        var stopped = await Assert.ThrowsAsync<QuicksilverException>(
            async () => await admin.Catalog.UndeleteAsync("undeleted", null, interruption, Stop));
        Assert.Contains("accept-load undeleted", stopped.Message, StringComparison.Ordinal);
        await app.KeepsAsync("old", "The undelete of keyspace 'undeleted' is unfinished");

        using var http = new HttpClient();
        using var user = new StringContent("""{"context":{"targetingKey":"ada"}}""", Encoding.UTF8, "application/json");
        foreach (var flags in new[] { "flags", "flags/checkout" })
        {
            using var answer = await http.PostAsync(new Uri($"{Live.UrlOf("hub")}/flags/undeleted/ofrep/v1/evaluate/{flags}"), user, Stop);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.StatusCode);
            Assert.Contains("is unfinished", await answer.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
        }

        // Neither a write nor an import completes an undelete.
        await admin.Keyspace("undeleted").ReplaceAsync([Mutation.Put("other", "1")], new() { KeepMissing = true }, Stop);
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(async () => await admin.Keyspace("undeleted")
            .WatchAsync(new() { WithInitialState = true, Trouble = e => throw e }, Stop).FirstAsync(Stop));
        Assert.Contains("is unfinished", refusal.Message, StringComparison.Ordinal);

        await Live.RunAsync("keyspace undelete undeleted");
        await app.ServesAsync("old");
        await Live.EqualAsync("us", Stop);
    }

    [Theory]
    [InlineData("same", "list/", "list/", false, true)]
    [InlineData("narrower", "list/", "list/a", true, true)]
    [InlineData("whole", "", "list/", true, true)]
    [InlineData("wider", "list/", "", false, true)]
    [InlineData("wider-with-other", "list/", "", true, false)]
    [InlineData("beside", "list/", "o", false, false)]
    public async Task A_load_holds_the_tables_that_follow_no_other_key(
        string name, string loaded, string followed, bool hasOther, bool isHeld)
    {
        await using var client = Live.Connect("eu");
        await client.Catalog.CreateAsync(name, cancellation: Stop);
        var keys = client.Keyspace(name);
        await keys.PutAsync(hasOther ? "other" : "other-gone", "1", cancellation: Stop);
        var before = (await keys.DeleteAsync("other-gone", cancellation: Stop)).Revision;
        await using var table = await keys.OpenTableAsync<int>(new() { Prefix = followed, StartTimeout = Eventually.Deadline }, Stop);
        await table.WaitForAsync(before, Stop);

        Assert.True(await new LoadMark(keys, Encoding.UTF8.GetBytes(loaded)).BeginAsync(Stop));
        var batch = await keys.PutAsync("list/a", "1", cancellation: Stop);
        if (!isHeld)
        {
            await table.WaitForAsync(batch.Revision, Stop);
            Assert.Null(table.Problem);
            return;
        }

        await table.SaysAsync("is unfinished");
        Assert.Empty(table.Current);
        await Live.RunAsync($"keyspace accept-load {name}{(loaded.Length > 0 ? $" --prefix {loaded}" : "")}");
        await table.HasAsync("list/a", 1);
    }

    [Fact]
    public async Task A_watch_that_resumes_before_a_finished_load_ends_and_one_of_changes_gets_the_batches()
    {
        await using var client = Live.Connect("eu");
        await client.Catalog.CreateAsync("resumed", cancellation: Stop);
        var keys = client.Keyspace("resumed");
        await using var changes = keys.WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        await changes.MoveNextAsync();
        var cursor = changes.Current.Cursor;
        var earlier = await keys.DeleteAsync("earlier", cancellation: Stop);
        var mark = new LoadMark(keys, default);
        await mark.BeginAsync(Stop);
        var batch = await keys.PutAsync("a", "1", cancellation: Stop);
        await mark.EndAsync(Stop);

        var resumed = await keys.WatchAsync(new() { From = cursor }, Stop)
            .Where(one => one is not WatchEvent.Progress).Take(2).ToListAsync(Stop);
        Assert.Equal(earlier.Revision, Assert.IsType<WatchEvent.Changed>(resumed[0]).Revision);
        Assert.IsType<WatchEvent.TooOld>(resumed[1]);
        while ((changes.Current as WatchEvent.Changed)?.Revision != batch.Revision)
        {
            Assert.True(await changes.MoveNextAsync());
        }

        Assert.Equal(CommitStatus.Unchanged, (await LoadMark.RemoveAllAsync(keys, default, Stop)).Status);
    }

    [Fact]
    public async Task A_table_of_an_embedded_replica_waits_too()
    {
        await cluster.CreateAsync("embedded");
        using var directory = new TempDirectory();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddQuicksilverReplica(options =>
        {
            (options.NodeId, options.Region) = ("web-0", "eu");
            (options.DataDirectory, options.StartTimeout) = (directory.Path, Eventually.Deadline);
            options.Upstreams.Add(Live.Gateway("hub"));
            options.Keyspaces.Add("embedded");
        });
        builder.Services.AddQuicksilverTable<string>("embedded", table => table.StartTimeout = Eventually.Deadline);
        using var host = builder.Build();
        await host.StartAsync(Stop);
        var table = host.Services.GetRequiredService<ITable<string>>();
        await using var admin = Live.Connect("hub");
        await admin.Catalog.DeleteAsync("embedded", Stop);

        var wait = new OnPage(() => Eventually.TrueAsync(
            () => table.Problem?.Contains("is unfinished", StringComparison.Ordinal) == true, "a table that waits", Stop,
            found: () => $"{table.Problem}").GetAwaiter().GetResult());
        var result = await admin.Catalog.UndeleteAsync("embedded", null, wait, Stop);
        Assert.Equal((3, true), (table.Current.Count, result.IsAtomicForTables));
        await Eventually.TrueAsync(() => table.Problem is null && table.Current.Revision > result.DeletedAt, "a current table", Stop);
        await host.StopAsync(Stop);
    }

    [Fact]
    public async Task An_undelete_is_one_revision_and_keeps_the_key_of_another_writer()
    {
        await using var client = Live.Connect("hub");
        await client.Catalog.CreateAsync("rows", cancellation: Stop);
        var keys = client.Keyspace("rows");
        await keys.CommitAsync([], [.. Enumerable.Range(0, 1_500).Select(i => Mutation.Put($"k{i}", "old"))], cancellation: Stop);
        await client.Catalog.DeleteAsync("rows", Stop);

        var race = new OnPage(() => keys.PutAsync("k7", "new", cancellation: Stop).AsTask().GetAwaiter().GetResult());
        var result = await client.Catalog.UndeleteAsync("rows", null, race, Stop);

        Assert.Equal((1_499, 1, 1, true), (result.Keys, result.ExistingKeys, result.Transactions, result.IsAtomicForTables));
        var rows = await keys.ScanAsync(cancellation: Stop).ToListAsync(Stop);
        Assert.Single(rows.Where(row => row.Entry.Text == "old").DistinctBy(row => row.Entry.Revision));
        Assert.Equal("new", (await keys.GetAsync("k7", cancellation: Stop))!.Text);
    }

    [Fact]
    public async Task A_rollout_does_not_start_with_a_part_of_a_load()
    {
        await cluster.CreateAsync("staged");
        await cluster.StageAsync("staged", "--ring eu");
        await using var client = Live.Connect("hub");
        var mark = new LoadMark(client.Keyspace("staged.next"), "list/"u8.ToArray());
        await mark.BeginAsync(Stop);
        await client.Keyspace("staged.next").PutAsync("list/a", "1", cancellation: Stop);
        Task<RolloutState> ReachesAsync(RolloutPhase phase) => Eventually.AnswerAsync(
            () => new RolloutClient(client).ReadAsync("staged", ReadOptions.Linearizable, Stop), $"{phase}", Stop,
            now => now.Phase == phase);

        Assert.Contains("was unfinished", (await ReachesAsync(RolloutPhase.Held)).Reason, StringComparison.Ordinal);
        Assert.Null(await client.Keyspace("staged.ring1").GetAsync("list/a", ReadOptions.Linearizable, Stop));

        await mark.EndAsync(Stop);
        await Live.RunAsync("rollout resume staged");
        await ReachesAsync(RolloutPhase.Baking);
    }

    /// <summary>Runs when an undelete has created its keyspace, and has written no key yet.</summary>
    private sealed class OnPage(Action action) : IProgress<long>
    {
        public void Report(long value) => action();
    }
}
