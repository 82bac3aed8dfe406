using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Scalar = System.Text.Json.Nodes.JsonValue;

namespace Quicksilver.Cli.Import;

/// <summary>Converts the flags of one environment of Unleash: its export, or the answer of <c>/api/client/features</c>.</summary>
internal sealed class UnleashFile(JsonNode root)
{
    private readonly ILookup<string?, JsonObject> _strategies = root.Objects("featureStrategies").ToLookup(one => one.Text("featureName"));
    private readonly ILookup<string?, JsonObject> _environments = root.Objects("featureEnvironments").ToLookup(one => one.Text("featureName"));

    /// <summary>Throws <see cref="JsonException"/> or <see cref="FormatException"/>.</summary>
    public static List<ReadRecord> Read(string text, ImportContext context) => JsonFile.Read(text, json =>
    {
        if (!json.Root.TryGetProperty("features", out var features) || features.ValueKind != JsonValueKind.Array)
        {
            throw new FormatException("it has no array 'features', as an export of Unleash has.");
        }

        var file = new UnleashFile(ConvertedFlag.NodeOf(json.Root)!);
        return file._environments.Any(ofFlag => ofFlag.Count() > 1)
            ? throw new FormatException("it has several environments. Export one at a time, and import each into its own keyspace or prefix.")
            : ConvertedFlag.ConvertAll(
                features.EnumerateArray().Select(feature => (ConvertedFlag.NodeOf(feature).Text("name") ?? "", feature)), json, context,
                Dialect.Unleash, file.Fill);
    });

    private void Fill(JsonNode feature, ConvertedFlag flag)
    {
        var name = feature.Text("name");
        var state = _environments[name].FirstOrDefault() ?? feature;
        if (feature.Objects("dependencies").Any() || root.Objects("dependencies").Any(one => one.Text("feature") == name && one.Objects("dependencies").Any()))
        {
            throw new NotSupportedException("it depends on another flag");
        }

        var all = feature.Objects("strategies").Concat(_strategies[name]).ToList();
        var strategies = all.FindAll(strategy => !IsSet(strategy, "disabled"));
        var rules = strategies.Select(strategy => RuleOf(strategy, name!)).ToList();
        if (all.Count > 0 && !rules.Exists(rule => rule.Percent == 100 && rule.Who.Alternatives is [[]]))
        {
            // Strategies with one group ID draw the same users, so the highest share of a caller counts.
            flag.Target([]);
            foreach (var draw in rules.GroupBy(rule => rule.Percent < 100 ? rule.Draw : null))
            {
                flag.Target(draw.OrderByDescending(rule => rule.Percent).Select(rule => (rule.Who, rule.Percent)));
            }

            flag.DrawPercentages(rules.Where(rule => rule.Percent is > 0 and < 100).Select(rule => rule.Draw));
        }

        var owners = strategies.Select(strategy => strategy.Objects("variants").Any() ? strategy : state).DefaultIfEmpty(state)
            .DistinctBy(owner => (string.Concat(owner.Objects("variants")), SplitOf(owner, name!)?.By)).ToList();
        AddVariants(flag, owners is [var only] ? only : throw new NotSupportedException("its strategies have different variants"));
        flag.Edit(new FlagEdit.Annotate(feature.Text("description"), IsSet(feature, "impressionData") ? true : null));
        flag.Edit(new FlagEdit.Switch(state.Text("enabled") is null
            ? throw new NotSupportedException("the file does not say whether it is enabled")
            : IsSet(state, "enabled") && !IsSet(feature, "archived")));
    }

    private (Callers Who, double Percent, Draw Draw) RuleOf(JsonObject strategy, string flag)
    {
        var (kind, parameters) = (strategy.Text("strategyName") ?? strategy.Text("name"), strategy["parameters"]);
        string[] Listed(string field) => (parameters.Text(field) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        double Share(string field, string? stickiness) =>
            !double.TryParse(parameters.Text(field), CultureInfo.InvariantCulture, out var share) ? throw new NotSupportedException("a percentage is not a number")
            : share is 0 or 100 || stickiness != "random" ? share : throw Random();
        var (who, percent) = kind switch
        {
            "default" => (Callers.All, 100),
            "flexibleRollout" => (Callers.All, Share("rollout", parameters.Text("stickiness"))),
            "gradualRolloutUserId" => (Callers.All, Share("percentage", "userId")),
            "gradualRolloutSessionId" => (Callers.All, Share("percentage", "sessionId")),
            "gradualRolloutRandom" => (Callers.All, Share("percentage", "random")),
            "userWithId" => (Callers.Of(new(CallerAttributes.User, "IN", Listed("userIds"))), 100),
            "remoteAddress" when Listed("IPs").All(address => IPAddress.TryParse(address, out _)) => (Callers.Of(new("remoteAddress", "IN", Listed("IPs"))), 100),
            _ => throw new NotSupportedException($"it has the strategy '{kind}'"),
        };

        // With a field that it sticks to, Unleash turns a flag off for callers who lack that field, even at 100 %.
        var sticks = kind switch { "gradualRolloutUserId" => "userId", "gradualRolloutSessionId" => "sessionId", _ => parameters.Text("stickiness") };
        who = percent == 100 && sticks is not (null or "" or "default" or "random")
            ? who.And(Callers.Of(new(AttributeOf(sticks), "NOT_IN", [""])))
            : who;
        var constraints = strategy.Objects("constraints").Concat(strategy.Texts("segments").SelectMany(ConstraintsOfSegment));
        var constrained = constraints.Aggregate(who, (all, constraint) => all.And(CallersOf(constraint)));
        return (constrained, percent, new(GroupOf(strategy, flag), UnitOf(sticks)));
    }

    private IEnumerable<JsonObject> ConstraintsOfSegment(string id) =>
        root.Objects("segments").FirstOrDefault(segment => segment.Text("id") == id) is { } found && found.ContainsKey("constraints")
            ? found.Objects("constraints")
            : throw new NotSupportedException("the file lacks the constraints of its segments. Import the answer of /api/client/features, which has them");

    /// <summary>Unleash negates the result, so there a missing attribute matches a negated constraint.</summary>
    private static Callers CallersOf(JsonObject json)
    {
        var given = Constraint.Of(json);
        var how = ConstraintOperator.Find(given.Operator) ?? throw new NotSupportedException($"it has the operator '{given.Operator}'");
        var values = how.TakesList ? json.Texts("values") : json.Text("value") is { } value ? [value] : given.Values;
        values = how.TakesList ? [.. values.Where(one => one != "").Select(one => one.Trim())] : values;
        if (how.Kind == AttributeKind.Version && !Semver.SemVersion.TryParse(values.FirstOrDefault() ?? "", Semver.SemVersionStyles.Strict, out _))
        {
            throw new NotSupportedException("a constraint has a version that Unleash cannot read");
        }

        var plain = Callers.Of(new(AttributeOf(given.ContextName), how.Name == "NOT_IN" ? "IN" : how.Name, values)
        {
            CaseInsensitive = given.CaseInsensitive && how.Name.StartsWith("STR_", StringComparison.Ordinal),
        });
        return given.Inverted != (how.Name == "NOT_IN") ? plain.Not() : plain;
    }

    /// <summary>Null unless several variants have a weight.</summary>
    /// <param name="owner">A strategy, or the flag.</param>
    private static Draw? SplitOf(JsonNode owner, string flag)
    {
        if (owner.Objects("variants").Count(variant => variant.Number("weight") > 0) < 2)
        {
            return null;
        }

        var sticks = owner.Objects("variants").First().Text("stickiness") is [_, ..] own ? own : owner["parameters"].Text("stickiness");
        return sticks == "random" ? throw Random() : new($"allocation\n{GroupOf(owner, flag)}", UnitOf(sticks));
    }

    private static void AddVariants(ConvertedFlag flag, JsonNode owner)
    {
        // Without any weight, Unleash gives no variant, not even by an override.
        var variants = owner.Objects("variants").ToList();
        var weights = variants.ConvertAll(variant => (Name: variant.Text("name") ?? "", Weight: variant.Number("weight")));
        var hasWeight = weights.Exists(one => one.Weight > 0);
        foreach (var (variant, (name, _)) in variants.Zip(weights))
        {
            var value = variant["payload"].Text("value") ?? name;
            flag.Edit(new FlagEdit.Variant(name, variant["payload"].Text("type") is "json" or "number" ? value : Scalar.Create(value).ToJsonString()));
            foreach (var (attribute, values) in variant.Objects("overrides").Select(one => (one.Text("contextName") ?? "", one.Texts("values"))))
            {
                flag.Allocate(name, hasWeight ? Callers.Of(new(AttributeOf(attribute), "IN", values)) : Callers.None);
            }
        }

        flag.Split(weights, SplitOf(owner, flag.Name));
        if (variants.Count > 0)
        {
            flag.Warn("over OpenFeature, a flag with variants has the variant's value, not true or false. Ask for it with that type, and a default for 'off'");
        }
    }

    private static string AttributeOf(string field) => field == "userId" ? CallerAttributes.User : field;

    private static string UnitOf(string? stickiness) =>
        stickiness is null or "" or "default" ? CallerAttributes.User : AttributeOf(stickiness);

    private static string GroupOf(JsonNode strategy, string flag) => strategy["parameters"].Text("groupId") is [_, ..] group ? group : flag;

    private static NotSupportedException Random() => new("its percentage sticks to 'random', and here to a user or an attribute");

    private static bool IsSet(JsonNode? parent, string field) => parent.Text(field) == "true";
}
