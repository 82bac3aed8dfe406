using System.Net;
using System.Text;
using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: the audit has full pages, and an undo leaves other writes alone. Method: a cluster without names of authors.</summary>
public sealed class UndoRouteTests(Browser browser, SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Writes_between_and_after_the_batches_stay_unless_they_are_included_and_a_repeated_request_writes_nothing()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        var keys = await CreateAsync(client, "undo-between");
        var batch = BatchId.New();
        var first = await WriteBatchAsync(keys, 0, batch);
        await keys.PutAsync("0700", "between", cancellation: Stop);
        await keys.PutAsync("other", "between", cancellation: Stop);
        await WriteBatchAsync(keys, 500, batch);
        await keys.PutAsync("0007", "later", cancellation: Stop);

        var request = await PreviewAsync(site, "undo-between", first);
        var answers = await Task.WhenAll(RunAsync(site, "undo-between", request), RunAsync(site, "undo-between", request));
        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.Conflict], answers.Order());
        Assert.Equal("0007 0700 other", await ListAsync(keys));

        await RunAsync(site, "undo-between", await PreviewAsync(site, "undo-between", first, overwrites: true));
        Assert.Equal("other", await ListAsync(keys));
        Assert.Equal("operator", (await site.GetAsync("/api/audit?keyspace=undo-between")).GetProperty("revisions")[0].GetProperty("principal").GetString());
    }

    [Fact]
    public async Task Two_imports_in_a_row_are_two_rows_and_the_undo_of_one_leaves_the_other()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        var keys = await CreateAsync(client, "undo-two");
        var (bad, good) = (BatchId.New(), BatchId.New());
        var first = await WriteBatchAsync(keys, 0, bad);
        await WriteBatchAsync(keys, 500, bad);
        await WriteBatchAsync(keys, 1_000, good);

        var groups = (await site.GetAsync("/api/audit?rows&keyspace=undo-two")).GetProperty("groups");
        Assert.Equal([1, 2], groups.EnumerateArray().Select(group => group.GetProperty("parts").GetArrayLength()));
        await RunAsync(site, "undo-two", await PreviewAsync(site, "undo-two", first));
        Assert.Equal(string.Join(' ', Enumerable.Range(1_000, 500)), await ListAsync(keys));
    }

    [Fact]
    public async Task A_bulk_transaction_is_one_row_that_counts_its_deletions_and_is_searched_to_its_last_key()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        var keys = await CreateAsync(client, "undo-bulk");
        await WriteBatchAsync(keys, 0, BatchId.New());
        var list = Enumerable.Range(0, 10_500)
            .Select(i => i < 400 ? Mutation.Delete($"{i:0000}") : Mutation.Put($"n{i:00000}", "v"u8.ToArray()));
        var bulk = await keys.CommitAsync([], [.. list], cancellation: Stop);

        var page = await browser.EnterAsync(site, "/audit?keyspace=undo-bulk");
        await Task.WhenAll(page.SeeAsync("10,100 put"), page.SeeAsync("400 deleted"), page.SeeAsync("500 put"));
        Assert.Equal(2, (await page.RunAsync("document.querySelectorAll('.audit tbody tr').length")).GetInt32());
        await page.ClickAsync("and 10,497 more");
        await page.SeeAsync("n01999");
        await page.GoAsync("/audit?keyspace=undo-bulk&key=n1049");
        await page.SeeAsync("and 7 more");
        await page.EndAsync();

        await RunAsync(site, "undo-bulk", await PreviewAsync(site, "undo-bulk", bulk.Revision));
        Assert.Equal(string.Join(' ', Enumerable.Range(0, 500).Select(i => $"{i:0000}")), await ListAsync(keys));
    }

    [Fact]
    public async Task The_keys_of_a_deleted_prefix_come_back()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        var keys = await CreateAsync(client, "undo-prefix");
        await keys.PutAsync("a/1", "x", cancellation: Stop);
        var deleted = await keys.DeletePrefixAsync("a/", cancellation: Stop);
        await keys.PutAsync("a/2", "later", cancellation: Stop);
        await RunAsync(site, "undo-prefix", await PreviewAsync(site, "undo-prefix", deleted.Revision));
        Assert.Equal("a/1 a/2", await ListAsync(keys));
    }

    [Fact]
    public async Task A_staged_undo_keeps_an_earlier_write_that_passed_the_rings_later_and_steps_do_not_shorten_a_page()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        await CreateAsync(client, "undo-staged");
        await QsAsync("rollout set undo-staged --ring - --bake 0s --timed --quiet 0 --freeze");
        var next = client.Keyspace("undo-staged.next");
        await next.PutAsync("staged/earlier", "good", cancellation: Stop);
        var bad = await next.PutAsync("staged/bad", "bad", cancellation: Stop);
        await QsAsync("rollout set undo-staged --freeze false");
        await QsAsync("rollout wait undo-staged");

        // The copies to the ring and to the stable copy are newer than both writes.
        var rows = (await site.GetAsync("/api/audit?rows&key=staged/earlier&limit=1")).GetProperty("revisions");
        Assert.Equal("undo-staged.next", rows[0].GetProperty("keyspace").GetString());

        await RunAsync(site, "undo-staged", await PreviewAsync(site, "undo-staged", bad.Revision));
        await QsAsync("rollout wait undo-staged");
        Assert.Equal("staged/earlier", await ListAsync(client.Keyspace("undo-staged")));
        await QsAsync("rollout off undo-staged");
    }

    [Fact]
    public async Task An_import_among_other_writes_is_one_row_and_the_pages_have_each_write_once()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        var keys = await CreateAsync(client, "undo-pages");
        var batch = BatchId.New();
        for (var i = 0; i < 60; i++)
        {
            await keys.PutAsync($"single/{i}", "x", cancellation: Stop);
            await WriteBatchAsync(keys, 500 * i, batch);
        }

        var page = await browser.EnterAsync(site, "/audit?keyspace=undo-pages");
        await page.SeeAsync("30,000 put");
        await SeeRowsAsync(50);
        await page.ClickAsync("Older changes");
        await SeeRowsAsync(61);
        await Task.WhenAll(page.SeeAsync("30,000 put"), page.SeeAsync("60 transactions"));
        await page.EndAsync();

        Task SeeRowsAsync(int rows) => page.WaitAsync($"document.querySelectorAll('.audit tbody tr').length === {rows}", $"{rows} rows");
    }

    [Theory]
    [InlineData("undo-pending", false)]
    [InlineData("undo-served", true)]
    public async Task A_staged_undo_returns_to_the_previous_write_and_asks_first_if_that_was_not_served(string name, bool isServed)
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        await (await CreateAsync(client, name)).PutAsync("price", "old", cancellation: Stop);
        await QsAsync($"rollout set {name} --ring - --bake 1h --timed --quiet 0");
        var next = client.Keyspace($"{name}.next");
        var copied = (await next.GetAsync("price", cancellation: Stop))!.Revision;
        await QsAsync($"put {name}.next price previous{(isServed ? " --now" : "")}");
        var bad = await next.PutAsync("price", "bad", cancellation: Stop);

        var page = await browser.EnterAsync(site, $"/audit?keyspace={name}&undo={bad.Revision}", allowed: 400);
        await page.SeeAsync("bad → previous");
        if (!isServed)
        {
            Assert.Equal(HttpStatusCode.Conflict, await RunAsync(site, name, await PreviewAsync(site, name, bad.Revision)));
            await page.ClickAsync("Send out 1 earlier value that may not have passed all rings");
        }

        await new KeyboardUser(page).ConfirmAsync(name, "Undo the change");
        await page.SeeAsync("Saved the undo of 1 key.");
        Assert.Equal("previous"u8.ToArray(), (await next.GetAsync("price", ReadOptions.Linearizable, Stop))!.Value.ToArray());

        await page.GoAsync($"/audit?keyspace={name}&undo={bad.Revision}");
        await page.SeeAsync("Nothing is left to undo.");
        await page.GoAsync($"/audit?keyspace={name}&undo={copied}");
        await page.SeeAsync("The hub copied these keys");
        await page.EndAsync();
    }

    [Fact]
    public async Task A_kill_switch_that_only_pushed_a_key_of_an_import_outlasts_the_undo_of_that_import()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        await (await CreateAsync(client, "undo-pushed")).PutAsync("sale", "on", cancellation: Stop);
        await QsAsync("rollout set undo-pushed --ring - --bake 1h --timed --quiet 0");
        var next = client.Keyspace("undo-pushed.next");
        var import = await next.CommitAsync([], [Mutation.Put("new", "on"u8.ToArray()), Mutation.Put("sale", "off"u8.ToArray())], cancellation: Stop);
        await QsAsync("flag off undo-pushed sale --now");
        Assert.Equal(import.Revision, (await next.GetAsync("sale", ReadOptions.Linearizable, Stop))!.Revision);

        await RunAsync(site, "undo-pushed", await PreviewAsync(site, "undo-pushed", import.Revision));

        Assert.Equal("sale", await ListAsync(next));
        Assert.Equal("off", (await next.GetAsync("sale", cancellation: Stop))!.Text);
    }

    [Fact]
    public async Task The_preview_names_a_flag_that_would_be_without_its_segment()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        var flags = await CreateAsync(client, "undo-segment");
        await QsAsync("flag segment undo-segment testers --where targetingKey=ada");
        var created = (await flags.GetAsync("segments/testers", ReadOptions.Linearizable, Stop))!.Revision;
        var whileUnused = await PreviewAsync(site, "undo-segment", created);
        await QsAsync("flag on undo-segment inbox");
        await QsAsync("flag target undo-segment inbox --segment testers --exact");

        Assert.Equal(HttpStatusCode.Conflict, await RunAsync(site, "undo-segment", whileUnused));
        var page = await browser.EnterAsync(site, $"/audit?keyspace=undo-segment&undo={created}");
        await page.SeeAsync("the segment 'segments/testers' is used by the flag 'inbox'");

        var deleted = await flags.DeleteAsync("inbox", cancellation: Stop);
        await flags.DeleteAsync("segments/testers", cancellation: Stop);
        await page.GoAsync($"/audit?keyspace=undo-segment&undo={deleted.Revision}");
        await page.SeeAsync("'inbox' targets the segment 'testers', which does not exist");
        await page.EndAsync();
    }

    [Fact]
    public async Task The_preview_counts_a_key_whose_earlier_value_has_expired_as_deleted()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync();
        var keys = await CreateAsync(client, "undo-expired");
        await QsAsync("put undo-expired ban short --ttl 1s");
        var change = await keys.PutAsync("ban", "lasting", cancellation: Stop);

        await Eventually.TrueAsync(
            async () =>
            {
                var request = JsonSerializer.Serialize(new { revision = change.Revision.Value });
                using var answer = await site.SendAsync(HttpMethod.Post, "/api/undo/undo-expired/preview", request, Site.Change);
                var step = JsonElement.Parse(await answer.Content.ReadAsStringAsync(Stop)).GetProperty("steps")[0];
                return step.GetProperty("version").ValueKind == JsonValueKind.Null;
            },
            "a deletion in the preview", Stop);
    }

    private async Task QsAsync(string line) => Assert.Equal(0, (await shared.Cluster.QsAsync("hub", line.Split(' '))).ExitCode);

    private Task<Site> EnterAsync() => Site.EnterAsync([shared.Cluster.Gateway("hub")], mayWrite: true);

    private static async Task<IKeyspace> CreateAsync(QuicksilverClient client, string name)
    {
        await client.Catalog.CreateAsync(name, cancellation: Stop);
        return client.Keyspace(name);
    }

    private static async Task<Revision> WriteBatchAsync(IKeyspace keys, int first, BatchId batch) => (await keys.CommitAsync(
        [], [.. Enumerable.Range(first, 500).Select(i => Mutation.Put($"{i:0000}", Encoding.UTF8.GetBytes("imported")))],
        new() { Batch = batch }, Stop)).Revision;

    private static async Task<string> ListAsync(IKeyspace keys) =>
        string.Join(' ', await keys.ScanKeysAsync(new() { Read = ReadOptions.Linearizable }, Stop).Select(row => row.Key).ToListAsync(Stop));

    /// <summary>Returns the request that carries the preview out.</summary>
    private static async Task<string> PreviewAsync(Site site, string keyspace, Revision revision, bool overwrites = false)
    {
        string Request(string? digest) => JsonSerializer.Serialize(new { revision = revision.Value, overwrites, digest });
        using var answer = await site.SendAsync(HttpMethod.Post, $"/api/undo/{keyspace}/preview", Request(null), Site.Change);
        var text = await answer.Content.ReadAsStringAsync(Stop);
        Assert.True(answer.IsSuccessStatusCode, text);
        return Request(JsonElement.Parse(text).GetProperty("digest").GetString());
    }

    private static async Task<HttpStatusCode> RunAsync(Site site, string keyspace, string request)
    {
        using var answer = await site.SendAsync(HttpMethod.Post, $"/api/undo/{keyspace}/run", request, Site.Change);
        await answer.Content.LoadIntoBufferAsync(Stop);
        return answer.StatusCode;
    }
}
