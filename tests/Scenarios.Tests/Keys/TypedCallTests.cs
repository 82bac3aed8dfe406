using System.Text.Json;
using System.Text.Json.Serialization;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: an edit changes only what its function changed, and typed calls return what was stored. Method: a real region.</summary>
public sealed class TypedCallTests(SharedCluster shared) : IDisposable
{
    private readonly QuicksilverClient _client = shared.Cluster.Connect("eu");

    [Theory]
    [InlineData(1)]
    [InlineData(Limits.MaxValueBytes + 1)]
    public async Task An_edit_keeps_the_exact_expiry_and_the_metadata(int length)
    {
        var keys = await CreateAsync($"edited-{length}");
        await keys.PutJsonAsync("key", new ApiKey("read"), new() { TimeToLive = TimeSpan.FromHours(1), MetadataText = "ada" });
        var before = await keys.GetAsync("key");

        var edit = await keys.EditJsonAsync<ApiKey>("key", old => old! with { Scope = new('w', length) });

        var after = await keys.GetAsync("key");
        Assert.Equal((true, before!.ExpiresAt, "ada", edit.Revision), (edit.IsChanged, after!.ExpiresAt, after.MetadataText, after.Revision));
    }

    [Fact]
    public async Task An_update_keeps_the_expiry_and_the_JSON_that_its_type_lacks()
    {
        var keys = await CreateAsync("updated");
        await keys.PutAsync("key", """{"scope":"read","owner":"ada"}""", new() { TimeToLive = TimeSpan.FromHours(1) });
        var before = await keys.GetAsync("key");

        await keys.UpdateJsonAsync<ApiKey>("key", old => old! with { Scope = "write" });

        var after = await keys.GetAsync("key");
        Assert.Equal((before!.ExpiresAt, """{"scope":"write","owner":"ada"}"""), (after!.ExpiresAt, after.Text));
    }

    [Fact]
    public async Task A_key_expires_although_it_is_edited_all_the_time()
    {
        var keys = await CreateAsync("edited-often");
        await keys.PutJsonAsync("count", 1, new() { TimeToLive = TimeSpan.FromSeconds(1) });

        await Eventually.TrueAsync(
            async () => !(await keys.EditJsonAsync<int?>("count", old => old + 1)).IsChanged, "the expiry", TestContext.Current.CancellationToken);

        Assert.Null(await keys.GetAsync("count"));
    }

    [Fact]
    public async Task An_edit_keeps_the_JSON_that_its_type_lacks()
    {
        var keys = await CreateAsync("edited-json");
        await keys.PutAsync("key", """{"Scope":"read","owner":"Zoë","limits":{"a":1,"A":2},"parts":[{"scope":"x"},{"scope":"y","n":2.50}]}""");

        await keys.EditJsonAsync<ApiKey>("key", old =>
        {
            old!.Limits!.Remove("a");
            return old with { Scope = "write", Parts = [new("z"), old.Parts![1] with { Parts = [] }] };
        });

        Assert.Equal(
            """{"Scope":"write","owner":"Zoë","limits":{"A":2},"parts":[{"scope":"z","limits":null,"parts":null},{"scope":"y","n":2.50,"parts":[]}]}""",
            (await keys.GetAsync("key"))!.Text);
    }

    [Fact]
    public async Task A_function_that_declines_writes_nothing_and_concurrent_edits_all_count()
    {
        var keys = await CreateAsync("edited-together");
        await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => keys.EditJsonAsync<int>("count", old => old + 1).AsTask()));
        var revision = (await keys.GetAsync("count"))!.Revision;

        Assert.Equal(new(false, 40, revision), await keys.EditJsonAsync<int>("count", old => old));
        Assert.Equal(new(false, null, Revision.None), await keys.EditJsonAsync<ApiKey>("absent", _ => null));
    }

    [Fact]
    public async Task Scans_gets_and_watches_have_typed_forms()
    {
        var keys = await CreateAsync("typed");
        await keys.CommitAsync([], [Mutation.Put("a/1", "1"), Mutation.Put("a/2", "2"), Mutation.Put("b", "broken")]);

        Assert.Equal([2], await keys.ScanJsonAsync<int>(new() { PrefixText = "a/", StartText = "a/2" }).Select(row => row.Value).ToListAsync());
        Assert.Equal([2, null], (await keys.GetManyJsonAsync<int>(["a/2", "c"])).Select(entry => entry?.Value));
        await using var watch = keys.WatchJsonAsync<int>(new() { WithInitialState = true }).Where(one => one.Changes.Count > 0).GetAsyncEnumerator();
        await watch.MoveNextAsync();
        Assert.Equal([new(JsonChangeKind.Put, "a/1", 1), new(JsonChangeKind.Put, "a/2", 2), new(JsonChangeKind.Invalid, "b", 0)], watch.Current.Changes);
        await keys.DeletePrefixAsync("a/");
        await watch.MoveNextAsync();
        Assert.Equal([new(JsonChangeKind.PrefixDeleted, "a/", 0)], watch.Current.Changes);
        await _client.Catalog.DeleteAsync("typed");
        await Assert.ThrowsAsync<QuicksilverException>(() => watch.MoveNextAsync().AsTask());
    }

    [Fact]
    public async Task A_tuple_keeps_its_items()
    {
        var keys = await CreateAsync("tuples");
        await keys.PutJsonAsync("pair", (42, ("a", true)));

        Assert.Equal((42, ("a", true)), (await keys.GetJsonAsync<(int, (string, bool))>("pair"))!.Value);
    }

    [Fact]
    public async Task No_value_ends_a_typed_watch()
    {
        var keys = await CreateAsync("shapes");
        await keys.PutAsync("a", """{"radius":1}""");
        await keys.PutAsync("b", """{"$type":"circle","radius":-1}""");
        await keys.PutAsync("c", """{"radius":1,"$type":"circle"}""");

        var first = await keys.WatchJsonAsync<Shape>(new() { WithInitialState = true }).FirstAsync();

        Assert.Equal([JsonChangeKind.Invalid, JsonChangeKind.Invalid, JsonChangeKind.Put], first.Changes.Select(change => change.Kind));
        Assert.Equal(new Circle(1), first.Changes[2].Value);
        Assert.Contains("key 'a'", (await Assert.ThrowsAsync<JsonException>(() => keys.GetJsonAsync<Shape>("a").AsTask())).Message);
    }

    public void Dispose() => _client.Dispose();

    private async Task<IKeyspace> CreateAsync(string name)
    {
        await _client.Catalog.CreateAsync(name);
        return _client.Keyspace(name);
    }

    [JsonDerivedType(typeof(Circle), "circle")]
    private abstract record Shape;

    private sealed record Circle(int Radius) : Shape
    {
        public int Radius { get; } = Radius > 0 ? Radius : throw new ArgumentOutOfRangeException(nameof(Radius));
    }

    private sealed record ApiKey(string Scope, Dictionary<string, int>? Limits = null, ApiKey[]? Parts = null);
}
