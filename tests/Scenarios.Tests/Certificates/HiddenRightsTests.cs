using System.CommandLine;
using Quicksilver.Cli;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Core;
using Quicksilver.Testing;
using Needs = Quicksilver.Cli.CommandLine.Needs;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a caller without <c>--access</c> hears that it lacks this right, and never that a list is empty or that a principal is missing.
/// Method: the first example of each command that needs the right, with a limited certificate and with credentials.
/// </summary>
public sealed class HiddenRightsTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    public static TheoryData<string> Commands()
    {
        var root = QsCommand.Build(Stream.Null, TextWriter.Null);

        // The other commands would call the issuer of their example.
        var verbs = VerbsOf(root).Where(verb => verb.Needs == Needs.ReadAccess || verb.Needs == Needs.ChangeAccess);
        return ["qs access certificates", .. verbs.Select(verb => verb.Examples[0].Split(" > ")[0])];
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task A_limited_certificate_is_told_which_right_it_lacks(string command) =>
        await AssertDeniedAsync(command, "--certificate", limited.CertificateOf("operator"), limited.Cluster.Gateway("hub"));

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Credentials_are_told_which_right_they_lack(string command) =>
        await AssertDeniedAsync(command, "--credentials", limited.PathOf("operator.key"), $"127.0.0.1:{limited.Cluster.HttpPort("hub")}");

    [Fact]
    public async Task A_cluster_without_access_rights_hides_nothing()
    {
        // Only a hub that was formed without certificates has no keyspace of access rights.
        var stop = TestContext.Current.CancellationToken;
        await using var cluster = LiveCluster.Create(hubs: 1, proxied: false, settings => settings);
        await cluster.StartAsync("hub", stop);
        Assert.Equal(ExitCodes.Ok, (await cluster.QsAsync("hub", "keyspace", "create", "flags")).ExitCode);
        await cluster.StopAsync("hub");
        cluster.Change("hub", settings => settings with { Certificate = CertificateFiles.Of(limited.CertificateOf("hub")) });
        await cluster.StartAsync("hub", stop);

        var run = await cluster.QsAsync("hub", "access", "certificates", "--certificate", limited.CertificateOf("operator"));
        Assert.Equal((ExitCodes.Ok, "all\n"), (run.ExitCode, run.Output));
    }

    private static IEnumerable<Verb> VerbsOf(Command command) =>
        command.Subcommands.OfType<Verb>().Concat(command.Subcommands.SelectMany(VerbsOf));

    private async Task AssertDeniedAsync(string command, string option, string file, string gateway)
    {
        var words = command.Split(' ').Skip(1).Select(word => word switch
        {
            "checkout" or "prometheus" => "writer",
            "checkout.key" => limited.PathOf("writer.key"),
            "certificates/checkout.pem" => limited.CertificateOf("writer"),
            _ => word.Trim('\''),
        });
        var run = await QsRun.StartAsync([.. words, option, file, "--gateway", gateway, "--timeout", "60"]);
        Assert.True(
            run is { ExitCode: ExitCodes.Error, Output: "" } && run.Errors.Contains("--access", StringComparison.Ordinal),
            $"{run.ExitCode}: {run.Output}{run.Errors}");
    }
}
