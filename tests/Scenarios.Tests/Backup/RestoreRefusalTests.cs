using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a restore neither replaces a running hub nor drops the writes of a running node, unless it is told to. Method: a secured cluster
/// whose nodes stop one after the other. Only the backup tells <c>qs</c> where they are.
/// </summary>
public sealed class RestoreRefusalTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private int _restores;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => limited.Cluster;

    [Fact]
    public async Task A_restore_is_refused_until_the_hub_has_stopped_and_the_backup_has_the_writes_of_all_running_nodes()
    {
        var (backup, outdated) = (limited.PathOf("R&D backup"), limited.PathOf("outdated"));
        string[] certificate = ["--certificate", limited.CertificateOf("backup")];
        await Eventually.TrueAsync(
            async () => (await Cluster.QsAsync("hub", ["backup", backup, .. certificate])).ExitCode == ExitCodes.Ok
                && (await File.ReadAllTextAsync(Path.Combine(backup, "expected-nodes"), Stop)).Contains(Cluster.Gateway("us"), StringComparison.Ordinal),
            "a backup that knows all nodes", Stop);
        var at = Cluster["hub"].Status.Position.Revision;
        await limited.QsAsync("backup", outdated);
        await RefusedAsync("The old hub is running", [backup, .. certificate]);
        await RestoredAsync(backup, "--copy");

        await limited.QsAsync("access", "remove", "reader");
        await Cluster.LevelAsync("eu", Stop);
        await Cluster.LevelAsync("us", Stop);
        await Cluster.StopAsync("hub");
        await RefusedAsync("add --certificate FILE", backup);
        await RefusedAsync("us is at revision", [backup, "--at", $"{at}", .. certificate]);
        var advice = await RefusedAsync("eu is at revision", [backup, .. certificate]);
        await RestoredAsync(backup, "--accept-loss");

        var saved = await QsRun.StartAsync([.. ShellWords.Split(advice.Split("run: qs ")[1].Trim()), "--timeout", "60"]);
        Assert.True(saved.ExitCode is ExitCodes.Ok or ExitCodes.Differs, saved.Errors);
        var restored = await RestoredAsync([backup, "--at", $"{at}", .. certificate]);
        Assert.Contains("reader is removed", restored.Output, StringComparison.Ordinal);
        Assert.DoesNotContain(
            "127.0.0.1", await File.ReadAllTextAsync(limited.PathOf($"data-{_restores}/restore/expected-nodes"), Stop), StringComparison.Ordinal);

        // A backup of an earlier release has no addresses.
        File.Move(Path.Combine(outdated, "expected-nodes"), limited.PathOf("nodes"));
        await RefusedAsync("eu is at revision", [outdated, "--gateway", Cluster.Gateway("eu"), .. certificate]);
        File.Move(limited.PathOf("nodes"), Path.Combine(outdated, "expected-nodes"));

        await Task.WhenAll(Cluster.StopAsync("eu"), Cluster.StopAsync("us"));
        Assert.Matches("did not answer.*: eu, us", (await RestoredAsync(outdated)).Errors);
    }

    private async Task<string> RefusedAsync(string message, params string[] args)
    {
        var run = await RestoreAsync(args);
        Assert.Contains(message, run.Errors, StringComparison.Ordinal);
        Assert.Equal((ExitCodes.ConditionFailed, false), (run.ExitCode, Directory.Exists(limited.PathOf($"data-{_restores}"))));
        return run.Errors;
    }

    private async Task<QsRun> RestoredAsync(params string[] args)
    {
        var run = await RestoreAsync(args);
        Assert.True(run.ExitCode == ExitCodes.Ok, run.Errors);
        return run;
    }

    private Task<QsRun> RestoreAsync(string[] args) =>
        QsRun.StartAsync(["restore", args[0], limited.PathOf($"data-{++_restores}"), .. args[1..], "--timeout", "60"]);
}
