using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: flags are evaluated as their definitions say, and <c>qs flag</c> changes only what it is told to. Method: OFREP and qs at a cluster that has aged.</summary>
[Collection(Aged.Name)]
public sealed class FlagTests(AgedCluster aged) : IAsyncDisposable
{
    private const string Staff = """
        {"id":"other","enabled":true,"conditions":{"client_filters":[{"name":"Microsoft.Targeting","parameters":{"Audience":
        {"Users":["ada"],"Groups":[{"Name":"staff","RolloutPercentage":100}],"Exclusion":{"Users":["eve"]}}}}]}}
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
        await _client.Keyspace(keyspace).CommitAsync([], [.. flags.Select(flag => Mutation.Put(flag.Name, Encoding.UTF8.GetBytes(flag.Value)))], cancellation: Stop);
        await aged.Cluster.LevelAsync("eu", Stop);
    }

    private static string Filter(string name, string parameters) => $$"""{"enabled":true,"conditions":{"client_filters":[{"name":"{{name}}","parameters":{{parameters}} }] } }""";

    [Fact]
    public async Task Flags_have_the_value_type_and_reason_of_their_definition_and_a_broken_one_fails_alone()
    {
        const string Variants = """ "variants":[{"name":"a","configuration_value":5},{"name":"b","configuration_value":{"x":[true]},"status_override":"Disabled"}]}""";
        (string Name, string Value, string Expected)[] cases =
        [
            ("a/plain:1", "\uFEFFON\r\n", """ "reason":"STATIC","value":true,"variant":"on"}"""),
            ("b", "false", """ "reason":"STATIC","value":false,"variant":"off"}"""),
            ("c", Staff, """ "reason":"TARGETING_MATCH","value":true,"variant":"on"}"""),
            ("d", Filter("TimeWindow", """{"End":"Mon, 01 Jan 2001 00:00:00 GMT"}"""),
                """ "reason":"TARGETING_MATCH","value":false,"variant":"off"}"""),
            ("e", """{"enabled":true,"allocation":{"percentile":[{"variant":"a","from":0,"to":100}]},""" + Variants, """ "reason":"SPLIT","value":5,"variant":"a","metadata":{"enabled":true}}"""),
            ("f", """{"enabled":true,"allocation":{"user":[{"variant":"b","users":["ada"]}]},""" + Variants,
                """ "reason":"TARGETING_MATCH","value":{"x":[true]},"variant":"b","metadata":{"enabled":false}}"""),
            ("g", """{"enabled":true,""" + Variants, """ "reason":"DISABLED","variant":"","metadata":{"enabled":true}}"""),
            ("h", """{"enabled":false,"allocation":{"default_when_disabled":"a"},""" + Variants,
                """ "reason":"STATIC","value":5,"variant":"a","metadata":{"enabled":false}}"""),
            ("x1", "maybe", "it must be on, off"),
            ("x2", """{"enabled":""", "not valid JSON"),
            ("x3", """{"enabled":"perhaps"}""", "must be true or false, not 'perhaps'"),
            ("x4", Filter("Microsoft.Targetting", "{}"), "Microsoft.Targetting"),
            ("x5", Filter("Targeting", """{"Audience":{"DefaultRolloutPercentage":101}}"""), "not between 0 and 100"),
            ("x6", """{"enabled":true,"x":"\ud800"}""", "an escape that is not a character"),
            ("x7", $$"""{"enabled":true,"x":[{{string.Join(',', Enumerable.Repeat("{}", 500))}}]}""", "more than 500"),
        ];
        await _client.Catalog.CreateAsync("flag-cases", cancellation: Stop);
        await _client.Keyspace("flag-cases").PutAsync("x8", AgedCluster.Large, cancellation: Stop);
        await PutAsync("flag-cases", [.. cases.Select(one => (one.Name, one.Value))]);
        var all = await Ofrep.PostAsync(_http, "flag-cases", null, Ofrep.Context("ada"));
        Assert.Equal(string.Join(' ', cases.Select(one => one.Name).Append("x8")), all.Keys);
        foreach (var (name, _, expected) in cases.Append(("x8", "", "more than 1048576 bytes")))
        {
            var one = await Ofrep.PostAsync(_http, "flag-cases", name, Ofrep.Context("ada"));
            one.AssertIs(name[0] == 'x' ? 400 : 200, name[0] == 'x' ? expected : $"{{\"key\":\"{name}\",{expected.TrimStart()}");
            all.AssertIs(200, one.Text);
        }

        (await Ofrep.PostAsync(_http, "flag-cases", "c", Ofrep.Context("bob", "staff"))).AssertIs(200, "true");
        (await Ofrep.PostAsync(_http, "flag-cases", "c", Ofrep.Context("eve", "staff"))).AssertIs(200, "false");
        (await Ofrep.PostAsync(_http, "flag-cases", "c", "")).AssertIs(200, "false");
    }

    [Fact]
    public async Task Bad_and_oversized_requests_are_rejected_with_the_cause()
    {
        const string Path = "/flags/flag-bad/ofrep/v1/evaluate/flags";
        await PutAsync("flag-bad", ("a", "on"));
        string[] bodies =
        [
            "{", "[]", """{"targetingKey":"ada"}""", """{"context":1}""", """{"context":{"targetingKey":7}}""", """{"context":{"groups":[1]}}""", """{"context":{"targetingKey":"\ud800"}}""",
            Ofrep.Context(new string('u', 1_025)), Ofrep.Context("ada", [.. Enumerable.Repeat("g", 257)]),
        ];
        foreach (var body in bodies)
        {
            (await Ofrep.PostAsync(_http, "flag-bad", "a", body)).AssertIs(400, """{"key":"a","errorCode":"INVALID_CONTEXT",""");
        }

        (await Ofrep.PostAsync(_http, "flag-bad", null, new string(' ', 65_537))).AssertIs(413, "the limit is 65536");
        (await Ofrep.PostAsync(_http, "flag-bad", "a", "{}", ("Transfer-Encoding", "chunked"))).AssertIs(200, "true");
        (await Ofrep.PostAsync(_http, "flag-bad", "none")).AssertIs(404, "FLAG_NOT_FOUND");
        (await Ofrep.PostAsync(_http, "flag-none", "a")).AssertIs(404, "'flag-none' does not exist");
        (await Ofrep.PostAsync(_http, "No%20name", null)).AssertIs(400, "InvalidRequest");
        (await Ofrep.PostAsync(_http, "flag-bad", new string('k', 1_025))).AssertIs(400, "the limit is 1024");
        (await Ofrep.PostAsync(_http, "flag-bad", new string('k', 9_000))).AssertIs(414, "The URL has");
        (await Ofrep.PostAsync(_http, "flag-bad", "a?user=ada")).AssertIs(400, "no parameter 'user'");
        (await Ofrep.PostAsync(_http, "flag-bad", "a", "{}", ("Origin", "https://shop.example"))).AssertIs(403, "Flags:AllowedOrigins");
        (await Ofrep.PostAsync(_http, "flag-bad", "a", "{}", ("Host", "shop.example"))).AssertIs(403, "names of this machine");
        (await Ofrep.SendAsync(_http, HttpMethod.Post, "/flags/flag-bad/ofrep/v2")).AssertIs(404, "POST /flags/KEYSPACE/ofrep/v1");
        (await Ofrep.SendAsync(_http, HttpMethod.Get, "/flags/flag-none?watch")).AssertIs(404, "KeyspaceNotFound");
        (await Ofrep.SendAsync(_http, HttpMethod.Get, Path)).AssertIs(405, "Use POST");
        var options = await Ofrep.SendAsync(_http, HttpMethod.Options, Path);
        Assert.Equal((204, "POST, OPTIONS", "no-store"), (options.Status, options.Headers["Allow"], options.Headers["Cache-Control"]));

        await PutAsync("flag-bad", [.. Enumerable.Range(0, 10_000).Select(i => ($"{i}", "on"))]);
        (await Ofrep.PostAsync(_http, "flag-bad", null)).AssertIs(400, "more than 10000 flags");
        await _client.Catalog.DeleteAsync("flag-bad", Stop);
    }

    [Fact]
    public async Task The_tag_changes_with_the_answer_and_the_stream_reports_a_change()
    {
        await PutAsync("flag-live", ("staff", Staff), ("sale", "off"));
        var first = await Ofrep.PostAsync(_http, "flag-live", null, Ofrep.Context("bob"));
        var known = ("If-None-Match", first.Headers["ETag"]);
        await PutAsync("flag-live", ("sale", "false"));
        Assert.Equal(304, (await Ofrep.PostAsync(_http, "flag-live", null, Ofrep.Context("bob"), known)).Status);
        (await Ofrep.PostAsync(_http, "flag-live", null, Ofrep.Context("bob", "staff"), known)).AssertIs(200, "true");

        using var events = new StreamReader(await _http.GetStreamAsync(first.Events, Stop));
        Assert.Equal("refetchEvaluation", (await Ofrep.NextEventAsync(events))?.GetProperty("type").GetString());
        var changed = await _client.Keyspace("flag-live").PutAsync("sale", "on", cancellation: Stop);
        var tag = (await Ofrep.NextEventAsync(events))?.GetProperty("etag").GetString();
        Assert.True(SessionToken.TryParse(tag, out var session) && session.Position.Revision >= changed.Revision, tag);
        var again = await Ofrep.SendAsync(_http, HttpMethod.Post, $"/flags/flag-live/ofrep/v1/evaluate/flags?flagConfigEtag={tag}", Ofrep.Context("bob"), known);
        again.AssertIs(200, """{"key":"sale","reason":"STATIC","value":true,"variant":"on"}""");
    }

    private async Task<QsRun> QsAsync(string line, int exitCode = 0)
    {
        var words = line.Split(' ');
        var run = await aged.Cluster.QsAsync("eu", ["flag", words[0], "flag-qs", .. words[1..]]);
        Assert.True(run.ExitCode == exitCode, $"{line}: {run.ExitCode} {run.Errors}");
        await aged.Cluster.LevelAsync("eu", Stop);
        return run;
    }

    [Fact]
    public async Task Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node()
    {
        await PutAsync("flag-qs", ("word", "off"), ("text", "hello"), ("typo", Filter("Microsoft.Targetting", "{}")));
        var keyspace = _client.Keyspace("flag-qs");
        await keyspace.PutAsync("pay", """{"owner":{"team":1.50},"Enabled":false}""", new() { Metadata = "note"u8.ToArray(), TimeToLive = TimeSpan.FromDays(1) }, Stop);
        await QsAsync("on word");
        Assert.Equal("on", (await keyspace.GetAsync("word", cancellation: Stop))!.Text);
        Assert.Contains("'pay' is off", (await QsAsync("percent pay 30")).Errors, StringComparison.Ordinal);

        // Concurrent edits of one flag all take effect.
        await Task.WhenAll(QsAsync("on pay"), QsAsync("target pay --user ada --group staff"), QsAsync("target pay --user eve --exclude"));
        var stored = (await keyspace.GetAsync("pay", cancellation: Stop))!;
        var expected = """
            {"id":"pay","owner":{"team":1.50},"Enabled":true,"conditions":{"client_filters":[{"name":"Microsoft.Targeting","parameters":{"Audience":
            {"DefaultRolloutPercentage":30,"Users":["ada"],"Groups":[{"Name":"staff","RolloutPercentage":100}],"Exclusion":{"Users":["eve"]}}}}]}}
            """;
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse((await QsAsync("show pay")).Output)), stored.Text);
        Assert.Equal(("note", true), (Encoding.UTF8.GetString(stored.Metadata.Span), stored.ExpiresAt is not null));
        Assert.Equal("off\n", (await QsAsync("eval pay --user eve --group staff")).Output);
        await QsAsync("target pay --user eve --remove");
        Assert.Equal("on\n", (await QsAsync("eval pay --user eve --group staff")).Output);

        // The users are those whose SHA-256 of "USER\npay" is below 30 %, as in every library of Microsoft's schema.
        foreach (var user in Enumerable.Range(0, 20).Select(i => $"user-{i}"))
        {
            var isIn = BitConverter.ToUInt32(System.Security.Cryptography.SHA256.HashData(Encoding.UTF8.GetBytes($"{user}\npay"))) < 0.3 * uint.MaxValue;
            (await Ofrep.PostAsync(_http, "flag-qs", "pay", Ofrep.Context(user))).AssertIs(200, isIn ? "true" : "false");
        }

        await QsAsync("variant size big --value 5 --range 0-100 --user ada");
        Assert.Contains("overlap", (await QsAsync("variant size small --value tiny --range 50-100 --user ada --default")).Errors, StringComparison.Ordinal);
        Assert.Equal("on\tsmall\t\"tiny\"\n", (await QsAsync("eval size --user ada")).Output);
        await QsAsync("variant size small --remove");
        var node = await Ofrep.PostAsync(_http, "flag-qs", "size", Ofrep.Context("ada"));
        node.AssertIs(200, "\"value\":5,");
        Assert.Equal(node.Text + "\n", (await QsAsync("eval size --user ada --json")).Output);

        Assert.Contains("'Microsoft.Targetting' is not one of", (await QsAsync("off typo")).Errors, StringComparison.Ordinal);
        Assert.Contains("Nothing was changed", (await QsAsync("on text", exitCode: 1)).Errors, StringComparison.Ordinal);
        await QsAsync("eval none", exitCode: 3);
        await QsAsync("target none --user ada --remove", exitCode: 3);
        await QsAsync("percent pay 101", exitCode: 2);
        await QsAsync("target pay", exitCode: 2);
        await QsAsync("variant size big --range 60-50", exitCode: 2);
        var list = (await QsAsync("list")).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries)));
        Assert.Equal(["flag state filters variants", "pay on Microsoft.Targeting", "size on big", "text invalid", "typo off Microsoft.Targetting", "word on"], list);
    }

    [Fact(Explicit = true)]
    public async Task OpenFeature_providers_for_servers_and_browsers_evaluate_and_follow_a_change()
    {
        string[] packages =
        [
            "@openfeature/server-sdk@1.23.0", "@openfeature/web-sdk@1.10.0", "@openfeature/ofrep-provider@0.1.3", "@openfeature/ofrep-web-provider@0.4.3", "eventsource@5.1.9",
        ];
        const string ForTesters = """
            {"enabled":true,"conditions":{"client_filters":[{"name":"Targeting","parameters":{"Audience":{"Groups":[{"Name":"segments/testers","RolloutPercentage":100}]}}}]}}
            """;
        var directory = Repository.PathOf("artifacts", "openfeature");
        await using (var install = ChildProcess.StartFile(Needs.Program("npm", "npm"), ["install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", directory, .. packages]))
        {
            Assert.True(await install.WaitAsync(Stop) == 0, install.Errors);
        }

        var script = Path.Combine(directory, "providers.cjs");
        File.Copy(Repository.PathOf("tests", "Scenarios.Tests", "Protocols", "openfeature-providers.cjs"), script, overwrite: true);
        await PutAsync(
            "flag-npm", ("shop/sale", "off"), ("segments/testers", Testers("eve")), ("beta", ForTesters), ("staff", Staff), ("broken", "{"),
            ("size", """{"enabled":true,"allocation":{"default_when_enabled":"big"},"variants":[{"name":"big","configuration_value":5}]}"""));
        await using var providers = ChildProcess.StartFile(Needs.Program("node", "nodejs"), [script, $"{_http.BaseAddress}flags/flag-npm"]);
        await providers.WaitForOutputAsync("waiting for the change", Stop);
        await PutAsync("flag-npm", ("shop/sale", "on"));
        await providers.WaitForOutputAsync("waiting for the segment", Stop);
        await PutAsync("flag-npm", ("segments/testers", Testers("bob")));
        Assert.True(await providers.WaitAsync(Stop) == 0, providers.Errors);
        Assert.Contains("followed", providers.Output, StringComparison.Ordinal);

        static string Testers(string user) => $$"""{"enabled":false,"constraints":[{"contextName":"targetingKey","operator":"IN","values":["{{user}}"]}]}""";
    }
}
