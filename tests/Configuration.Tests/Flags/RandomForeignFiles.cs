using System.Text.Json.Nodes;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Configuration.Tests;

/// <summary>Files of Unleash and flagd, and callers for them, from one seed. Any attribute can have a value of any JSON type.</summary>
internal sealed class RandomForeignFiles(int seed)
{
    public const int Flags = 80;

    private static readonly string[] s_attributes = ["a", "b"];
    private static readonly string[] s_texts = ["admin", "Admin", "adm", "min", "editor", "5", "1", "true"];
    private static readonly object[] s_constants = [.. s_texts, 5, 0, 1, 2.5, true, false];

    private static readonly JsonArray s_values = JsonNode.Parse("""
        ["admin", "Admin", "nonadmin", "editor", "", "5", "1", "true", "2.3.0", "2.10.0", "2.3.0-rc.1", "2.3", "v2.3.0", "2.3.0.1",
         5, 5.0, 0, 1, 2.5, -3, true, false, null, {}, {"admin": true},
         [], ["admin"], ["editor", "admin"], ["nonadmin"], [5], ["5"], [1, true, null], ["2.3.0"], [{"a": 1}, "admin"]]
        """)!.AsArray();

    private readonly RandomFlags _random = new(seed);

    public JsonObject Caller() => new(s_attributes.Where(_ => !_random.OneIn(8))
        .Select(name => KeyValuePair.Create(name, _random.Pick([.. s_values])?.DeepClone())));

    public object Unleash() => new
    {
        version = 2,
        segments = new[] { new { id = 1, constraints = Several(1, 1, Constraint) } },
        features = Enumerable.Range(0, Flags).Select(number =>
        {
            var (stickiness, groupId) = (Stickiness(), _random.Pick($"f{number}", $"f{number}", "shared"));
            object Strategy() => new
            {
                name = _random.Pick("flexibleRollout", "flexibleRollout", "default"), constraints = Several(0, 2, Constraint),
                parameters = new { rollout = _random.Pick("0", "40", "70", "100", "100"), stickiness, groupId },
                segments = Several(0, 1, () => 1),
            };
            var variants = _random.OneIn(4) ? Variants(Stickiness()) : [];
            return new { name = $"f{number}", enabled = !_random.OneIn(12), strategies = Several(1, 2, Strategy), variants };
        }).ToList(),
    };

    public object Flagd() => new
    {
        flags = Enumerable.Range(0, Flags).ToDictionary(number => $"f{number}", _ =>
        {
            var seed = _random.Pick<object[]>(
                [], [], [Var("org")], [Call("cat", Var("$flagd.flagKey"), Var("org"))], [Call("cat", "shared", Var("targetingKey"))]);
            object? Result() => _random.OneIn(5) ? Call("fractional", [.. seed, .. Weights()]) : _random.Pick("x", "y", "x", "y", null);
            var pairs = Several(1, 2, () => new[] { Condition(depth: 2), Result() }).SelectMany(pair => (object?[])pair);
            return new
            {
                state = "ENABLED", defaultVariant = _random.Pick("x", "y"), targeting = Call("if", [.. pairs, Result()]),
                variants = _random.OneIn(3) ? new { x = "x", y = "y" } : (object)new { x = true, y = false },
            };
        }),
    };

    private static Dictionary<string, object> Call(string operation, params object?[] arguments) => new() { [operation] = arguments };

    private static object Var(string name) => new { var = name };

    private object[] Several(int least, int most, Func<object> make) =>
        [.. Enumerable.Range(0, _random.Pick([.. Enumerable.Range(least, most - least + 1)])).Select(_ => make())];

    private string Stickiness() => _random.Pick("default", "userId", "org");

    private object[][] Weights() => _random.OneIn(3) ? [["y", 60], ["x", 40]] : [["x", 40], ["y", 60]];

    private object[] Variants(string stickiness) =>
    [
        new { name = "x", weight = 500, stickiness },
        new { name = "y", weight = _random.Pick(0, 500), stickiness, overrides = Several(0, 1, () => new { contextName = "a", values = Texts() }) },
    ];

    private object[] Texts() => Several(1, 3, () => _random.Pick(s_texts));

    private object Constraint()
    {
        var how = _random.Pick([.. ConstraintOperator.All, .. ConstraintOperator.All.Where(one => one.TakesList)]);
        return new
        {
            contextName = how.Kind == AttributeKind.Time ? "currentTime" : _random.Pick(s_attributes), @operator = how.Name,
            inverted = _random.OneIn(3), caseInsensitive = _random.OneIn(2), values = how.TakesList ? Texts() : [],
            value = how.Kind switch
            {
                AttributeKind.Time => $"{_random.Pick(RandomFlags.Times):O}",
                AttributeKind.Version => "2.3.0",
                _ => _random.Pick("0", "2.5", "5"),
            },
        };
    }

    private Dictionary<string, object> Condition(int depth)
    {
        var attribute = Var(_random.Pick(s_attributes));
        return _random.Pick([.. Enumerable.Range(0, depth > 0 ? 9 : 6)]) switch
        {
            0 => Call(_random.Pick("==", "!=", "===", "!=="), attribute, _random.Pick(s_constants)),
            1 => Call("in", attribute, Several(1, 3, () => _random.Pick(s_constants))),
            2 => Call("in", _random.Pick(s_constants), attribute),
            3 => Call(_random.Pick("starts_with", "ends_with"), attribute, _random.Pick(s_texts)),
            4 => Call(_random.Pick("<", "<=", ">", ">="), attribute, _random.Pick(0, 2.5, 5)),
            5 => Call("sem_ver", attribute, _random.Pick("=", "!=", "<", "<=", ">", ">="), "2.3.0"),
            6 => Call("!", Condition(depth - 1)),
            _ => Call(_random.Pick("and", "or"), Condition(depth - 1), Condition(depth - 1)),
        };
    }
}
