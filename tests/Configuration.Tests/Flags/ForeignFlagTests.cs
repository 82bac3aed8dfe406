using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Quicksilver.FeatureManagement;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: an imported flag gives the answers of its origin, and any other is named. Method: Unleash's client specification (Apache-2.0),
/// and flagd's own evaluator, both from npm. <c>QS_FLAGD_FILES</c> names a directory with more files of flagd.
/// </summary>
[Collection(FlagNode.Name)]
public sealed class ForeignFlagTests(Node node) : IDisposable
{
    private const string Flagd = """
        {"$evaluators": {"staff": {"ends_with": [{"var": "email"}, "@example.com"]}}, "flags": {
          "plain": {"state": "ENABLED", "defaultVariant": "off", "variants": {"on": true, "off": false}},
          "workers": {"state": "ENABLED", "defaultVariant": "few", "variants": {"few": 5, "many": 50.5}},
          "ios": {"state": "ENABLED", "defaultVariant": "off", "variants": {"on": true, "off": false}, "targeting": {"if": [
            {"or": [{"$ref": "staff"}, {"and": [{"==": [{"var": "os"}, "ios"]}, {"sem_ver": [{"var": "app"}, ">=", "2.3.0"]}]}]}, "on"]}},
          "except": {"state": "ENABLED", "defaultVariant": "on", "variants": {"on": true, "off": false}, "targeting": {"if": [
            {"in": [{"var": "targetingKey"}, ["ada"]]}, "on", {"and": [{"!=": [{"var": "os"}, "ios"]}, {"<": [{"var": "age"}, 18]}]}, "off", null]}},
          "bare": {"state": "ENABLED", "defaultVariant": "false", "variants": {"true": true, "false": false},
            "targeting": {"!": {"or": [{"starts_with": [{"var": "email"}, "bo"]}, {"in": ["@faas", {"var": ["email"]}]}]}}},
          "colour": {"state": "ENABLED", "defaultVariant": "red", "variants": {"red": "1", "green": {"r": 0}, "blue": "b"}, "targeting": {"if": [
            {"$ref": "staff"}, {"if": [{">=": [{"var": "age"}, 18]}, "green", "red"]}, {"==": [{"var": "beta"}, true]}, "blue"]}},
          "drawn": {"state": "ENABLED", "defaultVariant": "a", "variants": {"a": "a", "b": "b"}, "targeting": {"fractional": [["a", 1], ["b", 3]]}},
          "nested": {"state": "ENABLED", "defaultVariant": "a", "variants": {"a": 1, "b": 2}, "targeting": {"if": [{"==": [{"var": "a.b"}, 1]}, "b"]}}
        }}
        """;

    /// <summary>Prints each flag's values for callers who are made of the attributes and values in its file. A drawn flag has several.</summary>
    private const string Oracle = """
        const { FlagdCore } = require('@openfeature/flagd-core'), text = require('fs').readFileSync(process.argv[1], 'utf8');
        const quiet = { error() {}, warn() {}, info() {}, debug() {} }, core = new FlagdCore(undefined, quiet), file = JSON.parse(text);
        core.setConfigurations(text);
        let seed = 1;
        const pick = all => all[(seed = seed * 48271 % 2147483647) % all.length];
        const expand = rule => JSON.parse(JSON.stringify(rule ?? {}), (_, one) => file.$evaluators?.[one?.$ref] ?? one);
        const leaves = one => typeof one === 'object' && one !== null ? Object.values(one).flatMap(leaves) : [one];
        const near = one => typeof one === 'number' ? [one - 1, one, one + 1] : typeof one !== 'string' ? [one, false]
            : /^\d+\.\d+\.\d+$/.test(one) ? [one, '0.0.1', '2.10.0', '99.0.0'] : [one, one, `x${one}`, `${one}x`];
        for (const [flag, { targeting }] of Object.entries(file.flags).filter(([, one]) => one.state === 'ENABLED')) {
            const values = {};
            JSON.stringify(expand(targeting), (_, one) => {
                const name = Array.isArray(one) && one.find(part => typeof part?.var === 'string')?.var;
                if (name) {
                    (values[name] ??= [undefined]).push(...one.filter(part => !part?.var && !/^[!<>=^~]+$/.test(part)).flatMap(leaves).flatMap(near));
                }

                return one;
            });
            for (let i = 0; i < (targeting ? 40 : 1); i++) {
                const context = { targetingKey: `user-${i}`, ...Object.fromEntries(Object.entries(values).map(([name, all]) => [name, pick(all)])) };
                const answer = core.getFlag(flag).evaluate(context, quiet);
                console.log(JSON.stringify({ flag, context, value: answer.value, isDrawn: /"fractional"/.test(JSON.stringify(expand(targeting))) }));
            }
        }
        """;

    private readonly HttpClient _http = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _http.Dispose();

    /// <param name="leftOut">The flags that the import must name.</param>
    [Theory]
    [InlineData("01", "")]
    [InlineData("02", "")]
    [InlineData("09", "")]
    [InlineData("11", "")]
    [InlineData("13", "F7.invalid-operator")]
    [InlineData("14", "F8.invalidSemverWithLeadingV")]
    [InlineData("15", "F9.withMissingSegment")]
    public async Task The_cases_of_Unleash_hold_in_the_package_over_OFREP_and_in_qs(string number, string leftOut)
    {
        var package = await NpmPackage.InstallAsync("@unleash/client-specification", "6.2.1", Stop);
        var file = Directory.GetFiles(Path.Combine(package, "node_modules/@unleash/client-specification/specifications"), $"{number}-*").Single();
        var (specification, keyspace) = (JsonNode.Parse(await File.ReadAllTextAsync(file, Stop))!, $"unleash-{number}");

        // These variants stick to another field than the user, and no case asks for them.
        specification["state"]!["features"]!.AsArray().ToList().ForEach(feature => feature!.AsObject().Remove("variants"));
        var named = await ImportAsync(keyspace, Encoding.UTF8.GetBytes(specification["state"]!.ToJsonString()), "unleash");

        Assert.Equal(leftOut, string.Join(' ', named));
        using var app = new App(node.Url, builder => builder.AddQuicksilverFeatureManagement(keyspace, options => options.StartTimeout = Eventually.Deadline));
        var known = specification["state"]!["features"]!.AsArray().Select(feature => (string)feature!["name"]!).Except(named).ToHashSet();
        foreach (var test in specification["tests"]!.AsArray().Where(test => known.Contains((string)test!["toggleName"]!)))
        {
            var (flag, expected, given) = ((string)test!["toggleName"]!, (bool)test["expectedResult"]!, test["context"]!.AsObject());
            var context = given.Concat(given["properties"]?.AsObject() ?? []).Where(field => field.Value is JsonValue)
                .ToDictionary(field => field.Key == "userId" ? "targetingKey" : field.Key, object? (field) => $"{field.Value}");
            var who = app.Get<IFlagSegments>().ContextOf((string?)context.GetValueOrDefault("targetingKey"), null, context);
            string[] user = who.UserId is null ? [] : ["--user", who.UserId];
            var byQs = await node.QsAsync(["flag", "eval", keyspace, flag, .. user, .. context.SelectMany(one => new[] { "--attribute", $"{one.Key}={one.Value}" })]);

            Assert.Equal(
                (flag, $"{test["description"]}", expected, expected, expected),
                (flag, $"{test["description"]}", await app.Get<IFeatureManager>().IsEnabledAsync(flag, who), (bool)(await EvaluateAsync(keyspace, flag, context))!, byQs == "on\n"));
        }
    }

    [Fact]
    public async Task An_export_of_Unleash_keeps_its_shares_and_says_that_users_are_drawn_anew()
    {
        const string Export = """
            {"features": [{"name": "sale", "description": "Winter"}, {"name": "random"}, {"name": "child"}, {"name": "pro"}],
             "featureEnvironments": [{"featureName": "sale", "enabled": true, "variants": [
                {"name": "a", "weight": 250, "payload": {"type": "string", "value": "1"}}, {"name": "b", "weight": 750}]}],
             "featureStrategies": [
              {"featureName": "sale", "name": "flexibleRollout", "parameters": {"rollout": "20", "groupId": "g", "stickiness": "default"}},
              {"featureName": "sale", "name": "flexibleRollout", "parameters": {"rollout": "50", "groupId": "g"},
               "constraints": [{"contextName": "country", "operator": "IN", "values": ["DE"]}]},
              {"featureName": "sale", "name": "default", "disabled": true},
              {"featureName": "random", "name": "flexibleRollout", "parameters": {"rollout": "5", "stickiness": "random"}},
              {"featureName": "pro", "name": "default", "segments": [1]}],
             "segments": [{"id": 1, "name": "pro"}], "dependencies": [{"feature": "child", "dependencies": [{"feature": "sale"}]}]}
            """;
        await node.PutAsync("export", ("other", "on"));
        await File.WriteAllTextAsync(node.PathOf("export.json"), Export, Stop);
        Assert.Contains("add --format unleash", (await node.RunQsAsync("import", "export", node.PathOf("export.json"))).Errors, StringComparison.Ordinal);
        Assert.NotEqual(0, (await node.RunQsAsync("apply", "export", node.PathOf("export.json"), "--format", "unleash", "--owner", "team")).ExitCode);
        var (code, _, errors) = await node.RunQsAsync("import", "export", node.PathOf("export.json"), "--format", "unleash");

        Assert.Equal(0, code);
        Assert.Matches("(?s)'random'.*sticks to 'random'.*'child'.*depends on.*'pro'.*/api/client/features.*drawn anew.*attribute 'country'", errors);
        Assert.Matches(
            @"(?s)50 % of the segment sale and 20 % of the segment sale~2 .*The variant a is for 25 %.*country is DE\..*country is not DE \(or is missing\)",
            (await node.RunQsAsync("flag", "show", "export", "sale")).Errors);
    }

    [Fact]
    public async Task The_flags_of_flagd_have_the_values_that_its_evaluator_gives()
    {
        var directory = await NpmPackage.InstallAsync("@openfeature/flagd-core", "4.0.1", Stop);
        await File.WriteAllTextAsync(node.PathOf("flagd.json"), Flagd, Stop);
        var more = Environment.GetEnvironmentVariable("QS_FLAGD_FILES") is { } folder ? Directory.GetFiles(folder) : [];
        foreach (var (number, file) in more.Prepend(node.PathOf("flagd.json")).Index())
        {
            var named = await ImportAsync($"flagd-{number}", await File.ReadAllBytesAsync(file, Stop), "flagd");
            await using var oracle = ChildProcess.StartFile("node", ["-e", Oracle, file], directory: directory);
            Assert.True(await oracle.WaitAsync(Stop) == 0, oracle.Errors);
            var cases = oracle.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)
                .Where(one => one["value"] is not null && !(bool)one["isDrawn"]! && !named.Contains((string)one["flag"]!)).ToList();
            foreach (var one in cases)
            {
                var value = await EvaluateAsync($"flagd-{number}", (string)one["flag"]!, one["context"]!);
                Assert.True(JsonNode.DeepEquals(one["value"], value), $"{file}: {one.ToJsonString()}, but here it is {value}");
            }

            TestContext.Current.TestOutputHelper!.WriteLine($"{file}: {cases.Count} cases of {cases.DistinctBy(one => $"{one["flag"]}").Count()} flags, {named.Count} left out");
            Assert.True(number > 0 || (named is ["nested"] && cases.Count == 162), $"{cases.Count} cases; left out: {string.Join(' ', named)}");
        }

        Assert.Contains("a is for 25 % of the users", (await node.RunQsAsync("flag", "show", "flagd-0", "drawn")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_as_people_save_it_gives_the_same_keys()
    {
        var edited = $"// ours\r\n{Flagd.Replace("\n", " /* note */\r\n", StringComparison.Ordinal)}\r\n";
        await ImportAsync("saved-clean", Encoding.UTF8.GetBytes(Flagd), "flagd");
        foreach (var encoding in new[] { Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode })
        {
            await ImportAsync($"saved-{encoding.CodePage}", [.. encoding.Preamble, .. encoding.GetBytes(edited)], "flagd");
            Assert.Equal(await node.QsAsync("scan", "saved-clean"), await node.QsAsync("scan", $"saved-{encoding.CodePage}"));
        }
    }

    /// <summary>Returns the flags that were left out.</summary>
    private async Task<List<string>> ImportAsync(string keyspace, byte[] file, string format)
    {
        await node.QsAsync("keyspace", "create", keyspace);
        await File.WriteAllBytesAsync(node.PathOf(keyspace), file, Stop);
        var (code, output, errors) = await node.RunQsAsync("import", keyspace, node.PathOf(keyspace), "--format", format, "--json");
        var named = Regex.Matches(output, "the flag '(.*?)' cannot keep").Select(found => found.Groups[1].Value).ToList();
        Assert.True(code == 0, output + errors);
        return named;
    }

    private async Task<JsonNode?> EvaluateAsync(string keyspace, string flag, object context)
    {
        using var answer = await _http.PostAsJsonAsync($"{node.Url}/flags/{keyspace}/ofrep/v1/evaluate/flags/{flag}", new { context }, Stop);
        return (await answer.Content.ReadFromJsonAsync<JsonNode>(Stop))!["value"];
    }
}
