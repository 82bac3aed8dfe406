using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using CsCheck;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.FeatureManagement;
using Quicksilver.Core;
using Quicksilver.Dashboard;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a flag means the same in an application, over OFREP, in <c>qs flag eval</c> and on the dashboard. Method: random definitions and
/// edits, saved in random encodings under random prefixes and spellings, and evaluated for random users by all four at a real node.
/// </summary>
[Collection(FlagNode.Name)]
public sealed class FlagAgreementTests(Node node) : IDisposable
{
    private const string DashboardKey = "0123456789abcdef0123456789abcdef";
    private const string Invalid = "invalid";
    private const string Missing = "missing";
    private const int Names = 30;

    private static int s_keyspaces;

    private readonly HttpClient _http = new() { Timeout = Eventually.Deadline };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _http.Dispose();

    [Theory]
    [InlineData("en-US", 310542666)]
    [InlineData("de-DE", 2)]
    [InlineData("tr-TR", 3)]
    public async Task Package_nodes_qs_and_dashboard_give_the_same_answer(string culture, int seed)
    {
        CultureInfo.CurrentCulture = new(culture);
        await RunAsync(Gen.Const(seed), rounds: 1);
    }

    [Fact(Explicit = true)]
    public Task Package_nodes_qs_and_dashboard_give_the_same_answer_in_many_more_cases() => RunAsync(Gen.Int, 40 * Soak.Rounds(10));

    private async Task RunAsync(Gen<int> seeds, int rounds)
    {
        var options = new DashboardOptions { Gateways = { node.Gateway }, Users = { new("owner", DashboardKey) }, Deadline = Eventually.Deadline };
        await using var dashboard = await DashboardServer.StartAsync(options, new(IPAddress.Loopback, 0), builder => builder.Logging.ClearProviders(), Stop);
        _http.BaseAddress = dashboard.Address;
        _http.DefaultRequestHeaders.Add("X-Quicksilver-Dashboard", "1");
        (await _http.PostAsJsonAsync("/signin", new { ticket = DashboardKey }, Stop)).EnsureSuccessStatusCode();
        await seeds.SampleAsync(seed => CompareAsync(new RandomFlags(seed) { Segments = ["segments/a", "segments/A", "segments/b", "segments/c"] }), iter: rounds, threads: 1);
    }

    private async Task CompareAsync(RandomFlags random)
    {
        var keyspace = $"agree-{Interlocked.Increment(ref s_keyspaces)}";
        var prefixes = random.Pick<string[]>([], ["", "prod/"], ["base/", "prod"]);
        var texts = await WriteAsync(keyspace, random, prefixes);
        using var app = new App(node.Url, builder => builder.AddQuicksilverFeatureManagement(keyspace, options =>
        {
            options.StartTimeout = Eventually.Deadline;
            Array.ForEach(prefixes, options.Prefixes.Add);
        }).WithAttributes(_ => null));
        var answers = new HashSet<string>();
        foreach (var number in Enumerable.Range(0, Names + 1))
        {
            for (var i = 0; i < 5; i++)
            {
                var (name, caller) = (Spelling(random, number), random.Caller());
                caller = caller.User is null ? caller : caller with { Attributes = random.Attributes() };
                var expected = await InApplicationAsync(app, name, caller);
                List<string> others = [await OverOfrepAsync(keyspace, prefixes, name, caller), await OnDashboardAsync(keyspace, prefixes, name, caller)];
                if (i == 0 && expected is not (Invalid or Missing))
                {
                    others.Add(await ByQsAsync(keyspace, prefixes, name, caller));
                }

                Assert.True(
                    others.TrueForAll(other => other == expected),
                    $"{name} with [{string.Join(',', prefixes)}] for {caller}: '{expected}', but [{string.Join('|', others)}].\n{string.Join('\n', texts[number].Concat(texts[-1]))}");
                answers.Add(expected);
            }
        }

        Assert.Superset(new HashSet<string> { "on", "off", Missing }, answers);
    }

    private static string Spelling(RandomFlags random, int number) => $"{random.Pick("größe", "Größe", "GRÖßE")}-{number}";

    private async Task<ILookup<int, string>> WriteAsync(string keyspace, RandomFlags random, string[] prefixes)
    {
        // More keys with the same beginning than a search for a name reads at once.
        await node.PutAsync(keyspace, [.. Enumerable.Range(0, 70).Select(i => ($"größe-other-{i}", "on"))]);
        var rows = new Dictionary<string, (int Number, string Text)>();
        string[] folders = prefixes.Length == 0 ? [""] : [prefixes[0], "prod/"];
        foreach (var number in Enumerable.Range(0, Names))
        {
            // An application falls back from an invalid flag to another one of its name, and a node does not.
            var isInvalid = random.OneIn(10);
            for (var copies = isInvalid ? 1 : random.Pick(1, 1, 2, 3); copies > 0; copies--)
            {
                var key = random.Pick(folders) + Spelling(random, number);
                rows[key] = (number, isInvalid ? random.InvalidDefinition() : Edited(random, key));
            }
        }

        foreach (var key in folders.SelectMany(folder => random.Segments.Select(segment => folder + segment)).Where(_ => !random.OneIn(3)))
        {
            rows[key] = (-1, random.SegmentText());
        }

        await node.Keyspace(keyspace).CommitAsync([], [.. rows.Select(row => Mutation.Put(row.Key, random.Saved(row.Value.Text)))], cancellation: Stop);
        return rows.ToLookup(row => row.Value.Number, row => $"{row.Key} = {row.Value.Text}");
    }

    private static string Edited(RandomFlags random, string key)
    {
        var text = random.OneIn(6) ? random.Pick("on", "OFF", "True") : random.Definition().ToJsonString();
        try
        {
            text = random.OneIn(2) ? text : FlagEditor.Apply(key, text, random.Edit(), random.Edit()).Text;
            return random.OneIn(2) ? text : FlagEditor.Apply(key, text, random.ExtendingEdit("Text"), random.ExtendingEdit("Number")).Text;
        }
        catch (ArgumentException)
        {
            return text;
        }
    }

    private static Dictionary<string, object?> AttributesOf(Caller caller) => caller.Attributes.ToDictionary(
        one => one.Key, object? (one) =>
            one.Value is ['[', .. var items, ']'] ? items.Split(',', StringSplitOptions.RemoveEmptyEntries) : one.Value);

    private static string Answer(bool isOn, string? variant) => $"{(isOn ? "on" : "off")}\t{variant}".TrimEnd();

    private static async Task<string> InApplicationAsync(App app, string name, Caller caller)
    {
        var features = app.Get<IVariantFeatureManager>();
        var context = app.Get<IFlagSegments>().ContextOf(caller.User, caller.Groups, AttributesOf(caller));
        try
        {
            if (await app.Get<IFeatureDefinitionProvider>().GetFeatureDefinitionAsync(name) is null)
            {
                return Missing;
            }

            return caller.User is null
                ? Answer(await features.IsEnabledAsync(name, Stop), (await features.GetVariantAsync(name, Stop))?.Name)
                : Answer(await features.IsEnabledAsync(name, context, Stop), (await features.GetVariantAsync(name, context, Stop))?.Name);
        }
        catch (FeatureManagementException)
        {
            return Invalid;
        }
    }

    private async Task<string> OverOfrepAsync(string keyspace, string[] prefixes, string name, Caller caller)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{node.Url}/flags/{keyspace}/ofrep/v1/evaluate/flags/{name}")
        {
            Content = JsonContent.Create(new { context = new Dictionary<string, object?>(AttributesOf(caller)) { ["targetingKey"] = caller.User, ["groups"] = caller.Groups } }),
        };
        if (prefixes.Length > 0)
        {
            request.Headers.Add("Quicksilver-Prefixes", string.Join(',', prefixes));
        }

        using var response = await _http.SendAsync(request, Stop);
        var answer = (await response.Content.ReadFromJsonAsync<JsonNode>(Stop))!;
        return (string?)answer["errorCode"] switch
        {
            "PARSE_ERROR" => Invalid,
            "FLAG_NOT_FOUND" => Missing,
            _ when answer["metadata"]?["enabled"] is { } state => Answer((bool)state, (string?)answer["variant"]),
            _ => answer["value"] is { } value ? Answer((bool)value, null) : answer.ToJsonString(),
        };
    }

    private async Task<string> OnDashboardAsync(string keyspace, string[] prefixes, string name, Caller caller)
    {
        using var response = await _http.PostAsJsonAsync($"/api/flags/{keyspace}/try", new { name, caller.User, caller.Groups, caller.Attributes, prefixes }, Stop);
        if (response.StatusCode == HttpStatusCode.NotFound)
        {
            return Missing;
        }

        var answer = (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>(Stop))!;
        return answer["problem"] is null ? Answer((bool)answer["isEnabled"]!, (string?)answer["variant"]) : Invalid;
    }

    private async Task<string> ByQsAsync(string keyspace, string[] prefixes, string name, Caller caller)
    {
        string[] user = caller.User is null ? [] : ["--user", caller.User];
        var output = await node.QsAsync(
        [
            "flag", "eval", keyspace, name, .. user, .. caller.Groups.SelectMany(group => new[] { "--group", group }),
            .. prefixes.SelectMany(prefix => new[] { "--prefix", prefix }),
            .. caller.Attributes.SelectMany(one => new[] { "--attribute", $"{one.Key}={one.Value}" }),
        ]);
        return string.Join('\t', output.TrimEnd().Split('\t').Take(2));
    }
}
