using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Quicksilver.Cli.Import;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: an import gives an application the settings that it had, and names each difference with its line. Method: small files through the
/// reader of qs import and the provider's map. What is expected of .env files was seen with their common readers.
/// </summary>
public sealed class ImportTests
{
    [Fact]
    public void Empty_array_binds_to_an_empty_array_also_over_an_earlier_layer()
    {
        var keys = new Imported(ImportFormat.AppSettings, """{"Gate":{"Allowed":["ada"]}}""", "base/").Keys
            .Concat(new Imported(ImportFormat.AppSettings, """{"Gate":{"Allowed":[]}}""", "prod/").Keys);
        Assert.Empty(Imported.SettingsOf(keys, "base/", "prod/").GetSection("Gate").Get<ImportPropertyTests.Gate>()!.Allowed!);
    }

    [Fact]
    public void Stored_json_may_have_a_name_twice_or_be_a_single_value()
    {
        var settings =
            Imported.SettingsOf([new("Db.json", """{"a":[{"x":1,"X":2}],"b":{"c":1},"b:c":true}"""), new("Port.json", "80 // c")]);
        Assert.Equal(("2", "True", "80"), (settings["Db:a:0:x"], settings["Db:b:c"], settings["Port"]));
    }

    [Fact]
    public void Arrays_of_an_environment_and_flags_among_settings_are_named()
    {
        const string File = "{\n\"Hosts\": [1],\n\"FeatureManagement\": {\n\"A\": true, \"B\": true } }";
        Assert.Collection(
            new Imported(ImportFormat.AppSettings, File, "prod/", "appsettings.Production.json").Warnings,
            warning => Assert.StartsWith("2: an array replaces", warning),
            warning => Assert.Matches("^4: .*--format flags", warning));
        Assert.Single(new Imported(ImportFormat.AppSettings, File, "base/", "appsettings.json").Warnings);
    }

    [Fact]
    public void Keys_of_app_configuration_give_the_settings_of_its_provider()
    {
        const string Json = "application/json";
        var imported = new Imported(ImportFormat.KvSet, KvSet(
            ("Routes:/api", "one", null, null), ("Routes:a__b", "two", null, null), ("Files:list.json", "plain text", null, null),
            ("Files", """{"Max":null}""", null, Json), ("prod/x", "no label", null, null), ("Routes:/api", "three", "prod", null),
            ("On", "true", null, "application/json+x"), ("Comma", "[1,]", null, Json), ("/app/db", """{"Port":1}""", null, Json)));
        Assert.Equal(
            ["/app/db:Port=1", "Comma=[1,]", "Files:Max=", "Files:list.json=plain text", "On=True", "Routes:/api=three",
                "Routes:a__b=two", "prod/x=no label"],
            imported.Settings("", "prod/").AsEnumerable().Where(pair => pair.Value is not null).Select(pair => $"{pair.Key}={pair.Value}")
                .Order(StringComparer.Ordinal));
        Assert.Equal(["2", "3", "4", "6", "10", "7"], imported.Warnings.Select(warning => warning.Split(':')[0]));
        Assert.Empty(imported.Problems);
    }

    [Fact]
    public void What_app_configuration_read_differently_is_named_with_its_line()
    {
        const string Json = "application/json";
        var imported = new Imported(ImportFormat.KvSet, KvSet(
            ("Db", """{"Host":"hidden","Port":1}""", null, Json), ("Db", """{"Host":"hidden"}""", "prod", Json),
            ("Db", """{"Host":"hidden","port":2}""", "test", Json), ("List", "[]", null, Json), ("LIST", "hidden", null, null),
            ("Vault", "hidden", null, "application/vnd.microsoft.appconfig.keyvaultref+json;charset=utf-8")));
        Assert.Collection(
            imported.Warnings,
            warning => Assert.StartsWith("3: 'prod/Db' lacks members that line 2 has", warning),
            warning => Assert.StartsWith("5: 'List' has an empty array", warning),
            warning => Assert.StartsWith("6: 'LIST' is also set in line 5", warning));
        Assert.StartsWith("7: 'Vault' is a reference", Assert.Single(imported.Problems));
        Assert.DoesNotContain("hidden", string.Concat([.. imported.Warnings, .. imported.Problems]));
    }

    [Fact]
    public void Key_that_a_prefix_selects_is_not_renamed_out_of_it()
    {
        var file = KvSet(
            ("shop/db", "1", null, null), ("shop/a.json", "text", null, null),
            (".appconfig.featureflag/shop/Beta", """{"id":"Beta","enabled":true}""", null, null));
        var settings = new Imported(ImportFormat.KvSet, file, prefix: "shop/");
        Assert.Equal(["shop/db"], settings.Keys.Keys);
        Assert.StartsWith("2: a setting keeps its key", Assert.Single(settings.Warnings));
        Assert.StartsWith("3: 'shop/a.json' would be read as JSON", Assert.Single(settings.Problems));
        Assert.Contains("\"rollout_seed\":\"Beta\"", new Imported(ImportFormat.KvSetFlags, file, prefix: "shop/").Keys["shop/Beta"]);
    }

    [Theory]
    [InlineData("a-1.b/c:d=5$ # note ", "a-1.b/c:d=5$", null)]
    [InlineData("\"a  \nb # c\"", "a  \nb # c", null)]
    [InlineData("'$B \\n'", "$B \\n", null)]
    [InlineData("\"C:\\dir\"", "C:\\dir", null)]
    [InlineData("'${B}'", "${B}", "python-dotenv expands")]
    [InlineData("#fff", "#fff", "npm's dotenv starts a comment")]
    [InlineData(" #fff", "", "Docker Compose")]
    [InlineData("a;b", "a;b", "A shell")]
    [InlineData("a b", "a b", "A shell")]
    [InlineData("\"a\\nb\"", "a\nb", "A shell keeps")]
    [InlineData("\"a\\tb\"", "a\tb", "npm's dotenv and shells")]
    [InlineData("\"a\\\\nb\"", "a\\nb", "npm's dotenv keeps")]
    [InlineData("\"\\$B\"", "$B", "python-dotenv and npm's dotenv keep")]
    [InlineData("\"C:\\app\"", "C:\\app", "python-dotenv")]
    [InlineData("'a\\\\b'", "a\\\\b", "python-dotenv")]
    public void Env_value_that_common_readers_read_differently_is_named(string written, string value, string? warning)
    {
        var imported = new Imported(ImportFormat.Env, $"# first\nB=\"x\ny\"\nA={written}\n");
        Assert.Equal(value, imported.Keys["A"]);
        Assert.Equal(warning is null ? 0 : 1, imported.Warnings.Length);
        Assert.All(imported.Warnings, said => Assert.Matches($"^4: .*{warning}", said));
    }

    [Theory]
    [InlineData("A=${secret}")]
    [InlineData("A=\"pa$$secret\"")]
    [InlineData("A__B.Json=$secret")]
    public void Env_value_with_a_variable_is_a_bad_line(string line)
    {
        var imported = new Imported(ImportFormat.Env, line);
        Assert.Empty(imported.Keys);
        Assert.Matches("^1: it has a (?!.*secret).*single quotes", Assert.Single(imported.Problems));
    }

    [Theory]
    [InlineData("Logging__LogLevel__Acme.Export.Json=Debug", "Logging:LogLevel:Acme.Export.Json=Debug", 1)]
    [InlineData("A:B.Json=1\nA:C.JSON=true\nA:D.json=\nA:E=x", "A:B.Json=1 A:C.JSON=true A:D.json= A:E=x", 3)]
    [InlineData("B.Json=first\nb.json=last\nA___B.Json=x", "A:_B.Json=x B.Json=last", 3)]
    [InlineData("A.json='{\"C\":1}'\nA__B.Json=x", "A:B.Json=x A:C=1", 1)]
    [InlineData("Hosts.Json='[1]'\nMax.json=5", "Hosts:0=1 Max=5", 0)]
    [InlineData("prod/B.Json=x\nother/B.Json=y", "B.Json=x other:B.Json=y", 2)]
    public void Env_name_that_ends_in_json_is_a_setting_unless_it_has_a_document(string text, string expected, int warnings)
    {
        var imported = new Imported(ImportFormat.Env, text, into: "app/");
        var settings = imported.Settings("app/", "app/prod/").AsEnumerable().Where(setting => setting.Value is not null);
        Assert.Equal(expected, string.Join(' ', settings.Select(one => $"{one.Key}={one.Value}").Order(StringComparer.Ordinal)));
        Assert.Equal(warnings, imported.Warnings.Length);

        // The test server and Aspire seed the same keys.
        using var directory = new Testing.TempDirectory();
        File.WriteAllText(directory.Sub(".env"), text);
        Assert.Equal(imported.Keys, Core.SeedFile.Read(directory.Sub(".env")).ToDictionary(key => $"app/{key.Key}", key => key.Value));
    }

    [Fact]
    public void Env_name_that_ends_in_json_is_refused_if_no_key_can_hold_it()
    {
        Assert.Matches("^2: .*outside of --prefix", Assert.Single(new Imported(ImportFormat.Env, "\nA__B.Json=x", prefix: "A__").Problems));
        Assert.Matches("line 2", Assert.Throws<FormatException>(() => new Imported(ImportFormat.Env, ".json={}\nB.Json=x")).Message);
    }

    [Fact]
    public void Flags_of_a_consul_key_are_named() => Assert.StartsWith(
        "2: the number in 'flags'",
        Assert.Single(
            new Imported(ImportFormat.Consul, """[{"key":"a","flags":0,"value":""},{"key":"b","flags":42,"value":""}]""").Warnings));

    /// <summary>The first item is in line 2.</summary>
    internal static string KvSet(params (string Key, string Value, string? Label, string? Type)[] items) => "{\"items\":[\n" + string.Join(
        ",\n", items.Select(
            item => JsonSerializer.Serialize(new { key = item.Key, value = item.Value, label = item.Label, content_type = item.Type })))
        + "]}";
}
