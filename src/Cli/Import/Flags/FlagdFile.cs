using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Scalar = System.Text.Json.Nodes.JsonValue;

namespace Quicksilver.Cli.Import;

/// <summary>Converts the flags of flagd. Their targeting must be a chain of <c>if</c>, whose results are variants or <c>fractional</c>.</summary>
internal sealed class FlagdFile(FlagdLogic logic)
{
    private const string FlagKey = "$flagd.flagKey";

    /// <summary>Throws <see cref="JsonException"/> or <see cref="FormatException"/>.</summary>
    public static List<ReadRecord> Read(string text, ImportContext context) => !FlagDocument.BeginsAsJson(text)
        ? throw new FormatException("it is not JSON. Convert YAML first, for example with 'yq -o json'.")
        : JsonFile.Read(text, json =>
        {
            if (!json.Root.TryGetProperty("flags", out var flags) || flags.ValueKind != JsonValueKind.Object)
            {
                throw new FormatException("it has no object 'flags', as a file of flagd has.");
            }

            var file = new FlagdFile(new(json.Root.TryGetProperty("$evaluators", out var shared) ? ConvertedFlag.NodeOf(shared) : null));
            return ConvertedFlag.ConvertAll(JsonFile.Children(flags), json, context, Dialect.Flagd, file.Fill);
        });

    private void Fill(JsonNode json, ConvertedFlag flag)
    {
        if (json.Text("state") is not ("ENABLED" or "DISABLED"))
        {
            throw new ArgumentException("its field 'state' must be ENABLED or DISABLED");
        }

        var variants = json.Field("variants") as JsonObject ?? throw new ArgumentException("it has no variants");
        var fallback = json.Text("defaultVariant") is { } named && variants.ContainsKey(named)
            ? named
            : throw new NotSupportedException("it has no default variant, so each application's own default counts");
        var rules = RulesOf(json["targeting"], Callers.All, fallback)
            .Select(rule => rule.Draw is { } draw ? rule with { Draw = draw with { Seed = draw.Seed.Replace(FlagKey, flag.Name) } } : rule)
            .ToList();
        if (rules.SelectMany(rule => rule.Weights).FirstOrDefault(one => !variants.ContainsKey(one.Variant)).Variant is { } unknown)
        {
            throw new NotSupportedException($"its targeting returns '{unknown}', which is not one of its variants");
        }

        // A rule whose result is that of all the rest changes nothing.
        while (rules is [.., var before, var last] && before.Weights.SequenceEqual(last.Weights) && before.Draw == last.Draw)
        {
            rules.RemoveAt(rules.Count - 2);
        }

        var isOn = variants.All(variant => variant.Value?.GetValueKind() is JsonValueKind.True or JsonValueKind.False)
            ? FillBoolean(flag, variants, rules, fallback)
            : FillVariants(flag, variants, rules, fallback);
        flag.Edit(new FlagEdit.Annotate(json.Text("description") ?? json["metadata"].Text("description"), null));
        flag.Edit(new FlagEdit.Switch(isOn && json.Text("state") == "ENABLED"));
        if (json.Text("state") != "ENABLED" && variants.Any(variant => variant.Value?.GetValueKind() == JsonValueKind.True))
        {
            flag.Warn("a disabled flag is false here, while flagd gave the default in the application's code");
        }
    }

    /// <summary>Returns whether the flag is on. One that is false for all is off, so that its switch works.</summary>
    private static bool FillBoolean(ConvertedFlag flag, JsonObject variants, List<Rule> rules, string fallback)
    {
        // A percentage takes the lowest percentiles. If flags share a draw, it matters that one of them takes others.
        bool IsOn((string Variant, double) share) => (bool)variants[share.Variant]!;
        if (rules.Exists(rule => rule.Draw is { } draw && flag.IsShared(draw) && rule.Weights.SkipWhile(IsOn).Any(IsOn)))
        {
            FillVariants(flag, variants, rules, fallback);
            variants.Where(variant => !(bool)variant.Value!).ToList().ForEach(variant => flag.TurnOff(variant.Key));
            return true;
        }

        var shares = rules.ConvertAll(rule => (rule.Who, Percent: Math.Round(
            100 * rule.Weights.Where(one => (bool)variants[one.Variant]!).Sum(one => one.Weight) / rule.Weights.Sum(one => one.Weight), 4)));
        if (shares is not [{ Percent: 0 or 100 } constant])
        {
            flag.Target(shares);
            flag.DrawPercentages(rules.Where((_, i) => shares[i].Percent is > 0 and < 100).Select(rule => rule.Draw!));
            return true;
        }

        return constant.Percent == 100;
    }

    private static bool FillVariants(ConvertedFlag flag, JsonObject variants, List<Rule> rules, string fallback)
    {
        var others = rules[^1].Weights is [var only] ? only.Variant : fallback;
        foreach (var (name, value) in variants)
        {
            flag.Edit(new FlagEdit.Variant(name, value is null ? null : FlagDocument.TextOf(value), IsDefault: name == others));
        }

        foreach (var (who, weights, _) in rules.SkipLast(1))
        {
            flag.Allocate(weights is [var one] ? one.Variant : throw new NotSupportedException("it divides only some callers among variants"), who);
        }

        flag.Split(rules[^1].Weights.Count > 1 ? rules[^1].Weights : [], rules[^1].Draw);
        return true;
    }

    /// <summary>The first rule that has a caller decides. The last one has all of <paramref name="who"/>.</summary>
    private IEnumerable<Rule> RulesOf(JsonNode? result, Callers who, string fallback, int depth = 0)
    {
        var (operation, arguments) = result is JsonObject { Count: > 0 } ? logic.Split(result, depth) : (null, []);
        return operation switch
        {
            null => [new(who, [(result is Scalar ? result.ToString() : fallback, 1)])],
            "fractional" => FractionsOf(arguments, who, fallback),
            "if" => [
                .. arguments.Chunk(2).Where(pair => pair.Length == 2)
                    .SelectMany(pair => RulesOf(pair[1], who.And(logic.CallersOf(pair[0], depth)), fallback, depth + 1)),
                .. RulesOf(arguments.Length % 2 == 1 ? arguments[^1] : null, who, fallback, depth + 1),
            ],

            // A bare condition returns the variant 'true' or 'false'. Some return nothing for a missing attribute.
            "sem_ver" or "starts_with" or "ends_with" when fallback != "false" =>
                throw new NotSupportedException("its targeting is a bare comparison, and its default variant is not 'false'"),
            _ => [new(who.And(logic.CallersOf(result, depth)), [("true", 1)]), new(who, [("false", 1)])],
        };
    }

    private static IEnumerable<Rule> FractionsOf(JsonNode?[] arguments, Callers who, string fallback)
    {
        var seed = arguments is [not JsonArray and var first, ..] ? first : null;
        var draw = seed is null ? new(FlagKey, CallerAttributes.User) : DrawOf(seed);
        if (draw.By != CallerAttributes.User && seed.Field("var") is not null)
        {
            // Without 'cat', flagd draws only by text.
            yield return new(who.And(Callers.Of(new(draw.By, "STR_STARTS_WITH", [""])).Not()), [(fallback, 1)]);
        }

        var weights = WeightsOf(arguments.Skip(seed is null ? 0 : 1));
        yield return new(who, weights, weights.Count > 1 ? draw : null);
    }

    private static Draw DrawOf(JsonNode seed)
    {
        var parts = seed.Field("cat") as JsonArray ?? (IEnumerable<JsonNode?>)[seed];
        var isFixed = parts.ToLookup(part => part is Scalar || part.Text("var") == FlagKey);
        if (isFixed[false].ToList() is not [var attribute])
        {
            throw new NotSupportedException("its percentage does not stick to exactly one attribute");
        }

        var text = string.Concat(isFixed[true].Select(part => part.Text("var") ?? part!.ToString()));
        return new(text.Length > 0 ? text : "flagd", FlagdLogic.NameOf(attribute));
    }

    private static List<(string Variant, double Weight)> WeightsOf(IEnumerable<JsonNode?> shares)
    {
        var weights = shares.Select(item => item switch
        {
            JsonArray and [Scalar variant] => (variant.ToString(), Weight: 1),
            JsonArray and [Scalar variant, Scalar weight] when (double)weight >= 0 => (variant.ToString(), Weight: (double)weight),
            _ => throw new NotSupportedException("a share of 'fractional' is not a variant with a fixed weight"),
        }).Where(one => one.Weight > 0).ToList();
        return weights is [] ? throw new NotSupportedException("its 'fractional' has no weights") : weights;
    }

    private sealed record Rule(Callers Who, List<(string Variant, double Weight)> Weights, Draw? Draw = null);
}
