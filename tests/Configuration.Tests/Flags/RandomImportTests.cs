using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.FeatureManagement;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: each imported flag agrees with its origin, apart from which callers a percentage draws. Method: seeded random files, and the
/// evaluators of Unleash and flagd from npm. Many users have each set of attributes, and both sides must give them the same set of answers.
/// </summary>
[Collection(FlagNode.Name)]
public sealed class RandomImportTests(Node node)
{
    /// <summary>With so many, even the rarest answer of 20 % is all but certain to occur.</summary>
    private const int Users = 64;

    /// <summary>Prints, by flag, the set of answers for each list of users.</summary>
    private const string Oracle = """
        const [, format, path, callersPath] = process.argv, read = name =>
            require('fs').readFileSync(name, 'utf8'), file = JSON.parse(read(path));
        const evaluators = {
            flagd() {
                const quiet = { error() {}, warn() {}, info() {}, debug() {} }, core =
                    new (require('@openfeature/flagd-core').FlagdCore)(undefined, quiet);
                core.setConfigurations(read(path));
                return (flag, context) => core.getFlag(flag).evaluate(context, quiet).value ?? 'error';
            },
            unleash() {
                const lib = `${process.cwd()}/node_modules/unleash-client/lib`;
                const client = new (require(`${lib}/client`).default)(
                    { getToggle: name => file.features.find(one => one.name === name), getSegment: () => file.segments[0] },
                    require(`${lib}/strategy`).defaultStrategies);
                return (flag, properties) => {
                    const variant = client.getVariant(flag, { userId: properties.targetingKey, properties });
                    return variant.enabled ? variant.name : variant.feature_enabled;
                };
            },
        };
        const evaluate = evaluators[format](), callers = JSON.parse(read(callersPath));
        const answers = flag => callers.map(alike => [...new Set(alike.map(context => `${evaluate(flag, context)}`))].sort().join());
        console.log(JSON.stringify(Object.fromEntries((file.features?.map(one => one.name) ?? Object.keys(file.flags)).map(flag => [flag, answers(flag)]))));
        """;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static MatrixTheoryData<string, int> Files => new(["unleash", "flagd"], [1, 2]);

    public static MatrixTheoryData<string, int> MoreFiles => new(["unleash", "flagd"], Enumerable.Range(3, 12));

    [Theory]
    [MemberData(nameof(Files))]
    public async Task Each_imported_flag_gives_the_answers_of_its_origin(string format, int seed)
    {
        var (random, keyspace) = (new RandomForeignFiles(seed), $"random-{format}-{seed}");
        var file = JsonSerializer.SerializeToNode(format == "flagd" ? random.Flagd() : random.Unleash())!;
        var (flags, errors) = await ImportAsync(keyspace, format, file.ToJsonString());
        List<JsonObject[]> callers = [.. Enumerable.Range(0, 40).Select(_ => UsersWith(random.Caller()))];
        var (expected, compared) = (await AskOriginAsync(keyspace, format, callers), 0);

        Assert.InRange(flags.Count, RandomForeignFiles.Flags * 2 / 3, RandomForeignFiles.Flags);
        Assert.All(expected.Keys.Except(flags.Keys), name => Assert.Contains($"'{name}' cannot keep", errors, StringComparison.Ordinal));
        foreach (var (name, flag) in flags)
        {
            // After an error of flagd, each application has its own default.
            foreach (var (alike, answers) in callers.Zip(expected[name]).Where(one => one.Second != "error"))
            {
                var found = string.Join(',', (await AnswerAsync(flag, answers.Contains(',') ? alike : alike[..8])).Distinct().Order());
                if (found != answers)
                {
                    var origin = file["flags"]?[name] ?? file.Objects("features").Single(one => one.Text("name") == name);
                    Assert.Fail($"{found} in place of {answers} for {alike[0].ToJsonString()}: {FlagDocument.TextOf(origin)} {string.Join(' ', flag.Describe())}");
                }

                compared++;
            }
        }

        TestContext.Current.TestOutputHelper!.WriteLine($"{flags.Count} flags were imported, and agree in {compared} cases.");
        Assert.InRange(compared, 1_000, int.MaxValue);
    }

    [Theory(Explicit = true)]
    [MemberData(nameof(MoreFiles))]
    public Task Each_imported_flag_of_many_more_files_agrees(string format, int seed) =>
        Each_imported_flag_gives_the_answers_of_its_origin(format, seed);

    [Theory]
    [InlineData("default", "targetingKey", "org")]
    [InlineData("org", "org", "targetingKey")]
    public async Task Flags_of_one_group_select_the_same_callers_by_their_stickiness(string stickiness, string drawn, string other)
    {
        string Feature(string name, string constraint) => $$"""
            {"name": "{{name}}", "enabled": true, "strategies": [{"name": "flexibleRollout", "constraints": [{{constraint}}],
             "parameters": {"groupId": "checkout", "rollout": "30", "stickiness": "{{stickiness}}"} }]}
            """;
        var page = Feature("page", """{"contextName": "a", "operator": "NOT_IN", "values": ["x"]}""");
        var (flags, _) = await ImportAsync($"group-{stickiness}", "unleash", $$"""{"features": [{{page}}, {{Feature("api", "")}}]}""");

        var answers = await AnswerAsync(flags["api"], UsersWith([]));
        Assert.InRange(answers.Count(answer => answer == "true"), 8, 32);
        Assert.Equal(answers, await AnswerAsync(flags["page"], UsersWith(new() { [other] = "same" })));
        Assert.Single((await AnswerAsync(flags["page"], UsersWith(new() { [drawn] = "same" }))).Distinct());
    }

    [Fact]
    public async Task Flags_of_flagd_that_exclude_each_other_still_do_and_a_wrong_state_is_named()
    {
        const string Common = """ "defaultVariant": "off", "variants": {"on": true, "off": false} """;
        var (flags, errors) = await ImportAsync("exclusive", "flagd", $$"""
            {"flags": {"misspelt": {"state": "enabled", {{Common}} }, "missing": { {{Common}} },
              "one": {"state": "ENABLED", {{Common}}, "targeting": {"fractional": [{"var": "org"}, ["on", 1], ["off", 1]]} },
              "two": {"state": "ENABLED", {{Common}}, "targeting": {"fractional": [{"var": "org"}, ["off", 1], ["on", 1]]} } } }
            """);

        Assert.Matches("(?s)'misspelt'.*ENABLED or DISABLED.*'missing'.*ENABLED or DISABLED", errors);
        var pairs = (await AnswerAsync(flags["one"], UsersWith([]))).Zip(await AnswerAsync(flags["two"], UsersWith([])));
        Assert.Equal([("false", "true"), ("true", "false")], pairs.Distinct().Order());
    }

    private static JsonObject[] UsersWith(JsonObject attributes) => [.. Enumerable.Range(0, Users).Select(number =>
    {
        var context = attributes.DeepClone().AsObject();
        context["targetingKey"] ??= $"user-{number}";
        context["org"] ??= $"org-{number}";
        return context;
    })];

    private static async Task<List<string>> AnswerAsync(SegmentedFlag flag, JsonObject[] callers)
    {
        var answers = new List<string>();
        foreach (var context in callers)
        {
            var user = new FlagUser(
                context.Text("targetingKey"), [], context.ToDictionary(field => field.Key, object? (field) => field.Value));
            var result = await flag.EvaluateAsync(user, TimeProvider.System);
            var state = result.IsEnabled ? "true" : "false";
            answers.Add(result.IsBoolean ? state : result.Variant ?? state);
        }

        return answers;
    }

    private async Task<Dictionary<string, string[]>> AskOriginAsync(string keyspace, string format, List<JsonObject[]> callers)
    {
        var (package, version) = format == "flagd" ? ("@openfeature/flagd-core", "4.0.1") : ("unleash-client", "6.12.2");
        var directory = await NpmPackage.InstallAsync(package, version, Stop);
        await File.WriteAllTextAsync(node.PathOf($"{keyspace}.callers"), JsonSerializer.Serialize(callers), Stop);
        await using var oracle = ChildProcess.StartFile(
            "node", ["-e", Oracle, format, node.PathOf(keyspace), node.PathOf($"{keyspace}.callers")], directory: directory);
        Assert.True(await oracle.WaitAsync(Stop) == 0, oracle.Errors);
        return JsonSerializer.Deserialize<Dictionary<string, string[]>>(oracle.Output)!;
    }

    private async Task<(Dictionary<string, SegmentedFlag> Flags, string Errors)> ImportAsync(string keyspace, string format, string file)
    {
        await node.QsAsync("keyspace", "create", keyspace);
        await File.WriteAllTextAsync(node.PathOf(keyspace), file, Stop);
        var (_, report, _) = await node.RunQsAsync(
            "import", keyspace, node.PathOf(keyspace), "--format", format, "--json", "--skip-bad-rows");
        var stored = (await node.Keyspace(keyspace).ScanAsync(cancellation: Stop).ToListAsync(Stop))
            .Select(row => Flag.Read(row.Key.ToString(), row.Entry.Text)).ToDictionary(flag => flag.Name);
        SegmentedFlag Join(Flag flag) => new(flag, flag.Segments.ToDictionary(name => name, name => stored[name]));
        return (stored.Values.Where(flag => !flag.IsSegment).ToDictionary(flag => flag.Name, Join), report);
    }
}
