using Microsoft.Extensions.DependencyInjection;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Cli.Import;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: an imported flag has the name and the users that it had. Method: files through the reader of qs import; each flag
/// is compared, user by user, with what Microsoft.FeatureManagement makes of the file.
/// </summary>
public sealed class FlagImportTests
{
    private const string Half = """{"Audience":{"Users":[],"DefaultRolloutPercentage":50}}""";
    private const string HalfFlag =
        $$"""{"id":"Half","enabled":true,"conditions":{"client_filters":[{"name":"Targeting","parameters":{{Half}} }] } }""";
    private const string Marker = ".appconfig.featureflag/";

    private const string AppSettings = $$"""
        {
          "Logging": { "Level": "Warning" },
          "featureManagement": {
            "On": true, "Off": "false", "Nested": { "enabledFor": "true" }, "None": { "EnabledFor": [] },
            "Word": "on",
            "Old": { "EnabledFor": [ { "Name": "Microsoft.Targeting", "Parameters": {{Half}} } ] },
            "All": { "RequirementType": "All", "EnabledFor": [ { "name": "AlwaysOn" }, { "Name": "Targeting", "Parameters": {{Half}} } ] },
            "Bare": { "EnabledFor": [ "AlwaysOn" ] },
            "Half": true
          },
          "FeatureManagement:Flat:EnabledFor:0:Name": "Targeting",
          "FeatureManagement:Flat:EnabledFor:0:Parameters:Audience:DefaultRolloutPercentage": 30,
          "feature_management": { "feature_flags": [
            {{HalfFlag}},
            { "id": "Twice", "enabled": true },
            { "id": "twice", "enabled": false },
            { "id": "Split", "enabled": true, "variants": [ { "name": "No", "status_override": "Disabled" } ],
              "allocation": { "percentile": [ { "variant": "No", "from": 0, "to": 50 } ] } } ] }
        }
        """;

    private static readonly string[] Users = [.. Enumerable.Range(1, 40).Select(number => $"user{number}")];

    [Fact]
    public async Task Flags_of_both_schemas_keep_their_users()
    {
        var imported = new Imported(ImportFormat.Flags, AppSettings, "prod/");
        Assert.Equal(
            "All Bare Flat Half Nested None Off Old On Split Word twice",
                string.Join(' ', imported.Keys.Keys.Select(key => key["prod/".Length..])));
        foreach (var (key, value) in imported.Keys)
        {
            Assert.Equal((key, await BeforeAsync(AppSettings, key["prod/".Length..])), (key, await AfterAsync(key, value)));
        }

        Assert.Equal(["5", "8", "14", "16"], imported.Warnings.Select(warning => warning.Split(':')[0]));
    }

    [Fact]
    public async Task Flag_of_app_configuration_has_its_id_as_name_and_keeps_its_users()
    {
        var imported = new Imported(ImportFormat.KvSetFlags, ImportTests.KvSet(
            (Marker + "till.receipts", """{"id":"Receipts","enabled":true}""", null, null),
            (Marker + "Half", HalfFlag, "prod", null),
            (Marker + "shop-Half", HalfFlag, null, null),
            ("till-Half", HalfFlag, null, "application/vnd.microsoft.appconfig.ff+json;charset=utf-8"),
            (Marker + "Capital", """{"id":"Capital","enabled":true,"Conditions":{"client_filters":[{"name":"Never"}]}}""", null, null),
            (Marker + "Nameless", """{"enabled":true}""", null, null)));
        Assert.Equal(["Capital", "Receipts", "prod/Half", "shop-Half", "till-Half"], imported.Keys.Keys);
        Assert.Equal("""{"id":"Receipts","enabled":true}""", imported.Keys["Receipts"]);
        Assert.Equal("""{"id":"Capital","enabled":true}""", imported.Keys["Capital"]);
        Assert.Equal(["2", "4", "5", "6"], imported.Warnings.Select(warning => warning.Split(':')[0]));
        Assert.Matches("^7: .*has no id", Assert.Single(imported.Problems));

        var before = await BeforeAsync(AppSettings, "Half");
        Assert.InRange(before.Count(user => user == '1'), 10, 30);
        foreach (var key in new[] { "prod/Half", "shop-Half", "till-Half" })
        {
            Assert.Equal(before, await AfterAsync(key, imported.Keys[key]));
        }
    }

    [Fact]
    public void Object_of_flags_is_imported_by_name_and_other_settings_are_rejected()
    {
        var imported = new Imported(ImportFormat.Flags, """{ "a": "on", "b": false, "c": { "enabled": true } }""");
        Assert.Equal(["on", "false", """{"enabled":true}"""], imported.Keys.Values);
        var error = Assert.Throws<FormatException>(() => new Imported(ImportFormat.Flags, "{ \"a\": true,\n\"Title\": \"hidden\" }"));
        Assert.Matches("'Title' is not a flag.* line 2", error.Message);
    }

    [Fact]
    public void Problems_and_warnings_of_a_flag_are_named_with_its_line_and_without_values()
    {
        var imported = new Imported(ImportFormat.Flags, """
            { "FeatureManagement": {
              "Sale": { "EnabledFor": [ { "Name": "TimeWindow", "Parameters": { "Start": "2031-05-01 09:00" } } ] },
              "Many": { "EnabledFor": [ { "Name": "Targeting", "Parameters": { "Audience": { "DefaultRolloutPercentage": 4711 } } } ] },
              "Own": { "EnabledFor": [ { "Name": "Browser" } ] } } }
            """);
        Assert.Collection(
            imported.Warnings.Where(warning => !warning.Contains("2031")),
            warning => Assert.Matches("^2: flag 'Sale': .*no offset", warning),
            warning => Assert.Matches("^4: flag 'Own': .*'Browser'", warning));
        Assert.Matches("^3: the flag 'Many' is invalid: (?!.*4711)", Assert.Single(imported.Problems));
        Assert.DoesNotContain("Many", imported.Keys.Keys);
    }

    public static MatrixTheoryData<string, string> FlagdShapes => new(
        ["""{"on":true,"off":false}""", """{"on":"red","off":"blue"}""", """{"on":true,"off":0}"""],
        ["{}", """{"if":[{"==":[{"var":"targetingKey"},"ada"]},"on","off"]}""", """{"fractional":[["off",1],["on",9]]}"""]);

    [Theory]
    [MemberData(nameof(FlagdShapes))]
    public async Task Disabled_flag_of_flagd_is_off_and_has_no_variant_for_any_user(string variants, string targeting)
    {
        var imported = new Imported(ImportFormat.Flagd, $$"""
            {"flags": {"f": {"state": "DISABLED", "defaultVariant": "on", "variants": {{variants}}, "targeting": {{targeting}} } } }
            """);
        var flag = Flag.Read("f", imported.Keys["f"]);
        foreach (var user in Users.Append("ada"))
        {
            var answer = await flag.EvaluateAsync(user, [], TimeProvider.System);
            Assert.Equal((false, null), (answer.IsEnabled, answer.Variant));
        }
    }

    private static async Task<string> BeforeAsync(string file, string name)
    {
        var services = new ServiceCollection().AddSingleton<Microsoft.Extensions.Configuration.IConfiguration>(Imported.ByMicrosoft(file));
        services.AddFeatureManagement();
        await using var provider = services.BuildServiceProvider();
        var users = "";
        foreach (var user in Users)
        {
            users += await provider.GetRequiredService<IFeatureManager>()
                .IsEnabledAsync(name, new TargetingContext { UserId = user }) ? '1' : '0';
        }

        return users;
    }

    /// <summary>For a reader without a prefix, whose name for the flag is the whole key.</summary>
    private static async Task<string> AfterAsync(string key, string value)
    {
        var (flag, users) = (Flag.Read(key, value), "");
        Assert.Null(flag.Problem);
        foreach (var user in Users)
        {
            users += (await flag.EvaluateAsync(user, [], TimeProvider.System)).IsEnabled ? '1' : '0';
        }

        return users;
    }
}
