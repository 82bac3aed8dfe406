using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: <c>qs</c> takes files and options as people write them, or says how it reads them. Method: commands against nodes in this process.</summary>
public sealed class WrittenInputTests(LiveNode node) : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_schema_is_read_however_it_was_saved_and_a_value_stays_bytes()
    {
        var (keyspace, file) = (await node.KeyspaceAsync(), _directory.Sub("schema.json"));
        foreach (var form in SavedText.WriteEach(file, "{\n  // A comment.\n  \"const\": \"süß\",\n}\n"))
        {
            Assert.Equal((form, ""), (form, (await node.QsAsync("guard", "set", keyspace, "--schema", file, "--yes")).Errors));
            Assert.Equal((form, ExitCodes.Ok), (form, (await node.QsAsync("put", keyspace, "k", "\"süß\"")).Code));
        }

        Assert.NotEqual(ExitCodes.Ok, (await node.QsAsync("put", keyspace, "k", "\"sauer\"")).Code);
        foreach (var (text, cause) in new[] { ("{\n\"type\": \"string\"\n\"const\": \"a\" }", "not valid JSON in line 3: a comma"), ("{\n\"const\": \"süß\" }", "line 2 is not valid UTF-8") })
        {
            await File.WriteAllTextAsync(file, text, Encoding.Latin1);
            var refused = await node.QsAsync("guard", "set", keyspace, "--schema", file, "--yes");
            Assert.Equal(ExitCodes.Usage, refused.Code);
            Assert.StartsWith($"qs: Cannot use '{file}': {cause}", refused.Errors, StringComparison.Ordinal);
        }

        await node.QsAsync("guard", "remove", keyspace);
        await File.WriteAllTextAsync(file, "on \r\n", Encoding.Unicode);
        await node.QsAsync("put", keyspace, "k", "--file", file);
        Assert.Equal(await File.ReadAllBytesAsync(file), (await node.QsAsync("get", keyspace, "k")).Bytes);
    }

    [Theory]
    [InlineData("scan KS --prefix eu/*", "write eu/")]
    [InlineData("delete KS --prefix eu/*", "write eu/")]
    [InlineData("access grant shop --read KS/eu/*", "/eu/")]
    [InlineData("access grant shop --write KS/eu/,us/", "repeat --write")]
    [InlineData("access grant shop --evaluate KS/eu*", "%2A")]
    [InlineData("certificates node eu-0 --region eu --host a.example:443", "Leave out scheme and port")]
    [InlineData("undo KS a --to 04/01/2027", "2026-01-31T12:00:00Z")]
    [InlineData("scan KS --at 1.5", "2026-01-31T12:00:00Z")]
    [InlineData("get KS a --at 14:30", "2026-01-31T12:00:00Z")]
    public async Task An_option_with_two_meanings_is_refused(string line, string advice)
    {
        var run = await node.QsAsync(line.Replace("KS", await node.KeyspaceAsync(), StringComparison.Ordinal).Split(' '));
        Assert.Equal((ExitCodes.Usage, ""), (run.Code, run.Output));
        Assert.Contains(advice, run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cluster_with_rsa_keys_gives_rights_and_names_what_permits_nothing()
    {
        // The authority keeps the keys that it finds. One for all: making it is most of the time of this test.
        using var rsa = RSA.Create(2048);
        foreach (var name in new[] { "ca", "hub-0", "admin" })
        {
            await File.WriteAllTextAsync(_directory.Sub($"{name}.key"), rsa.ExportRSAPrivateKeyPem());
        }

        var authority = CertificateAuthority.Create(_directory.Path, "prod", TimeProvider.System);
        using var issued = authority.IssueNode("hub-0", "hub", [], CertificateAuthority.DefaultLife);
        Assert.NotNull(issued.GetRSAPublicKey());
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        string[] settings =
        [
            "Role=hub", "NodeId=hub-0", $"DataDirectory={_directory.Sub("data")}", $"Hub:Members=hub-0=127.0.0.1:{Ports.Free()}", $"Security:Certificate={_directory.Sub("hub-0.pem")}",
            $"Ports:Gateway={Ports.Free()}", $"Ports:Silo={Ports.Free()}", $"Ports:Http={Ports.Free()}", "Limits:HotRows=0",
        ];
        var own = SettingsReader.Read(new ConfigurationBuilder().AddCommandLine([.. settings.Select(setting => $"Quicksilver:{setting}")]).Build(), null).Nodes[0];
        await using var hub = await NodeHost.StartAsync(own, TimeProvider.System, logging => logging.SetMinimumLevel(LogLevel.None), TestContext.Current.CancellationToken);
        Task<QsRun> AdminAsync(string line) => RunAsync($"{line} --timeout 1m", "--certificate", _directory.Sub("admin.pem"), "--gateway", own.GatewayText);
        Task<QsRun> ShopAsync(string line) => RunAsync(line, "--credentials", _directory.Sub("shop.key"), "--gateway", $"127.0.0.1:{own.Ports.Http}");

        Assert.Equal(ExitCodes.Ok, (await AdminAsync("keyspace create flags")).Code);
        Assert.Contains("'shop' does not exist. Add it", (await AdminAsync("access grant shop --role r")).Errors, StringComparison.Ordinal);
        Assert.Equal("", (await AdminAsync("access role readers --read flags/a%2A/ --read route-*")).Errors);
        var added = await AdminAsync("access add shop --write flags/eu/ --read flgas --role readers --role raeders");
        Assert.Equal(ExitCodes.Ok, added.Code);
        Assert.Collection(
            added.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries),
            line => Assert.Contains("role 'raeders' does not exist", line, StringComparison.Ordinal),
            line => Assert.Contains("keyspace 'flgas' does not exist", line, StringComparison.Ordinal));
        Assert.Contains("1ms to 24d", (await AdminAsync("access set shop --fresh 30d")).Errors, StringComparison.Ordinal);
        Assert.Contains("'writres' does not exist", (await AdminAsync("access set shop --write flags --role writres")).Errors, StringComparison.Ordinal);

        // As the redirection of Windows PowerShell saves it.
        await File.WriteAllTextAsync(_directory.Sub("shop.key"), added.Output.ReplaceLineEndings("\r\n"), Encoding.Unicode);
        Assert.Equal(ExitCodes.Ok, (await ShopAsync("put flags a b --timeout 1m")).Code);

        CertificateAuthority.Create(_directory.Sub("other"), "prod", TimeProvider.System);
        await File.WriteAllTextAsync(_directory.Sub("shop.key"), added.Output.Split("-----BEGIN CERTIFICATE")[0] + await File.ReadAllTextAsync(_directory.Sub("other/ca.pem")));
        Assert.Contains("is not trusted: the certificate is not from this cluster's authority", (await ShopAsync("access whoami --timeout 1m")).Errors, StringComparison.Ordinal);
    }

    private static async Task<QsRun> RunAsync(string line, params string[] more)
    {
        using var output = new MemoryStream();
        await using var errors = new StringWriter();
        return new(await QsCommand.RunAsync([.. line.Split(' '), .. more], output, errors), output.ToArray(), errors.ToString());
    }
}
