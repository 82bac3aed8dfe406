using System.Net;
using System.Text;
using System.Text.Json;
using Quicksilver.Testing;
using Quicksilver.Model;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the routes for lists and flags find, edit and evaluate without writing, with bounded work. Method: requests to a dashboard that
/// only reads, with a cluster in this process.
/// </summary>
public sealed class PageQueryTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_search_finds_any_part_of_a_name_in_any_case_page_by_page()
    {
        await using var site = await StartAsync(
            "board-find", ("a/Café", "1"), ("a/tea", "2"), ("a/x/CAFÉS", new('v', 1_000)), ("café", "4"));
        var first = await AskAsync(site, "keys/board-find/find", new { prefix = Bytes("a/"), find = "afé", limit = 1 });
        var second = await AskAsync(
            site, "keys/board-find/find", new { prefix = Bytes("a/"), find = "afé", start = first.GetProperty("next") });
        Assert.Equal(["a/Café"], KeysOf(first));
        Assert.Equal(["a/x/CAFÉS"], KeysOf(second));
        Assert.Null(second.GetProperty("next").GetString());

        var summaries = (await AskAsync(site, "keys/board-find/summaries", new { keys = new[] { Bytes("a/x/CAFÉS"), Bytes("none") } }))
            .GetProperty("summaries");
        Assert.Equal((1_000, 200),
            (summaries[0].GetProperty("length").GetInt32(), summaries[0].GetProperty("start").GetBytesFromBase64().Length));
        Assert.NotNull(summaries[0].GetProperty("committedAt").GetString());
        Assert.Equal(JsonValueKind.Null, summaries[1].ValueKind);
    }

    [Fact(Explicit = true)]
    public async Task A_search_stops_after_50000_keys_and_the_next_one_misses_none()
    {
        await using var site = await StartAsync(
            "board-many", [.. Enumerable.Range(0, 50_100).Select(i => ($"{i:00000}{(i is 49_998 or 49_999 or 50_000 ? "x" : "")}", ""))]);
        var first = await AskAsync(site, "keys/board-many/find", new { find = "X" });
        Assert.Equal(["49998x"], KeysOf(first));
        Assert.Equal(["49999x", "50000x"],
            KeysOf(await AskAsync(site, "keys/board-many/find", new { find = "X", start = first.GetProperty("next") })));
    }

    [Fact]
    public async Task A_draft_and_the_saved_flag_select_the_same_users_by_the_name_without_the_prefix()
    {
        const string Half = """
            {"enabled":true,"conditions":{"client_filters":[
              {"name":"Targeting","parameters":{"Audience":{"DefaultRolloutPercentage":50}}}]}}
            """;
        await using var site = await StartAsync("board-try", ("shop/sale", Half));
        async Task<string> UsersAsync(string name, string[] prefixes, byte[]? value = null) => string.Concat(await Task.WhenAll(
            Enumerable.Range(0, 12).Select(async i =>
                (await AskAsync(site, "flags/board-try/try", new { name, user = $"u{i}", prefixes, value }))
                .GetProperty("isEnabled").GetBoolean() ? 1 : 0)));
        var withPrefix = await UsersAsync("sale", ["shop/"]);
        Assert.Equal(withPrefix, await UsersAsync("SALE", ["shop/"]));
        Assert.Equal(withPrefix, await UsersAsync("sale", ["shop/"], Bytes(Half)));
        Assert.NotEqual(withPrefix, await UsersAsync("shop/sale", []));

        foreach (var (route, body, status) in new[]
        {
            ("try", """{"name":"sale"}""", HttpStatusCode.NotFound),
            ("try", """{"name":"sale","groups":[null]}""", HttpStatusCode.BadRequest),
            ("try", """{"user":"ada"}""", HttpStatusCode.BadRequest),
            ("list", """{"search":{"limit":101}}""", HttpStatusCode.BadRequest),
            ("preview", """{"key":"YQ==","fields":{"colour":1}}""", HttpStatusCode.BadRequest),
            ("save", "{}", HttpStatusCode.NotFound),
        })
        {
            using var answer = await site.SendAsync(HttpMethod.Post, $"/api/flags/board-try/{route}", body);
            Assert.Equal((body, status), (body, answer.StatusCode));
        }

        await using var locked = await Site.StartAsync([shared.Cluster.Gateway("hub")]);
        using var stranger = await locked.SendAsync(HttpMethod.Post, "/api/flags/board-try/list", """{"search":{}}""");
        Assert.Equal(HttpStatusCode.Unauthorized, stranger.StatusCode);
    }

    [Fact]
    public async Task An_invalid_flag_can_be_switched_off_or_corrected_and_no_other_change_is_offered()
    {
        const string Typo = """
            {"enabled":true,"conditions":{"client_filters":[
              {"name":"Targeting","parameters":{"Audience":{"DefaultRolloutPercentage":150}}}]}}
            """;
        await using var site = await StartAsync("board-invalid", ("sale", Typo));
        async Task<string?> PreviewAsync(object? fields = null, bool? isOn = null, byte[]? value = null)
        {
            var preview = await AskAsync(site, "flags/board-invalid/preview", new { key = Bytes("sale"), fields, isOn, value });
            Assert.NotNull(preview.GetProperty("saved").GetProperty("problem").GetString());
            return preview.GetProperty("refusal").GetString() ?? preview.GetProperty("draft").GetProperty("sentences")[0].GetString();
        }

        Assert.Equal("Off for everybody.", await PreviewAsync(isOn: false));
        Assert.Equal("On for 15 % of all users.", await PreviewAsync(new { audience = new { percent = 15 } }));
        Assert.StartsWith("The flag would be invalid", await PreviewAsync(new { description = "new" }), StringComparison.Ordinal);
        Assert.StartsWith("The flag would be invalid", await PreviewAsync(value: Bytes("{")), StringComparison.Ordinal);
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static IEnumerable<string> KeysOf(JsonElement found) =>
        found.GetProperty("keys").EnumerateArray().Select(row => Encoding.UTF8.GetString(row.GetProperty("key").GetBytesFromBase64()));

    private static async Task<JsonElement> AskAsync(Site site, string route, object body)
    {
        using var answer = await site.SendAsync(HttpMethod.Post, $"/api/{route}", JsonSerializer.Serialize(body));
        var text = await answer.Content.ReadAsStringAsync(Stop);
        Assert.True(answer.IsSuccessStatusCode, $"{route}: {(int)answer.StatusCode} {text}");
        return JsonElement.Parse(text);
    }

    private async Task<Site> StartAsync(string keyspace, params (string Key, string Value)[] rows)
    {
        await using var client = shared.Cluster.Connect("hub");
        await client.Catalog.CreateAsync(keyspace, cancellation: Stop);
        foreach (var part in rows.Chunk(1_000))
        {
            await client.Keyspace(keyspace).CommitAsync(
                [], [.. part.Select(row => Mutation.Put(row.Key, Bytes(row.Value)))], cancellation: Stop);
        }

        return await Site.EnterAsync([shared.Cluster.Gateway("hub")], view: new StagedView(["eu", "us"]));
    }
}
