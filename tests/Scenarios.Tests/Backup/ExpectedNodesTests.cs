using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a hub misses each replica that was not retired, also after a restore, and a trial restore reaches none of them. Method: hubs are
/// restored at other ports beside the running cluster. Its regions have hand-made certificates, and further machines join with tokens.
/// </summary>
public sealed class ExpectedNodesTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => limited.Cluster;

    [Fact]
    public async Task A_hub_misses_each_replica_until_it_follows_or_is_retired()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "This needs Linux, where all of 127.0.0.0/8 is loopback.");
        await JoinWithoutStartingAsync();
        await limited.QsAsync("backup", limited.PathOf("of-hub"));
        await StartRetiredOnceAsync();

        // The region 'us' is below 'eu', and does not know it from its own roster.
        await Cluster.LevelAsync("us", Stop);
        await AsPrincipalAsync("backup", "us", "backup", limited.PathOf("of-region"));
        await RestoreAsync("of-region", "trial");
        var advice = await MissesAsync("trial", "eu", "eu-0", "eu-1", "us");
        Assert.Matches("eu-0: has not reached the hub since the restore.*'qs invite --region eu'", advice);
        Assert.Matches("us: has not reached the hub since the restore.*Upstreams of us", advice);
        var paused = await QsAsync("trial", "replication", "pause", "--region", "eu", "--for", "30m");
        Assert.Contains("has not reached the hub", paused.Output + paused.Errors, StringComparison.Ordinal);
        foreach (Match command in Regex.Matches(advice, "'qs (node retire [^']+)'"))
        {
            Assert.Equal(0, (await QsAsync("trial", command.Groups[1].Value.Split(' '))).ExitCode);
        }

        await MissesAsync("trial");

        await RestoreAsync("of-hub", "copy", "--copy");
        await MissesAsync("copy");
        Assert.Equal(0, (await QsAsync("copy", "backup", limited.PathOf("of-copy"))).ExitCode);
        await RestoreAsync("of-copy", "second-copy");
        await MissesAsync("second-copy");

        // As qs of version 0.6 writes it: only the rows tell of machines, and of the retirement of eu-1.
        File.Delete(limited.PathOf("of-hub/expected-nodes"));
        await RestoreAsync("of-hub", "older");
        await MissesAsync("older", "eu-0");

        await limited.QsAsync("put", "flags", "k", "undisturbed");
        await Cluster.LevelAsync("us", Stop);

        await Cluster.StopAsync("hub");
        await RestoreAsync("of-region", "real");
        await Cluster.StopAsync("eu");
        Cluster.Change("eu", settings => settings with { Upstreams = [Cluster.Gateway("real")] });
        await Cluster.StartAsync("eu", Stop);
        await AsPrincipalAsync("root", "real", "node", "retire", "eu-0");
        await AsPrincipalAsync("root", "real", "node", "retire", "eu-1");
        QsRun? last = null;
        await Eventually.TrueAsync(
            async () => (last = await QsAsync("real", "verify")).ExitCode == 0, "regions that follow", Stop, found: () => last?.Errors);
    }

    /// <summary>Afterwards eu-0 is expected, and eu-1 is retired. A job has a row of credentials.</summary>
    private async Task JoinWithoutStartingAsync()
    {
        var token = (await limited.QsAsync("invite", "--region", "eu")).Split(' ')[2];
        foreach (var number in new[] { 0, 1 })
        {
            await using var said = new StringWriter();
            string[] args = ["join", token, "--address", $"127.212.0.{number + 1}", "--directory", limited.PathOf($"eu-{number}")];
            Assert.True(await MachineSetup.RunAsync(args, said, said, _ => null) == 0, said.ToString());
        }

        await using var admin = limited.Connect("admin", "hub");
        var now = TimeProvider.System.GetUtcNow();
        var job = new Machine("eu", [], now, Cluster["hub"].Status.Position.History.ToString()) { End = now.AddDays(1) };
        await admin.Keyspace(AccessRows.Keyspace.Value).PutAsync(
            new MachineKey("1111111111111111", "2222222222222222", "job").ToString(), JoinRows.Write(job), cancellation: Stop);

        Assert.Contains("eu-0: has joined, but", await MissesAsync("hub", "eu-0", "eu-1"), StringComparison.Ordinal);
        await using var reader = new OverviewReader([Cluster.Gateway("hub")], TimeProvider.System, NullLoggerFactory.Instance)
        {
            Certificate = limited.CertificateOf("admin"),
        };
        var overview = await Eventually.AnswerAsync(() => reader.LookAsync(Stop), "the overview", Stop);
        Assert.Contains(overview.Problems, problem => problem is { Level: HealthLevel.Attention, Node.Value: "eu-0" });

        await AsPrincipalAsync("root", "eu", "node", "retire", "eu-1", "--keep-certificate");
        await MissesAsync("hub", "eu-0");
        await RecordedAsync(isRetired: true);
    }

    private async Task StartRetiredOnceAsync()
    {
        Cluster.Add("eu-1", like: "eu");
        Cluster.Change("eu-1", settings => LiveCluster.WithCertificate(settings, limited.PathOf("eu-1/certificates/node.pem")));
        await Cluster.StartAsync("eu-1", Stop);
        await RecordedAsync(isRetired: false);
        await Cluster.StopAsync("eu-1");
    }

    private Task RecordedAsync(bool isRetired) => Eventually.TrueAsync(
        async () => (await limited.QsAsync("scan", AccessRows.Keyspace.Value)).Contains(
            "retiredVersion", StringComparison.Ordinal) == isRetired,
        "the row of eu-1", Stop);

    private async Task RestoreAsync(string backup, string hub, params string[] options)
    {
        Cluster.Add(hub, like: "hub");
        var name = NodeId.Parse("hub");
        Cluster.Change(hub, settings => settings with { NodeId = name, HubMembers = [new(name, new(IPAddress.Loopback, Ports.Free()))] });
        var run = await QsRun.StartAsync(["restore", "--accept-loss", limited.PathOf(backup), Cluster.SettingsOf(hub).DataDirectory, .. options]);
        Assert.True(run.ExitCode == 0, run.Errors);
        await Cluster.StartAsync(hub, Stop);
        await Eventually.TrueAsync(() => Cluster[hub].Status is { RaftRole: RaftRole.Leader, NotReady: null }, "a leader", Stop);
    }

    /// <summary>Returns what is said of the missing nodes. A busy machine can make a running node seem missing for a moment.</summary>
    private async Task<string> MissesAsync(string hub, params string[] missing)
    {
        var said = "";
        foreach (var command in new[] { "status", "verify" })
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    var run = await QsAsync(hub, command);
                    var named =
                        Regex.Matches(said = run.Errors, "(?m)^qs: (?!attention|warning|note)(\\S+): ").Select(line => line.Groups[1].Value);
                    Assert.Empty(missing.Except(named));
                    return named.SequenceEqual(missing) && run.ExitCode == (missing is [] ? ExitCodes.Ok : ExitCodes.Unavailable);
                },
                $"qs {command} at {hub}", Stop, found: () => said);
        }

        return said;
    }

    private Task<QsRun> QsAsync(string node, params string[] args) =>
        Cluster.QsAsync(node, [.. args, "--certificate", limited.CertificateOf("admin")]);

    private async Task AsPrincipalAsync(string principal, string node, params string[] args)
    {
        var run = await QsRun.StartAsync(
            [.. args, "--credentials", limited.PathOf($"{principal}.key"), "-g", $"127.0.0.1:{Cluster.HttpPort(node)}", "--timeout", "60"]);
        Assert.True(run.ExitCode == 0, run.Errors);
    }
}
