using System.Collections.Concurrent;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: a node trusts the authorities of the system, and <c>qs</c> loads them only if it may need them. Method: real processes with
/// their own <c>SSL_CERT_FILE</c>.
/// </summary>
public sealed class SystemAuthoritiesTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("get flags https://example.com", false)]
    [InlineData("backup /backups/prod", false)]
    [InlineData("backup s3://backups/prod", true)]
    [InlineData("backup verify -- s3://backups/prod", true)]
    [InlineData("--json restore https://account.example.com/container/prod data", true)]
    [InlineData("dashboard", true)]
    public void Only_blob_storages_and_browsers_need_them(string line, bool areNeeded)
    {
        var parsed = QsCommand.Parse(QsCommand.Build(Stream.Null, TextWriter.Null), line.Split(' '));
        Assert.Equal(areNeeded, CommandLine.Needs.Of(parsed).SystemAuthorities(parsed));
    }

    [Fact]
    public async Task Qs_reads_them_only_if_an_issuer_of_its_certificate_is_missing()
    {
        var authority = CertificateAuthority.Create(_directory.Path, "prod", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        Task<bool> GetAsync(int code) => AreReadAsync(async environment =>
        {
            await using var qs = ChildProcess.Start(
                "Quicksilver.Cli", "qs",
                ["get", "flags", "a", "--certificate", _directory.Sub("admin.pem"), "-g", $"127.0.0.1:{Ports.Free()}", "--timeout=0.1"],
                environment);
            Assert.True(await qs.WaitAsync(Stop) == code, qs.Errors);
        });
        Assert.False(await GetAsync(ExitCodes.Unavailable));

        CertificateAuthority.Create(_directory.Sub("other"), "other", TimeProvider.System);
        File.Copy(_directory.Sub("other/ca.pem"), _directory.Sub("ca.pem"), overwrite: true);
        Assert.True(await GetAsync(ExitCodes.Usage));
    }

    [Fact]
    public async Task Secured_node_accepts_tokens_of_an_issuer_that_only_the_system_trusts()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only on Linux does .NET read the authorities from files.");
        await using var issuer = new TestIssuer();
        await issuer.StartAsync();
        var authority = CertificateAuthority.Create(_directory.Path, "prod", TimeProvider.System);
        authority.IssueNode("hub-0", "hub", ["127.0.0.1"], CertificateAuthority.DefaultLife).Dispose();
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        var (gateway, http) = (Ports.Free(), Ports.Free());
        string[] settings =
        [
            "Role=hub", "NodeId=hub-0", $"DataDirectory={_directory.Sub("data")}", $"Hub:Members=hub-0=127.0.0.1:{Ports.Free()}",
            $"Security:Certificate={_directory.Sub("hub-0.pem")}", $"Ports:Gateway={gateway}",
            $"Ports:Silo={Ports.Free()}", $"Ports:Http={http}",
        ];
        await using var node = ChildProcess.Start(
            "Quicksilver.Silo", "Quicksilver.Orleans.Silo", settings.Select(setting => $"--Quicksilver:{setting}"),
            new Dictionary<string, string> { ["SSL_CERT_FILE"] = issuer.AuthorityFile });
        await node.WaitForOutputAsync("is ready", Stop);

        string[] admin = ["--gateway", $"127.0.0.1:{gateway}", "--certificate", _directory.Sub("admin.pem")];
        await QsAsync($"access issuer add company {issuer.Url} --audience {TestIssuer.Audience}", admin);
        await QsAsync("access trust job --issuer company --claim sub=job", admin);
        await File.WriteAllTextAsync(_directory.Sub("token"), issuer.Sign("job"), Stop);
        await QsAsync(
            "keyspace list",
            ["--gateway", $"127.0.0.1:{http}", "--token-file", _directory.Sub("token"), "--authorities", _directory.Sub("ca.pem")]);

        static async Task QsAsync(string line, string[] identity)
        {
            var run = await QsRun.StartAsync([.. line.Split(' '), .. identity, "--timeout", "60"]);
            Assert.True(run.ExitCode == 0, run.Errors);
        }
    }

    private async Task<bool> AreReadAsync(Func<Dictionary<string, string>, Task> run)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only on Linux does .NET read the authorities from files.");
        using var system = new TempDirectory();
        File.Copy(_directory.Sub("ca.pem"), system.Sub("authorities.pem"));
        File.Copy(_directory.Sub("ca.pem"), system.Sub("last"));
        var read = new ConcurrentQueue<string?>();
        using var watcher = new FileSystemWatcher(system.Path) { NotifyFilter = NotifyFilters.LastAccess };
        watcher.Changed += (_, change) => read.Enqueue(change.Name);
        watcher.EnableRaisingEvents = true;
        await run(new() { ["SSL_CERT_FILE"] = system.Sub("authorities.pem") });

        // Events come in order.
        await File.ReadAllTextAsync(system.Sub("last"), Stop);
        await Eventually.TrueAsync(() => read.Contains("last"), "the last read", Stop);
        return read.Contains("authorities.pem");
    }
}
