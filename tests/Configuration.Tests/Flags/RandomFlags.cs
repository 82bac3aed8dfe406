using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Configuration.Tests;

/// <summary>Who a flag is evaluated for.</summary>
internal sealed record Caller(string? User, string[] Groups)
{
    public Dictionary<string, string> Attributes { get; init; } = [];

    public override string ToString() => $"{User ?? "no user"} in [{string.Join(',', Groups)}] with {string.Join(',', Attributes)}";
}

/// <summary>Definitions, edits and users from one seed. No time is near the present, so that real clocks agree.</summary>
internal sealed class RandomFlags(int seed)
{
    private static readonly string[] Users = ["ada", "Ada", "bob", "eve", "zoë"];
    private static readonly string[] Groups = ["staff", "beta", "ring 1"];
    private static readonly string[] Variants = ["a", "b", "c"];
    private static readonly double[] Shares = [0, 12.5, 30, 50, 80, 100];

    /// <summary>With what cultures read differently, and one value that is not of the kind.</summary>
    private static readonly Dictionary<AttributeKind, string[]> Values = new()
    {
        [AttributeKind.Text] = ["IT", "it", "İT", "item"], [AttributeKind.Number] = ["1.5", "15", "-2", "1,5"],
        [AttributeKind.Time] = ["2011-02-01T00:00Z", "2011-01-02T00:00+01:00", "2001-01-01T00:00Z", "01.02.2011"],
        [AttributeKind.Version] = ["5.9.0", "5.10", "5.10.0-rc.1", "new"],
    };

    private readonly Random _random = new(seed);

    /// <summary>That flags target, beside groups.</summary>
    public string[] Segments { get; init; } = [];

    /// <summary>A list is written as for <c>qs flag eval</c>.</summary>
    public Dictionary<string, string> Attributes() => Values.Where(_ => !OneIn(6)).ToDictionary(
        kind => $"{kind.Key}", kind => OneIn(4) ? $"[{string.Join(',', Some(kind.Value[..3]))}]" : Pick(kind.Value));

    public string SegmentText() => FlagEditor.Apply("segments/any", Segment.New, new FlagEdit.Constrain(
    [
        .. Enumerable.Range(0, Pick(1, 1, 2)).Select(_ => Pick(ConstraintOperator.All)).Select(how =>
            new Constraint($"{how.Kind}", how.Name, [Pick(Values[how.Kind][..3])]) { Inverted = OneIn(3), CaseInsensitive = OneIn(2), OrMissing = OneIn(5) }),
    ])).Text;

    public static IReadOnlyList<DateTimeOffset> Times { get; } =
        [.. new[] { 2001, 2011, 2081, 2091 }.Select(year => new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero))];

    public T Pick<T>(params IReadOnlyList<T> all) => all[_random.Next(all.Count)];

    public bool OneIn(int count) => _random.Next(count) == 0;

    public Caller Caller() => OneIn(6) ? new(null, []) : new(OneIn(2) ? Pick(Users) : $"user-{_random.Next(1_000)}", Some(Groups));

    /// <summary>Valid, and without a filter that is random or of an application.</summary>
    public JsonObject Definition()
    {
        var conditions = new JsonObject { ["client_filters"] = new JsonArray([.. Enumerable.Range(0, Pick(0, 1, 1, 1, 2, 3)).Select(_ => Filter())]) };
        var flag = new JsonObject { [Pick("enabled", "Enabled")] = !OneIn(6), ["conditions"] = conditions };
        if (OneIn(2))
        {
            conditions["requirement_type"] = Pick("All", "Any", "all");
        }

        if (OneIn(3))
        {
            AddVariants(flag);
        }

        return flag;
    }

    public string InvalidDefinition() => Pick(
        "maybe", """{"enabled":""", """{"enabled":true,"conditions":{"client_filters":[{"name":"Microsoft.Targetting"}]}}""",
        """{"enabled":true,"conditions":{"client_filters":[{"name":"Targeting","parameters":{"Audience":{"DefaultRolloutPercentage":150}}}]}}""");

    public FlagEdit Edit() => _random.Next(6) switch
    {
        0 => new FlagEdit.Switch(!OneIn(3)),
        1 => new FlagEdit.Percent(Pick(Shares)),
        2 => new FlagEdit.Target(Pick(Enum.GetValues<FlagEdit.Targeting>()), Some(Users), Some(Groups), Pick(Shares)),
        3 => new FlagEdit.Schedule(Pick<DateTimeOffset?>(null, Times[0], Times[2]), Pick<DateTimeOffset?>(null, Times[3])),
        4 => new FlagEdit.RequireAll(OneIn(2)),
        _ => new FlagEdit.Variant(Pick(Variants), Pick("5", "blue", "true"), new(0, Pick(Shares)), Some(Users), IsDefault: OneIn(2)),
    };

    /// <summary>An edit that draws by an attribute, or excludes a segment.</summary>
    public FlagEdit ExtendingEdit(string by) => _random.Next(4) switch
    {
        0 => new FlagEdit.Percent(Pick(Shares), by),
        1 => new FlagEdit.Target(FlagEdit.Targeting.Include, [], [Pick(Segments)], Pick(Shares), by),
        2 => new FlagEdit.Target(FlagEdit.Targeting.Exclude, [], [Pick(Segments)]),
        _ => new FlagEdit.Variant(Pick(Variants), "blue", new(0, Pick(Shares)), By: by),
    };

    /// <summary>An edit by which a person means to give a flag to fewer users.</summary>
    public FlagEdit NarrowingEdit(FlagForm form)
    {
        var (audience, lower) = (form.Audience, Pick([.. Shares.Where(share => share <= form.Audience.Percent)]));
        var later = Pick([.. Times.Where(time => !(time < form.Start))]);
        var earlier = Pick([.. Times.Where(time => !(time > form.End))]);
        return _random.Next(8) switch
        {
            0 => new FlagEdit.Switch(false),
            1 => new FlagEdit.Percent(lower),
            2 => new FlagEdit.Target(FlagEdit.Targeting.Exclude, Some(Users), Some(Groups)),
            3 => new FlagEdit.Schedule(Start: later),
            4 => new FlagEdit.Schedule(End: earlier),
            5 => new FlagEdit.RequireAll(),
            6 => new FlagEdit.Form(form with { Audience = audience with { ExcludedUsers = [.. audience.ExcludedUsers, Pick(Users)] } }),
            _ => new FlagEdit.Form(form with { Start = later, Audience = audience with { Percent = lower, Users = [.. audience.Users.Skip(1)] } }),
        };
    }

    /// <summary>As editors and shells save it.</summary>
    public byte[] Saved(string text)
    {
        var encoding = Pick<Encoding>(new UTF8Encoding(false), new UTF8Encoding(true), Encoding.Unicode, new UnicodeEncoding(true, false));
        var comment = text.StartsWith('{') ? Pick("", "// until May\r\n", "/* a */ ") : "";
        return [.. encoding.Preamble, .. encoding.GetBytes($"{comment}{text}{Pick("", "\r\n")}")];
    }

    private static JsonArray ArrayOf(string[] names) => [.. names.Select(name => (JsonNode)name)];

    private string[] Some(string[] all) => [.. all.Where(_ => OneIn(3))];

    private JsonNode Filter()
    {
        if (OneIn(8))
        {
            return new JsonObject { ["name"] = "AlwaysOn" };
        }

        if (OneIn(3))
        {
            var window = new JsonObject { [Pick("Start", "End")] = Pick(Times).ToString(Pick("R", "O", "s"), null) };
            return new JsonObject { ["name"] = Pick("TimeWindow", "Microsoft.TimeWindow"), ["parameters"] = window };
        }

        var audience = new JsonObject
        {
            ["Users"] = ArrayOf(Some(Users)),
            ["Groups"] = new JsonArray([.. Some([.. Groups, .. Segments]).Select(name => new JsonObject { ["Name"] = name, ["RolloutPercentage"] = Pick(Shares) })]),
            ["DefaultRolloutPercentage"] = Pick(Shares),
            ["Exclusion"] = OneIn(2) ? null : new JsonObject { ["Users"] = ArrayOf(Some(Users)), ["Groups"] = ArrayOf(Some(Groups)) },
        };
        return new JsonObject
        {
            ["name"] = Pick("Targeting", "microsoft.targeting", "Microsoft.Targeting"), ["parameters"] = new JsonObject { ["Audience"] = audience },
        };
    }

    private void AddVariants(JsonObject flag)
    {
        var split = Pick(Shares);
        flag["variants"] = new JsonArray([.. Variants.Select(name => new JsonObject
        {
            ["name"] = name, ["configuration_value"] = $"value of {name}", ["status_override"] = Pick("None", "None", "Enabled", "Disabled"),
        })]);
        flag["allocation"] = new JsonObject
        {
            ["default_when_enabled"] = Pick(null, "a", "c"),
            ["default_when_disabled"] = Pick(null, null, "c"),
            ["user"] = new JsonArray(new JsonObject { ["variant"] = Pick(Variants), ["users"] = ArrayOf([Pick(Users)]) }),
            ["group"] = new JsonArray(new JsonObject { ["variant"] = Pick(Variants), ["groups"] = ArrayOf([Pick([.. Groups, .. Segments])]) }),
            ["percentile"] = new JsonArray(
                new JsonObject { ["variant"] = "a", ["from"] = 0, ["to"] = split },
                new JsonObject { ["variant"] = "b", ["from"] = split, ["to"] = Pick(split, 100) }),
        };
    }
}
