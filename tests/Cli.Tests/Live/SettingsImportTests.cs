using System.Text.Json;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: the settings that applications and other stores have are imported with their meaning. Method: a file of each format, also as editors and
/// Windows save it, against a node; the keyspace afterwards, as export writes it.
/// </summary>
public sealed class SettingsImportTests(LiveNode node) : IDisposable
{
    private const string AppSettings = """
        /* Shop */
        {
          "Logging": { "LogLevel": { "Microsoft.AspNetCore": "Warning" } }, // quiet
          "Shop": { "Title": "Café", "Tax": 0.190, "Open": true, "Hosts": [ "a", /* soon */ "b", ], "Banner": null, "None": {}, },
          "Routes": { "/api": "one", "a__b": 2, "x.json": "text", "plain": "" },
        }
        """;

    private const string Env = """
        # Shop
        export Shop__Title = Café # a comment
        COLOR=#fff
        EMPTY=
        URL=first
        URL=http://host/?a=b#c
        SINGLE='C:\new # ${HOME}'
        DOUBLE="say \"a\"\n\\" # a comment
        LINES="one
        two"
        """;

    private const string KvSet = """
        { "items": [
          { "key": "Shop:Title", "value": "Café", "label": null, "content_type": null, "tags": {} },
          { "key": "Shop:Title", "value": "Shop", "label": "prod", /* live */ "content_type": "", },
          { "key": "Limits", "value": "{ \"Max\": 5 }", "content_type": "application/json; charset=utf-8" },
          { "key": "Name", "value": "\"text\"", "content_type": "application/json" },
          { "key": "Text", "value": "{ \"Max\": 5 }" },
          { "key": ".appconfig.featureflag/Beta", "value": "{\"id\":\"Beta\",\"enabled\":true}", "content_type": "application/vnd.microsoft.appconfig.ff+json;charset=utf-8" },
        ] }
        """;

    private const string Workers = """
        [
          { "key": "plain", "value": "Café", "base64": false },
          { "key": "coded", "value": "b24=", "base64": true },
          { "key": "over", "value": "x", "expiration": 1000 }
        ]
        """;

    private readonly TempDirectory _directory = new();

    private string FilePath => _directory.Sub("settings");

    [Theory]
    [InlineData("appsettings", AppSettings, """
        Logging/LogLevel/Microsoft.AspNetCore=Warning|Routes.json={"/api":"one","a__b":2,"x.json":"text"}|Routes/plain=|Shop.json={"Banner":null}|Shop/Hosts.json=["a","b"]|Shop/None.json={}|Shop/Open=True|Shop/Tax=0.190|Shop/Title=Café
        """)]
    [InlineData("env", Env, "COLOR=#fff|DOUBLE=say \"a\"\n\\|EMPTY=|LINES=one\ntwo|SINGLE=C:\\new # ${HOME}|Shop__Title=Café|URL=http://host/?a=b#c")]
    [InlineData("kvset", KvSet, """Limits.json={"Max":5}|Name=text|Shop:Title=Café|Text={ "Max": 5 }|prod/Shop:Title=Shop""")]
    [InlineData("kvsetflags", KvSet, """Beta={"id":"Beta","enabled":true}""")]
    [InlineData("workers", Workers, "coded=on|plain=Café")]
    public async Task File_gives_the_same_keys_however_it_was_saved(string format, string text, string expected)
    {
        var keyspace = await node.KeyspaceAsync();
        var run = await ImportAsync(keyspace, text, "--format", format);
        Assert.True(run.Code == ExitCodes.Ok, run.Errors);
        Assert.Equal(expected, await KeysAsync(keyspace));

        var first = await ReadAsync(format);
        foreach (var form in SavedText.WriteEach(FilePath, text))
        {
            // In a value of several lines, they are data.
            if (format == "env" && form == "blanks")
            {
                Assert.Equal(first.Replace("6F6E650A", "6F6E652009C2A00A"), await ReadAsync(format));
                continue;
            }

            // The exports of other stores are streamed by a JSON reader, which rejects a no-break space and Ctrl-Z.
            if (format is not ("appsettings" or "env") && form is "blanks" or "Ctrl-Z")
            {
                Assert.True(await Record.ExceptionAsync(() => ReadAsync(format)) is JsonException or FormatException);
                continue;
            }

            Assert.Equal((form, first), (form, await ReadAsync(format)));
        }
    }

    [Theory]
    [InlineData("appsettings", "{\n\"a\": \"1\",\n\"b\": secret }", "not valid JSON in line 3")]
    [InlineData("appsettings", "{ \"a\": { \"b\": 1 }, \"A:B\": \"secret\" }", "'A:B' twice")]
    [InlineData("appsettings", "[\"secret\"]", "not a JSON object")]
    [InlineData("env", "A=1\nsecret\n", "line 2 is not NAME=VALUE")]
    [InlineData("env", "A=1\nB=\"secret\nC=2\n", "the quote in line 2 is not closed")]
    [InlineData("env", "A=1\nB='it's secret'\n", "line 2 has text after its closing quote")]
    [InlineData("kvset", "{ \"a\": \"secret\" }", "no array 'items'")]
    [InlineData("workers", "{ \"a\": \"secret\" }", "not a JSON array")]
    public async Task Broken_file_imports_nothing_and_is_reported_without_values(string format, string text, string says)
    {
        var keyspace = await node.KeyspaceAsync();
        var run = await ImportAsync(keyspace, text, "--format", format);
        Assert.Equal((ExitCodes.Error, ""), (run.Code, await KeysAsync(keyspace)));
        Assert.Contains(says, run.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Env_file_is_recognized_and_may_have_lines_between_backticks()
    {
        const string Text = "A=`one\ntwo`\nB=`\nC=3`\n";
        var keyspace = await node.KeyspaceAsync();
        Assert.Contains("add --format env", (await ImportAsync(keyspace, Text)).Errors, StringComparison.Ordinal);
        Assert.Equal(["one\ntwo", "`", "3`"], Core.EnvFile.Parse(Text).Select(key => key.Value));
    }

    [Fact]
    public async Task Key_vault_references_and_flags_are_reported()
    {
        var keyspace = await node.KeyspaceAsync();
        var run = await ImportAsync(keyspace, """
            { "items": [
              { "key": "Db", "value": "{\"uri\":\"x\"}", "content_type": "application/vnd.microsoft.appconfig.keyvaultref+json;charset=utf-8" },
              { "key": ".appconfig.featureflag/Beta", "value": "{}" }, { "key": "a", "value": "1" } ] }
            """, "--format", "kvset");
        Assert.Equal((ExitCodes.Ok, "a=1"), (run.Code, await KeysAsync(keyspace)));
        Assert.Contains("'Db' is a reference to Key Vault", run.Errors, StringComparison.Ordinal);
        Assert.Contains("--format kvsetflags", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Differences_are_warnings_with_their_lines_and_without_values()
    {
        var keyspace = await node.KeyspaceAsync();
        var run = await ImportAsync(
            keyspace, "A=a#secret\nB=\"x\ny\"\nA2=b#secret\nOTHER=a#b", "--format", "env", "--into", "p/", "--prefix", "A");
        Assert.Equal((ExitCodes.Ok, "p/A=a#secret|p/A2=b#secret"), (run.Code, await KeysAsync(keyspace)));
        Assert.StartsWith(
            "qs: warning: lines 1, 4: a # without a blank", Assert.Single(run.Errors.Trim().Split('\n')), StringComparison.Ordinal);
        Assert.DoesNotContain("secret", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Workers_keys_keep_their_time_to_live_and_metadata()
    {
        var keyspace = await node.KeyspaceAsync();
        var run = await ImportAsync(keyspace, """
            [ { "key": "a", "value": "1", "expiration": 1000, "expiration_ttl": 7200, "metadata": { "by": "me" }, "id": 7 },
              { "key": "b", "value": "1", "expirationTtl": 60 }, { "key": "c", "value": "1", "expiration": 1893456000000 } ]
            """, "--format", "workers", "--skip-bad-rows");
        Assert.Contains("unknown field 'expirationTtl'", run.Errors, StringComparison.Ordinal);
        Assert.Contains("'expiration' is not a positive number of seconds", run.Errors, StringComparison.Ordinal);
        using var row = JsonDocument.Parse(await node.RowsAsync(keyspace));
        Assert.Equal("""{"by":"me"}""", row.RootElement.GetProperty("metadata").GetString());
        Assert.InRange((row.RootElement.GetProperty("expires").GetDateTimeOffset() - TimeProvider.System.GetUtcNow()).TotalMinutes, 110, 121);
    }

    [Fact]
    public async Task Layer_is_replaced_and_other_layers_stay()
    {
        var keyspace = await node.KeyspaceAsync();
        await ImportAsync(keyspace, "A=1\nB=1", "--format", "env", "--into", "base/");
        await ImportAsync(keyspace, "A=2\nB=2", "--format", "env", "--into", "prod/");
        await ImportAsync(keyspace, "A=3", "--format", "env", "--into", "prod/", "--delete-missing", "--yes");
        Assert.Equal("base/A=1|base/B=1|prod/A=3", await KeysAsync(keyspace));
    }

    public void Dispose() => _directory.Dispose();

    private Task<QsRun> ImportAsync(string keyspace, string text, params string[] options)
    {
        File.WriteAllText(FilePath, text);
        return node.QsAsync(["import", keyspace, FilePath, .. options]);
    }

    /// <summary>Without a node, which would cost a connection for each form.</summary>
    private async Task<string> ReadAsync(string format)
    {
        var stop = TestContext.Current.CancellationToken;
        await using var file = File.OpenRead(FilePath);
        var records = Import.RecordReader.ReadAsync(await Import.TextInput.OpenAsync(file, stop), Enum.Parse<Import.ImportFormat>(format, ignoreCase: true), stop);
        return string.Join('|', await records.Select(read => $"{read.Record?.Key}={Convert.ToHexString(read.Record?.Value ?? [])}{read.Problem}").ToListAsync(stop));
    }

    private async Task<string> KeysAsync(string keyspace) => string.Join(
        '|',
        from line in (await node.RowsAsync(keyspace)).Split('\n', StringSplitOptions.RemoveEmptyEntries)
        let row = JsonSerializer.Deserialize<JsonElement>(line)
        select $"{row.GetProperty("key")}={row.GetProperty("value")}");
}
