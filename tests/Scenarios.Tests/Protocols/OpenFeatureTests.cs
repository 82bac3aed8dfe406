using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: each of OpenFeature's OFREP providers gets what it needs, also where it departs from the specification. Method: requests as
/// the providers send them, at a cluster that has aged. docs/openfeature.md names the versions that were observed.
/// </summary>
[Collection(Aged.Name)]
public sealed class OpenFeatureTests(AgedCluster aged) : IAsyncDisposable
{
    private const string Evaluate = "/ofrep/v1/evaluate/flags";

    private const string Half = """
        {"enabled":true,"conditions":{"client_filters":[{"name":"Targeting","parameters":{"Audience":{"DefaultRolloutPercentage":50}}}]}}
        """;

    private readonly QuicksilverClient _client = aged.Cluster.Connect("eu");
    private readonly HttpClient _http = new() { BaseAddress = new($"http://127.0.0.1:{aged.Cluster.HttpPort("eu")}") };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _client.DisposeAsync();
    }

    private async Task PutAsync(string keyspace, params (string Name, string Value)[] flags)
    {
        await _client.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await _client.Keyspace(keyspace).CommitAsync(
            [], [.. flags.Select(flag => Mutation.Put(flag.Name, Encoding.UTF8.GetBytes(flag.Value)))], cancellation: Stop);
        await aged.Cluster.LevelAsync("eu", Stop);
    }

    private Task<Ofrep> PostAsync(string target, params (string Name, string Value)[] headers) =>
        Ofrep.SendAsync(_http, HttpMethod.Post, target, Ofrep.Context("ada"), headers);

    private static string Variant(string enabled, string allocation, string value = ""","configuration_value":2.0""") =>
        $$"""{"enabled":{{enabled}},"allocation":{"{{allocation}}":"v"},"variants":[{"name":"v"{{value}} }]}""";

    [Fact]
    public async Task Python_always_gets_a_variant_and_Go_gets_DISABLED_exactly_without_a_value()
    {
        (string Name, string Value, string Expected)[] cases =
        [
            ("on", "on", """ "STATIC","value":true,"variant":"on"}"""),
            ("off", "off", """ "STATIC","value":false,"variant":"off"}"""),

            // Python and Java tell a float from an integer by its point.
            ("fallback", Variant("false", "default_when_disabled"),
                """ "STATIC","value":2.0,"variant":"v","metadata":{"enabled":false}}"""),
            ("unassigned", Variant("true", "default_when_disabled"), """ "DISABLED","variant":"","metadata":{"enabled":true}}"""),
            ("empty", Variant("true", "default_when_enabled", ""), """ "DISABLED","variant":"v","metadata":{"enabled":true}}"""),
            ("half", Half, """ "UNKNOWN","value":false,"variant":"off","metadata":{"needsTargetingKey":true}}"""),
        ];
        await PutAsync("of-answers", [.. cases.Select(one => (one.Name, one.Value))]);

        // Without a user, the providers send no context, an empty one, or an empty key.
        foreach (var body in new[] { "{}", """{"context":{}}""", """{"context":null}""", """{"context":{"targetingKey":""}}""" })
        {
            var all = await Ofrep.PostAsync(_http, "of-answers", null, body);
            foreach (var (name, _, expected) in cases)
            {
                var text = $"{{\"key\":\"{name}\",\"reason\":{expected.TrimStart()}";
                (await Ofrep.PostAsync(_http, "of-answers", name, body)).AssertIs(200, text);
                all.AssertIs(200, text);
            }
        }

        (await PostAsync($"/flags/of-answers{Evaluate}/half")).AssertIs(200, "TARGETING_MATCH");
    }

    [Fact]
    public async Task Dotnet_is_served_at_the_root_and_gets_errors_with_a_status_that_keeps_its_default()
    {
        await PutAsync("of-root", ("shop/größe 1", "on"), ("broken", "{"));
        var keyspace = ("Quicksilver-Keyspace", "of-root");
        (await PostAsync($"{Evaluate}/shop%2Fgr%C3%B6%C3%9Fe%201", keyspace)).AssertIs(200, "\"value\":true");
        (await PostAsync($"{Evaluate}/none", keyspace)).AssertIs(404, "FLAG_NOT_FOUND");
        Assert.StartsWith("/flags/of-root?watch", (await PostAsync(Evaluate, keyspace)).Events, StringComparison.Ordinal);

        (await PostAsync($"{Evaluate}/broken", keyspace)).AssertIs(200, "PARSE_ERROR");
        (await PostAsync($"{Evaluate}/broken", ("Quicksilver-Keyspace", "No name"))).AssertIs(200, "\"errorCode\":\"GENERAL\"");
        (await Ofrep.SendAsync(_http, HttpMethod.Post, $"{Evaluate}/broken", "[]", keyspace)).AssertIs(200, "INVALID_CONTEXT");
        (await PostAsync($"{Evaluate}/broken", keyspace, ("User-Agent", "curl"))).AssertIs(400, "PARSE_ERROR");

        (await PostAsync($"/flags/other{Evaluate}/broken", keyspace)).AssertIs(400, "different keyspaces");
        (await PostAsync($"/ofrep/prod{Evaluate}", keyspace)).AssertIs(404, "nothing at this path");
        (await PostAsync(Evaluate, keyspace, ("Origin", "https://shop.example"))).AssertIs(403, "AllowedOrigins");
        (await PostAsync(Evaluate, keyspace, ("Host", "shop.example"))).AssertIs(403, "names of this machine");
    }

    [Fact]
    public async Task Prefixes_are_layers_for_one_flag_for_all_and_for_the_stream()
    {
        await PutAsync(
            "of-layers",
            ("base/a", "on"), ("base/Beta", "on"), ("prod/beta", "off"), ("prod/half", Half), ("half", Half), ("prod-eu/c", "on"));
        const string Base = "/flags/of-layers";
        var layers = ("Quicksilver-Prefixes", "base/, prod%2F");
        var all = await PostAsync(Base + Evaluate, layers);
        Assert.Equal("Beta beta a half", all.Keys);
        all.AssertIs(200, """{"key":"Beta","reason":"STATIC","value":false""");
        (await PostAsync($"{Base}{Evaluate}/A", layers)).AssertIs(200, "\"value\":true");
        (await PostAsync($"{Base}{Evaluate}/Beta", layers)).AssertIs(200, "\"value\":false");
        (await PostAsync($"{Base}{Evaluate}/prod/beta", layers)).AssertIs(404, "FLAG_NOT_FOUND");
        (await PostAsync($"{Base}/prod{Evaluate}", layers)).AssertIs(400, "given twice");
        (await PostAsync(Base + Evaluate, (layers.Item1, string.Join(',', Enumerable.Range(0, 33))))).AssertIs(400, "the limit is 32");

        // JavaScript and Java keep a slash at the end of the base URL.
        Assert.Equal("beta half", (await PostAsync($"{Base}/prod/{Evaluate}")).Keys);
        foreach (var user in Enumerable.Range(0, 12).Select(i => Ofrep.Context($"user-{i}")))
        {
            var bare = await Ofrep.PostAsync(_http, "of-layers", "half", user);
            (await Ofrep.PostAsync(_http, "of-layers/prod", "half", user)).AssertIs(200, bare.Text);
        }

        Assert.Equal($"{Base}?watch&prefix=base%2F&prefix=prod%2F", all.Events);
        using var events = new StreamReader(await _http.GetStreamAsync(all.Events, Stop));
        await Ofrep.NextEventAsync(events);
        await PutAsync("of-layers", ("prod-eu/c", "off"));
        var changed = await _client.Keyspace("of-layers").PutAsync("base/a", "off", cancellation: Stop);
        var tag = (await Ofrep.NextEventAsync(events))?.GetProperty("etag").GetString();
        Assert.True(SessionToken.TryParse(tag, out var session) && session.Position.Revision >= changed.Revision, tag);
    }

    [Fact]
    public async Task Streams_leave_a_browser_two_of_its_six_connections()
    {
        await PutAsync("of-tabs", ("sale", "off"));
        using var browser = new HttpClient(new SocketsHttpHandler { MaxConnectionsPerServer = 6 }) { BaseAddress = _http.BaseAddress };
        browser.DefaultRequestHeaders.Referrer = new("http://localhost:3000/");
        var tabs = new List<StreamReader>();
        async Task<StreamReader> OpenAsync()
        {
            tabs.Add(new(await browser.GetStreamAsync("/flags/of-tabs?watch", Stop)));
            Assert.NotNull(await Ofrep.NextEventAsync(tabs[^1]));
            return tabs[^1];
        }

        try
        {
            for (var i = 0; i < 8; i++)
            {
                var tab = await OpenAsync();
                if (i >= 4)
                {
                    var rest = await tab.ReadToEndAsync(Stop).WaitAsync(Eventually.Deadline, Stop);
                    Assert.Contains("retry: 3000", rest, StringComparison.Ordinal);
                }
            }

            await PutAsync("of-tabs", ("sale", "on"));
            Assert.NotNull(await Ofrep.NextEventAsync(tabs[3]));
            var all = await Ofrep.PostAsync(browser, "of-tabs", null);
            all.AssertIs(200, "\"value\":true");
            all.AssertIs(200, "\"inactivityDelaySec\":5");
        }
        finally
        {
            tabs.ForEach(tab => tab.Dispose());
        }
    }
}
