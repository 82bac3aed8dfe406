using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using CsCheck;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Time.Testing;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.FeatureManagement;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: the model reads, describes and edits a flag as a person means it. Method: examples, and random flags beside the plain library.</summary>
public sealed class FlagModelTests
{
    private static readonly DateTimeOffset Now = new(2030, 1, 2, 12, 0, 0, TimeSpan.Zero);

    internal static string With(params string[] filters) =>
        """{"enabled":true,"conditions":{"client_filters":[""" + string.Join(',', filters) + "]}}";

    internal static string Targeting(string audience) => """{"name":"Microsoft.Targeting","parameters":{"Audience":""" + audience + "}}";

    internal static string Window(string parameters) => """{"name":"Microsoft.TimeWindow","parameters":""" + parameters + "}";

    private static async Task<bool> IsOnAsync(Flag flag, Caller caller, DateTimeOffset at) =>
        (await flag.EvaluateAsync(caller.User, caller.Groups, new FakeTimeProvider(at))).IsEnabled;

    [Fact]
    public Task A_narrowing_edit_adds_nobody_at_any_time() => Gen.Int.SampleAsync(
        async seed =>
        {
            var random = new RandomFlags(seed);
            var text = random.Definition().ToJsonString();
            var before = Flag.Read("f", text);
            var edit = random.NarrowingEdit(FlagForm.Of(before.Document!));
            EditedFlag after;
            try
            {
                after = FlagEditor.Apply("f", text, edit);
            }
            catch (ArgumentException) when (before.Document!.Filters.Count() > 1 || before.Document.Variants.Any() || edit is FlagEdit.Schedule or FlagEdit.Form)
            {
                return;
            }

            foreach (var caller in Enumerable.Range(0, 12).Select(_ => random.Caller()))
            {
                var at = random.Pick(RandomFlags.Times).AddDays(random.Pick(-1, 1));
                var isAdded = await IsOnAsync(after.Flag, caller, at) && !await IsOnAsync(before, caller, at);
                Assert.False(isAdded, $"{edit} gives {text} to {caller} at {at:O}: {after.Text}");
            }
        },
        iter: 1_000, threads: 1);

    [Fact(Explicit = true)]
    public async Task A_narrowing_edit_adds_nobody_in_many_more_cases()
    {
        for (var round = 0; round < 20 * Soak.Rounds(10); round++)
        {
            await A_narrowing_edit_adds_nobody_at_any_time();
        }
    }

    /// <summary>The packages and nodes of 0.2 gave definitions to the library unchanged, so this also shows that users keep their buckets.</summary>
    [Fact]
    public Task Every_user_gets_what_the_plain_library_gives() => Gen.Int.SampleAsync(
        async seed =>
        {
            var random = new RandomFlags(seed);
            var (name, json) = ($"shop/flag-{seed}", random.Definition());
            json["id"] = name;
            var flag = Flag.Read(name, json.ToJsonString());
            var file = new JsonObject { ["feature_management"] = new JsonObject { ["feature_flags"] = new JsonArray(json) } }.ToJsonString();
            var configuration = new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(file))).Build();
            using var provider = new ConfigurationFeatureDefinitionProvider(configuration);
            var library = new FeatureManager(provider) { FeatureFilters = [new ContextualTargetingFilter(), new TimeWindowFilter()] };
            foreach (var caller in Enumerable.Range(0, 10).Select(_ => random.Caller()).Where(caller => caller.User is not null))
            {
                var context = new TargetingContext { UserId = caller.User, Groups = caller.Groups };
                var result = await flag.EvaluateAsync(caller.User, caller.Groups, TimeProvider.System);
                Assert.Equal(
                    (await library.IsEnabledAsync(name, context), (await library.GetVariantAsync(name, context))?.Name), (result.IsEnabled, result.Variant));
            }
        },
        iter: 100, threads: 1);

    [Fact]
    public void A_form_that_is_saved_unchanged_changes_nothing() => Gen.Int.Sample(
        seed =>
        {
            var json = new RandomFlags(seed).Definition();
            json["id"] = "f";
            var sent = JsonSerializer.Serialize(FlagForm.Of(FlagDocument.Parse(json.ToJsonString())), Dashboard.FlagDraft.FormJson);
            var form = JsonSerializer.Deserialize<FlagForm>(sent, Dashboard.FlagDraft.FormJson)!;
            var saved = FlagEditor.Apply("f", json.ToJsonString(), new FlagEdit.Form(form));
            Assert.True(JsonNode.DeepEquals(json, JsonNode.Parse(saved.Text)), saved.Text);
        },
        iter: 100, threads: 1);

    public static TheoryData<string, string> Invalid => new()
    {
        { With("""{"name":"Microsoft.Targetting"}"""), "Write Microsoft.Targeting" },
        { With(Targeting("""{"DefaultRolloutPercentage":150}""")), "not between 0 and 100" },
        { With(Targeting("""{"Groups":[{"RolloutPercentage":50}]}""")), "has no Name" },
        { With("""{"name":"Targeting"}"""), "has no Audience" },
        { With(Window("""{"Start":"soon"}""")), "parameters of the filter 'Microsoft.TimeWindow'" },
        { With(Window("""{"Start":"2030-01-01T00:00Z","Recurrence":{"Pattern":{"Type":"Daily"}}}""")), "'End'" },
        { """{"enabled":true,"variants":[{"name":"a"}],"allocation":{"percentile":[{"variant":"a","from":60,"to":50}]}}""", "percentile" },
        { """{"enabled":true,"variants":[{"name":"a","status_override":"perhaps"}]}""", "status_override" },
        { """{"enabled":true,"conditions":{"requirement_type":"Both"}}""", "requirement_type" },
        {
            With(Window("""
                {"Start":"0001-01-01T00:00Z","End":"0001-01-01T08:00Z",
                "Recurrence":{"Pattern":{"Type":"Weekly","DaysOfWeek":["Monday"]},"Range":{"Type":"NoEnd"}}}
                """)),
            "after the year 1"
        },
        { """{"enabled":"yes"}""", "true or false" },
        { "// for the sale\n{\"enabled\":true", "line 2" },
    };

    [Theory]
    [MemberData(nameof(Invalid))]
    public async Task A_definition_that_would_throw_is_invalid_and_can_be_switched_off_but_not_on(string text, string cause)
    {
        Assert.Contains(cause, Flag.Read("f", text).Problem);
        Assert.NotNull((await Flag.Read("f", text).EvaluateAsync("ada", [], TimeProvider.System)).Problem);
        var off = FlagEditor.Apply("f", text, new FlagEdit.Switch(false));
        Assert.Equal(new("f") { Reason = "DISABLED" }, await off.Flag.EvaluateAsync("ada", [], TimeProvider.System) with { HasVariants = false, IsBoolean = false });
        if (cause != "true or false")
        {
            Assert.StartsWith("It cannot be switched on", off.Flag.Warnings[0]);
            Assert.Throws<InvalidFlagException>(() => FlagEditor.Apply("f", off.Text, new FlagEdit.Switch(true)));
        }
    }

    [Fact]
    public async Task A_percentage_limits_a_scheduled_flag_and_is_refused_beside_alternatives()
    {
        var sale = FlagEditor.Apply("sale", With(Window("""{"Start":"2099-01-02T00:00:00Z"}""")), new FlagEdit.Percent(100)).Flag;
        Assert.False(await IsOnAsync(sale, new("ada", []), Now));
        Assert.True(await IsOnAsync(sale, new("ada", []), Now.AddYears(70)));
        var two = With(Window("""{"Start":"2099-01-02T00:00:00Z"}"""), Window("""{"End":"2001-01-02T00:00:00Z"}"""));
        var inverted = """{"enabled":true,"variants":[{"name":"a","status_override":"Enabled"}],"allocation":{"default_when_disabled":"a"}}""";
        Assert.Throws<ArgumentException>(() => FlagEditor.Apply("f", inverted, new FlagEdit.RequireAll()));
        Assert.Contains("for more users", Assert.Throws<ArgumentException>(() => FlagEditor.Apply("f", two, new FlagEdit.Percent(5))).Message);
    }

    [Fact]
    public async Task Odd_definitions_neither_throw_nor_are_widened_nor_take_much_memory()
    {
        const string EmptySeed = """{"enabled":true,"variants":[{"name":"a"}],"allocation":{"seed":"","percentile":[{"variant":"a","to":99.99}]}}""";
        Assert.Equal("a", (await Flag.Read("f", EmptySeed).EvaluateAsync("ada", [], TimeProvider.System)).Variant);
        var unreadable = With(Window("""{"Start":"2099-13-01T00:00Z"}"""));
        Assert.Throws<InvalidFlagException>(() => FlagEditor.Apply("f", unreadable, new FlagEdit.Schedule(End: Now)));
        Assert.Throws<ArgumentException>(() => FlagEditor.Apply("f", With("""{"name":"Account"}"""), new FlagEdit.Percent(5)));
        var paths = Flag.Read("f", $$"""{"enabled":true,"{{new string('n', 5_000)}}":[{{string.Join(',', Enumerable.Repeat(1, 1_000))}}]}""");
        Assert.Contains("very long names", paths.Problem);
        Assert.Null(paths.Form);
    }

    [Fact]
    public async Task Without_a_user_only_a_percentage_of_100_selects()
    {
        foreach (var name in Enumerable.Range(0, 10).Select(i => $"flag-{i}"))
        {
            var most = await Flag.Read(name, With(Targeting("""{"DefaultRolloutPercentage":99}"""))).EvaluateAsync(null, [], TimeProvider.System);
            var all = await Flag.Read(name, With(Targeting("""{"DefaultRolloutPercentage":100}"""))).EvaluateAsync("", [], TimeProvider.System);
            Assert.Equal((false, true, true, false), (most.IsEnabled, most.NeedsUser, all.IsEnabled, all.NeedsUser));
        }
    }

    [Fact]
    public void Neither_the_culture_nor_the_time_zone_of_a_process_changes_a_flag()
    {
        var german = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        (german.NumberFormat.NumberDecimalSeparator, german.NumberFormat.NumberGroupSeparator) = (",", ".");
        CultureInfo.CurrentCulture = german;
        var split = Flag.Read("f", """{"enabled":true,"variants":[{"name":"a"}],"allocation":{"percentile":[{"variant":"a","to":12.5}]}}""");
        Assert.Equal(12.5, split.Definition!.Allocation.Percentile.Single().To);

        var local = Flag.Read("f", With(Window("""{"Start":"2030-01-07 09:00"}""")), isInApplication: true);
        Assert.Equal("2030-01-07T09:00:00+00:00", local.Rules!.Filters[0].Parameters["Start"]);
        Assert.Contains("is read as UTC", Assert.Single(local.Warnings));
    }

    public static TheoryData<string, string> Described => new()
    {
        { "on", "On for everybody." },
        { "off", "Off for everybody." },
        {
            With(Targeting("""{"Users":["ada"],"Groups":[{"Name":"beta","RolloutPercentage":50}],"DefaultRolloutPercentage":10,"Exclusion":{"Users":["eve"]}}""")),
            "On for the user ada, 55 % of the group beta and 10 % of the other users, except the user eve."
        },
        {
            FlagEditor.Apply("f", "on", new FlagEdit.Percent(25), new FlagEdit.Schedule(Now.AddDays(5), Now.AddDays(6))).Text,
            "Off for everybody. From Monday, 7 January 2030, 13:00 UTC+01:00: on for 25 % of all users. " +
            "From Tuesday, 8 January 2030, 13:00 UTC+01:00: off for everybody."
        },
        { FlagEditor.Apply("f", "off", new FlagEdit.Percent(25)).Text, "Off for everybody. If it is switched on: on for 25 % of all users." },
        {
            With(Window("""
                {"Start":"2029-01-06T00:00Z","End":"2029-01-08T00:00Z",
                "Recurrence":{"Pattern":{"Type":"Weekly","DaysOfWeek":["Saturday"]},"Range":{"Type":"NoEnd"}}}
                """)),
            "Off for everybody. From Saturday, 5 January 2030, 01:00 UTC+01:00: on for everybody. " +
            "From Monday, 7 January 2030, 01:00 UTC+01:00: off for everybody."
        },
        {
            FlagEditor.Apply("f", "on", new FlagEdit.Variant("green", Range: new(0, 30)), new FlagEdit.Variant("blue", IsDefault: true)).Text,
            "On for everybody. The variant green is for 30 % of the users. The variant blue is for the others who have the flag."
        },
    };

    [Theory]
    [MemberData(nameof(Described))]
    public void A_description_says_who_has_the_flag_and_when_that_changes(string text, string expected) => Assert.Equal(
        expected, FlagDescription.Of(Flag.Read("f", text), Now, TimeZoneInfo.CreateCustomTimeZone("one", TimeSpan.FromHours(1), null, null)).Text);

    [Theory]
    [InlineData("""{"enabled":true,"conditions":{"clientFilters":[]}}""", "Write 'client_filters'")]
    [InlineData("""{"enabled":true,"variants":[{"name":"a","StatusOverride":"Disabled"}]}""", "Write 'status_override'")]
    [InlineData("""{"enabled":true,"EnabledFor":[{"Name":"Browser"}]}""", "older schema")]
    [InlineData("""{"enable":true}""", "Write 'enabled'")]
    [InlineData("""{"enabled":true,"Enabled":false}""", "twice")]
    [InlineData("""{"enabled":true,"conditions":{"client_filters":[{"name":"Browser"}]}}""", "register the filter 'Browser'")]
    [InlineData("""{"enabled":true,"variants":[{"name":"a"}],"allocation":{"default_when_enabled":"A"}}""", "the variant 'A'")]
    public void A_valid_flag_that_is_probably_not_what_was_meant_has_a_warning(string text, string warning)
    {
        Assert.Null(Flag.Read("f", text).Problem);
        Assert.Contains(warning, Assert.Single(Flag.Read("f", text).Warnings));
    }

    [Theory]
    [InlineData("""{"EnabledFor":[{"Name":"AlwaysOn"}]}""", "older schema")]
    [InlineData("""{"id":"f","requirementType":"All","enabledFor":[]}""", "older schema")]
    [InlineData("""{"FeatureManagement":{"f":true}}""", "whole file")]
    [InlineData("""{"feature_management":{"feature_flags":[{"id":"f","enabled":true}]}}""", "whole file")]
    [InlineData("""{"state":"ENABLED","variants":{"on":true},"defaultVariant":"on"}""", "without the field 'enabled'")]
    [InlineData("""{"f":{"enabled":true}}""", "without the field 'enabled'")]
    [InlineData("""{"id":7,"price":3}""", "without the field 'enabled'")]
    [InlineData("{}", "without the field 'enabled'")]
    public void An_object_that_is_not_a_flag_is_invalid_and_can_be_switched_off(string text, string cause)
    {
        Assert.Contains(cause, Flag.Read("f", text).Problem);
        Assert.Contains(cause, Flag.Read("f", text, isInApplication: true).Fault?.WithoutValues);
        Assert.True(FlagEditor.Apply("f", text, new FlagEdit.Switch(IsOn: false)).Flag is { Problem: null, IsEnabled: false });
    }

    [Theory]
    [InlineData("""{"id":"f"}""")]
    [InlineData("""{"id":"f","owner":"payments"}""")]
    [InlineData("""{"variants":[{"name":"a"}],"owner":"payments"}""")]
    [InlineData("""{"Description":"soon","conditions":{"client_filters":[]}}""")]
    public void A_flag_of_the_schema_without_enabled_is_off(string text) =>
        Assert.True(Flag.Read("f", text) is { Problem: null, IsEnabled: false });

    [Fact]
    public void Near_names_are_typing_errors_and_the_same_name_in_another_folder() => Assert.Equal(
        ["checkout", "prod/checkout"], FlagNames.Near("chekout", ["search", "prod/checkout", "checkout", "check"]));
}
