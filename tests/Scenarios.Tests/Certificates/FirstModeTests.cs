using Quicksilver.Cli;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a new secured hub is limited from its first revision, and a hub with data keeps its mode until an administrator chooses one.
/// Method: nodes in this process with certificates made by hand, and the commands of the guide.
/// </summary>
public sealed class FirstModeTests : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly CertificateAuthority _authority;
    private LiveCluster? _cluster;

    public FirstModeTests()
    {
        _authority = CertificateAuthority.Create(_directory.Sub("certificates"), "prod", TimeProvider.System);
        _authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        _authority.IssueApplication("checkout", CertificateAuthority.DefaultLife).Dispose();
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => _cluster!;

    [Fact]
    public async Task A_new_hub_gives_a_certificate_only_the_rights_that_the_guide_adds()
    {
        await StartAsync(isSecured: true);
        await Cluster.StartAsync("eu", Stop);
        await SucceedAsync("keyspace create payroll");
        await SucceedAsync("put payroll salary 100");
        await Cluster.LevelAsync("eu", Stop);
        await AssertNoRightsToPayrollAsync();

        var commands = Document.Read("docs/security.md").Blocks().Where(block => block is { Heading: "Give rights", Language: "sh" })
            .SelectMany(block => block.Commands()).Select(command => string.Join(' ', DocumentBlock.Words(command).Skip(1))).ToList();
        Assert.NotEmpty(commands);
        foreach (var command in commands)
        {
            await SucceedAsync(command.StartsWith("certificates ", StringComparison.Ordinal) ? $"{command} --directory certificates" : command);
        }

        await Cluster.LevelAsync("eu", Stop);
        await SucceedAsync("put flags shop/banner off --certificate certificates/checkout.pem", "eu");
        Assert.Equal(ExitCodes.Error, (await QsAsync("put flags other on --certificate certificates/checkout.pem", "eu")).ExitCode);
        await AssertNoRightsToPayrollAsync();
        await SucceedAsync("hub upgrade");
    }

    [Theory]
    [InlineData(FeatureLevels.LimitedByDefault, true)]
    [InlineData(FeatureLevels.LimitedByDefault - 1, false)]
    public async Task A_member_has_the_limits_as_soon_as_it_has_a_cluster_unless_an_older_member_formed_it(int lowest, bool isLimited)
    {
        await using var hub = await HubMembers.StartAsync(
            _directory, 3, Stop, new SequencerOptions { SupportedFeatureLevel = lowest }, authority: _authority);
        foreach (var member in hub.Members)
        {
            await Eventually.TrueAsync(() => !member.Store!.Progress.Cluster.IsNone, "a cluster", Stop);
            using var view = member.Store!.AcquireView();
            Assert.Equal(isLimited ? CertificateMode.Limited : null, member.Store.Access.Of(view)!.StoredMode);
        }
    }

    [Fact]
    public async Task No_deletion_ends_the_limits()
    {
        await StartAsync(isSecured: true);
        (string Command, string Advice)[] deletions =
        [
            ("delete quicksilver.access certificates", "run: qs access certificates all"),
            ("undo quicksilver.access certificates --to 1 --yes", "run: qs access certificates all"),
            ("put quicksilver.access certificates limited --ttl 1h", "cannot expire"),
            ("delete quicksilver.access --prefix cert --yes", "use qs access remove"),
            ("keyspace delete quicksilver.access --yes", "use qs access remove"),
        ];
        foreach (var (deletion, advice) in deletions)
        {
            var run = await QsAsync(deletion);
            Assert.True(run.Errors.Contains(advice, StringComparison.Ordinal), $"{deletion}: {run.Errors}");
            Assert.NotEqual(ExitCodes.Ok, run.ExitCode);
        }

        Assert.Equal("limited\n", await SucceedAsync("access certificates"));
    }

    [Fact]
    public async Task No_undo_brings_back_an_earlier_mode_or_a_revoked_certificate()
    {
        await StartAsync(isSecured: true);
        string[] changes = ["access certificates limited", $"certificates revoke {_directory.Sub("certificates/checkout.pem")}"];
        await SucceedAsync("access certificates all");
        foreach (var change in changes)
        {
            var before = Cluster["hub"].Status.Position.Revision;
            await SucceedAsync(change);

            var run = await QsAsync($"undo quicksilver.access --prefix cert --to {before} --yes");
            Assert.True(run.ExitCode == ExitCodes.Guarded && run.Errors.Contains("no undo changes", StringComparison.Ordinal), run.Errors);
        }

        Assert.Equal("limited\n", await SucceedAsync("access certificates"));
    }

    [Theory]
    [InlineData(false, "all")]
    [InlineData(true, "limited")]
    public async Task A_hub_with_data_keeps_all_rights_until_its_upgrade_demands_a_choice(bool isRestored, string choice)
    {
        await StartAsync(isSecured: false);
        Assert.Equal(ExitCodes.Ok, (await Cluster.QsAsync("hub", "keyspace", "create", "flags")).ExitCode);
        Assert.Equal(ExitCodes.Ok, (await Cluster.QsAsync("hub", "hub", "upgrade")).ExitCode);
        Assert.Equal(ExitCodes.Ok, (await Cluster.QsAsync("hub", "backup", _directory.Sub("taken"))).ExitCode);
        await Cluster.StopAsync("hub");
        if (isRestored)
        {
            var restore = await QsRun.StartAsync("restore", _directory.Sub("taken"), _directory.Sub("restored"));
            Assert.True(restore.ExitCode == ExitCodes.Ok, restore.Errors);
            Cluster.Change("hub", settings => settings with { DataDirectory = _directory.Sub("restored") });
        }

        Secure("hub");
        await Cluster.StartAsync("hub", Stop);
        await SucceedAsync("put flags banner on --certificate certificates/checkout.pem");
        await AssertUpgradeRefusedAsync();
        await SucceedAsync("access certificates log");
        await AssertUpgradeRefusedAsync();

        await SucceedAsync($"access certificates {choice}");
        await SucceedAsync("hub upgrade");
    }

    private async Task AssertUpgradeRefusedAsync()
    {
        var run = await QsAsync("hub upgrade");
        Assert.Equal(ExitCodes.Error, run.ExitCode);
        Assert.Matches("(?s)run: qs access certificates limited\n.*run: qs access certificates all\n$", run.Errors);
    }

    private async Task AssertNoRightsToPayrollAsync()
    {
        string[] commands = ["get payroll salary", "put payroll salary 200", "access add friend --read payroll"];
        foreach (var command in commands)
        {
            foreach (var node in new[] { "hub", "eu" })
            {
                var run = await QsAsync($"{command} --certificate certificates/checkout.pem", node);
                Assert.True(run is { ExitCode: ExitCodes.Error or ExitCodes.NotFound, Output: "" }, $"{command} at {node}: {run.Errors}");
            }
        }
    }

    private async Task StartAsync(bool isSecured)
    {
        _cluster = LiveCluster.Create(hubs: 1, proxied: false, settings => settings);
        Cluster.StaysLimited = true;
        if (isSecured)
        {
            Secure("hub");
            Secure("eu");
        }

        await Cluster.StartAsync("hub", Stop);
    }

    private void Secure(string node)
    {
        _authority.IssueNode(node, node, [], CertificateAuthority.DefaultLife).Dispose();
        Cluster.Change(node, settings => LiveCluster.WithCertificate(settings, _directory.Sub($"certificates/{node}.pem")));
    }

    private async Task<string> SucceedAsync(string line, string node = "hub")
    {
        var run = await QsAsync(line, node);
        Assert.True(run.ExitCode == ExitCodes.Ok, $"{line}: {run.Errors}");
        return run.Output;
    }

    /// <summary>Runs as the administrator unless the line names a certificate. The paths of the guide are in the test's directory.</summary>
    private Task<QsRun> QsAsync(string line, string node = "hub")
    {
        var words = (line.Contains("--certificate ", StringComparison.Ordinal) ? line : $"{line} --certificate certificates/admin.pem").Split(' ');
        bool IsPath(int i) => i > 0 && (words[i - 1] is "--certificate" or "--directory" || words[i] == "backups");
        return Cluster.QsAsync(node, [.. words.Select((word, i) => IsPath(i) ? _directory.Sub(word) : word)]);
    }

    public async ValueTask DisposeAsync()
    {
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        _directory.Dispose();
    }
}
