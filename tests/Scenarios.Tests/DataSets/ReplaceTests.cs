using System.Security.Cryptography;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a replacement writes all differences and nothing else. Method: lists against a cluster, and the hub's rows afterwards.</summary>
public sealed class ReplaceTests(SharedCluster shared) : IAsyncLifetime
{
    private readonly QuicksilverClient _client = shared.Cluster.Connect("eu");
    private readonly string _name = $"replaced-{RandomNumberGenerator.GetHexString(16, lowercase: true)}";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private IKeyspace Keys => _client.Keyspace(_name);

    public async ValueTask InitializeAsync() => await _client.Catalog.CreateAsync(_name);

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    internal static Dictionary<string, string> Rows(int count, string value = "v") => Enumerable.Range(0, count).ToDictionary(i => $"k{i}", _ => value);

    internal static async Task<List<Row>> StoredAsync(IKeyspace keys) =>
        await keys.ScanAsync(new() { Read = ReadOptions.Linearizable }, Stop).ToListAsync(Stop);

    internal static async Task AssertHasAsync(IKeyspace keys, Dictionary<string, string> rows) => Assert.Equal(
        string.Join(' ', rows.OrderBy(row => row.Key, StringComparer.Ordinal).Select(row => $"{row.Key}={row.Value}")),
        string.Join(' ', (await StoredAsync(keys)).Select(row => $"{row.Key}={row.Entry.Text}")));

    [Fact]
    public async Task A_few_differences_are_one_transaction_as_the_dry_run_has_said()
    {
        var rows = Rows(20_000);
        var first = await Keys.ReplaceAsync(rows, cancellation: Stop);
        Assert.Equal((20_000, true), (first.Added, first.IsAtomic));
        (rows["k1"], rows["k19999"], rows["new"]) = ("a", "b", "c");
        rows.Remove("k7");

        foreach (var isDry in new[] { true, false })
        {
            var result = await Keys.ReplaceAsync(rows, new() { DryRun = isDry }, Stop);
            Assert.Equal((1, 2, 1, 19_997, true), (result.Added, result.Changed, result.Deleted, result.Unchanged, result.IsAtomic));
            Assert.Equal("new k1 k19999 k7", string.Join(' ', result.AddedKeys.Concat(result.ChangedKeys).Concat(result.DeletedKeys)));
            var written = (await StoredAsync(Keys)).Select(row => row.Entry.Revision).Where(revision => revision > first.Revision);
            Assert.Equal(Enumerable.Repeat(result.Revision, isDry ? 0 : 3), written);
        }

        Assert.Equal(20_000, (await Keys.ReplaceAsync(rows, cancellation: Stop)).Unchanged);
        await AssertHasAsync(Keys, rows);
    }

    [Theory]
    [InlineData("empty", "no rows")]
    [InlineData("repeated", "Row 1001 repeats the key 'k3'")]
    [InlineData("outside", "does not start with the prefix")]
    [InlineData("deletion", "not a put")]
    [InlineData("broken", "The database is gone")]
    public async Task Bad_input_changes_nothing(string kind, string message)
    {
        await Keys.ReplaceAsync(Rows(2_000), cancellation: Stop);
        var failure = await Assert.ThrowsAnyAsync<Exception>(() => Keys.ReplaceAsync(kind == "empty" ? [] : Read(), new() { Prefix = "k" }, Stop));
        Assert.Contains(message, failure.Message, StringComparison.Ordinal);
        await AssertHasAsync(Keys, Rows(2_000));

        IEnumerable<Mutation> Read()
        {
            foreach (var key in Rows(1_000).Keys)
            {
                yield return Mutation.Put(key, "new");
            }

            yield return kind switch
            {
                "repeated" => Mutation.Put("k3", "new"),
                "outside" => Mutation.Put("x", "new"),
                "deletion" => Mutation.Delete("k1500"),
                _ => throw new IOException("The database is gone."),
            };
        }
    }

    [Fact]
    public async Task Metadata_times_to_live_and_large_values_are_compared()
    {
        var large = new byte[Limits.MaxValueBytes + 1];
        var renewed = Mutation.Put("renewed", "v", timeToLive: TimeSpan.FromDays(1));
        await Keys.CommitAsync(
            [], [Mutation.Put("large", large), Mutation.Put("meta", "v", "a"), renewed, Mutation.Put("stays", "v", null, TimeSpan.FromDays(1))],
            cancellation: Stop);
        Mutation[] rows = [Mutation.Put("large", large), Mutation.Put("meta", "v", "b"), renewed, Mutation.Put("stays", "v")];
        Assert.Equal("meta renewed stays", string.Join(' ', (await Keys.ReplaceAsync(rows, cancellation: Stop)).ChangedKeys));
    }

    [Theory]
    [InlineData(true, "changed")]
    [InlineData(true, "v")]
    [InlineData(false, "changed")]
    [InlineData(false, "v")]
    public async Task Writes_of_others_between_the_comparison_and_the_commit_are_taken_back(bool isEarly, string last)
    {
        var rows = Rows(9_000);
        await Keys.ReplaceAsync(rows, cancellation: Stop);
        rows["k8999"] = last;
        await using var other = shared.Cluster.Connect("hub");
        var interference = new Lazy<Task>(() => other.Keyspace(_name).CommitAsync(
            [], [Mutation.DeletePrefix("k100"), Mutation.Put("k1", "other"), Mutation.Delete("k2"), Mutation.Put("extra", "other")],
            cancellation: Stop).AsTask());
        var keys = InterceptedKeyspace.Of(Keys, async commit =>
        {
            await interference.Value;
            return await commit();
        });

        var result = await keys.ReplaceAsync(ReadAsync(), cancellation: Stop);
        await AssertHasAsync(Keys, rows);
        Assert.Equal((isEarly || last == "v", 9_000), (result.IsAtomic, result.Added + result.Changed + result.Unchanged));

        async IAsyncEnumerable<Mutation> ReadAsync()
        {
            foreach (var (key, value) in rows)
            {
                yield return Mutation.Put(key, value);
            }

            await (isEarly ? interference.Value : Task.CompletedTask);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_key_that_changes_after_the_scan_and_before_its_row_is_written(bool deletesPrefix)
    {
        var rows = Rows(6_000);
        await Keys.ReplaceAsync(rows, cancellation: Stop);
        await using var importer = new Importer(Keys, new() { IsReplacement = true, List = new() { BatchRows = 2_000 } }, Stop);
        foreach (var (line, (key, value)) in rows.Index())
        {
            if (line == 2_000)
            {
                await importer.FlushAsync();
                var deletion = deletesPrefix ? Mutation.DeletePrefix("k4000") : Mutation.Delete("k4000");
                await Keys.CommitAsync([], [deletion, Mutation.Put("k5000", "other"), Mutation.Put("extra", "other")], cancellation: Stop);
            }

            importer.Keys.Add(key, isImported: true);
            await importer.AddAsync(new(Mutation.Put(key, value), line));
        }

        await importer.CheckAsync();
        await importer.FinishAsync();
        await AssertHasAsync(Keys, rows);
        Assert.Equal(3, importer.Tally.Written);
    }

    [Fact]
    public async Task A_paused_region_does_not_hide_a_needed_write()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await cluster.RunAsync("keyspace create rows");
        await using var hub = cluster.Connect("hub");
        await hub.Keyspace("rows").ReplaceAsync(Rows(3_000), cancellation: Stop);
        await cluster.LevelAsync("eu", Stop);
        Assert.Equal(0, (await cluster.QsAsync("eu", "replication", "pause", "--region", "eu", "--for", "30m")).ExitCode);
        await cluster.RunAsync("put rows k1500 other", "put rows extra other");

        await using var eu = cluster.Connect("eu");
        Assert.Equal("v", (await eu.Keyspace("rows").GetAsync("k1500", cancellation: Stop))?.Text);
        await eu.Keyspace("rows").ReplaceAsync(Rows(3_000), cancellation: Stop);
        await AssertHasAsync(hub.Keyspace("rows"), Rows(3_000));
    }

    [Fact]
    public async Task A_guard_counts_the_deletions_of_all_parts()
    {
        await Keys.ReplaceAsync(Rows(12_000), cancellation: Stop);
        await shared.Cluster.RunAsync($"guard set {_name} --deletes 11000 --yes");
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => Keys.ReplaceAsync(Rows(1, "new"), new() { MaxDeletePercent = 100 }, Stop));
        Assert.Equal((QuicksilverErrorCode.GuardRefused, WriteOutcome.NotCommitted), (refusal.Code, refusal.Outcome));
        await AssertHasAsync(Keys, Rows(12_000));

        Assert.Equal(11_999, (await Keys.ReplaceAsync(Rows(1, "new"), new() { OverrideGuard = true }, Stop)).Deleted);
    }

    [Fact]
    public async Task A_dry_run_fails_as_the_real_run_does_also_through_a_decorator()
    {
        await Keys.ReplaceAsync(Rows(10), cancellation: Stop);
        await shared.Cluster.RunAsync($"guard set {_name} --deletes 2 --yes");
        var real = await Assert.ThrowsAsync<QuicksilverException>(() => Keys.ReplaceAsync(Rows(7), cancellation: Stop));
        foreach (var keys in new[] { Keys, InterceptedKeyspace.Of(Keys, commit => commit()) })
        {
            var dry = await Assert.ThrowsAsync<QuicksilverException>(() => keys.ReplaceAsync(Rows(7), new() { DryRun = true }, Stop));
            Assert.Equal((real.Code, real.Reasons), (dry.Code, dry.Reasons));
            Assert.All([real, dry], e => Assert.Matches("3 keys would be deleted at once, more than 2", e.Message));
        }
    }

    [Fact]
    public async Task The_limit_of_a_job_includes_keys_that_another_writer_adds_at_the_last_moment()
    {
        await Keys.ReplaceAsync(Rows(3), cancellation: Stop);
        var raced = InterceptedKeyspace.Of(Keys, async commit =>
        {
            await Keys.PutAsync("late", "v", cancellation: Stop);
            return await commit();
        });
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => raced.ReplaceAsync(Rows(2), new() { MaxDeletes = 1 }, Stop));
        Assert.Equal((QuicksilverErrorCode.GuardRefused, WriteOutcome.Committed), (refusal.Code, refusal.Outcome));
        await AssertHasAsync(Keys, new(Rows(2)) { ["late"] = "v" });
    }

    [Theory]
    [InlineData("tenant/1", "tenant/1/sale", "tenant/10/sale", true)]
    [InlineData("tenant/1", "tenant/1", "tenant/11", true)]
    [InlineData("shop", "shop:a", "shop-eu:a", true)]
    [InlineData("café", "café/a", "cafés/a", true)]
    [InlineData("tenant/1", "tenant/1/sale", "tenant/1/jobs", false)]
    [InlineData("tenant/1", "tenant/1/sale", "tenant/1", false)]
    [InlineData("tenant/", "tenant/1/sale", "tenant/10/sale", false)]
    [InlineData("t/acme", "t/acme", "t/acme-eu/a", true)]
    [InlineData("shop.com", "shop.com/a", "shop.com.au", true)]
    [InlineData("shop.com", "shop.com/a", "shop.com:8443/a", true)]
    [InlineData("app", "app__a", "app_eu__a", true)]
    [InlineData("app", "app.a", "app.b/c", false)]
    [InlineData("sku", "sku17", "sku28", false)]
    public async Task A_replacement_is_refused_only_if_it_would_delete_a_neighbour(string prefix, string key, string other, bool isNeighbour)
    {
        await Keys.PutAsync(other, "v", cancellation: Stop);
        Mutation[] rows = [Mutation.Put(key, "v")];
        foreach (var isDry in new[] { true, false })
        {
            var failure = await Record.ExceptionAsync(() => Keys.ReplaceAsync(rows, new() { Prefix = prefix, DryRun = isDry }, Stop));
            Assert.Equal(isNeighbour ? typeof(ArgumentException) : null, failure?.GetType());
        }

        await AssertHasAsync(Keys, new() { [isNeighbour ? other : key] = "v" });
        await Keys.ReplaceAsync(rows, new() { Prefix = prefix, KeepMissing = true }, Stop);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task An_interrupted_replacement_deletes_only_after_its_puts_and_is_completed_by_the_next(int seed)
    {
        var random = new Random(seed);
        Dictionary<string, string> before = [];
        for (var round = 0; round < 25; round++)
        {
            var rows = Enumerable.Range(0, 40).Select(_ => KeyValuePair.Create($"k{random.Next(30)}", $"{random.Next(2)}")).ToList();
            var wanted = rows.GroupBy(row => row.Key).ToDictionary(key => key.Key, key => key.Last().Value);
            var isAtomic = random.Next(3) == 0;
            var batches = new ListSettings { Always = isAtomic ? BatchReason.None : BatchReason.Asked, BatchRows = random.Next(1, 6) };
            var settings = new ImportSettings { IsReplacement = true, List = batches };
            var (left, arrives) = (random.Next(isAtomic ? 2 : 12), random.Next(2) == 0);
            var failing = InterceptedKeyspace.Of(Keys, async commit =>
            {
                var fails = left-- == 0;
                var result = !fails || arrives ? await commit() : default;
                return fails ? throw new IOException("The connection is lost.") : result;
            });

            Assert.True(await Record.ExceptionAsync(() => ImportAsync(failing, settings, rows)) is null or IOException);
            var now = (await StoredAsync(Keys)).ToDictionary(row => $"{row.Key}", row => row.Entry.Text);
            var hasDeleted = before.Keys.Except(now.Keys).Any();
            Assert.False(hasDeleted && wanted.Except(now).Any(), $"round {round}: a deletion came before a put");
            Assert.True(!isAtomic || now.ToHashSet().SetEquals(before) || now.ToHashSet().SetEquals(wanted), $"round {round}: not atomic");

            await ImportAsync(Keys, settings, rows);
            await AssertHasAsync(Keys, before = wanted);
        }
    }

    [Fact]
    public async Task One_value_that_a_guard_refuses_keeps_the_whole_list_out()
    {
        await shared.Cluster.RunAsync($"guard set {_name} --not-empty --yes");
        var rows = Rows(11_000);
        rows["k10999"] = "";
        var failure = await Assert.ThrowsAsync<QuicksilverException>(() => Keys.ReplaceAsync(rows, cancellation: Stop));
        Assert.Equal((QuicksilverErrorCode.GuardRefused, WriteOutcome.NotCommitted), (failure.Code, failure.Outcome));
        Assert.Empty(await StoredAsync(Keys));
    }

    [Fact]
    public async Task A_renamed_property_is_refused_until_the_job_drops_it()
    {
        await Keys.ReplaceAsync(Rows(10, """{"name":"a","price":1}"""), cancellation: Stop);
        var renamed = Rows(10, """{"name":"a","net":1}""");
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => Keys.ReplaceAsync(renamed, cancellation: Stop));
        Assert.EndsWith("DropColumns = [\"price\"]", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(10, (await Keys.ReplaceAsync(renamed, new() { DropColumns = ["price"] }, Stop)).Changed);
    }

    [Fact]
    public async Task The_code_of_the_guide_replaces_its_redirects()
    {
        var (client, cancellation) = (_client, Stop);
        var database = new { Redirects = new[] { (From: "/jobs", To: "/work") }.AsQueryable() };
        await client.Catalog.CreateAsync("redirects", cancellation: Stop);

        // snippet: a replacement
        var rows = database.Redirects.Select(row => Mutation.Put(row.From, row.To));
        var result = await client.Keyspace("redirects").ReplaceAsync(rows, new() { MaxDeletes = 100 }, cancellation);
        // end snippet
        Assert.Equal(1, result.Added);
        Assert.Equal("redirects\t1 key\t10 bytes\n", (await shared.Cluster.QsAsync("hub", "keyspace", "size", "redirects")).Output);
    }

    private static async Task ImportAsync(IKeyspace keys, ImportSettings settings, List<KeyValuePair<string, string>> rows)
    {
        await using var importer = new Importer(keys, settings with { MaxDeletePercent = 100 }, Stop);
        foreach (var (line, (key, value)) in rows.Index())
        {
            importer.Keys.Add(key, isImported: true);
            await importer.AddAsync(new(Mutation.Put(key, value), line));
        }

        await importer.CheckAsync();
        await importer.FinishAsync();
    }
}
