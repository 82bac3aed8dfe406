using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a kill switch that lacks a right fails, and names rights that are enough. Method: qs with credentials.</summary>
[Collection(Audited.Name)]
public sealed class KillSwitchRightsTests(AuditedCluster secured)
{
    [Fact]
    public async Task Kill_switch_without_the_right_to_push_says_how_far_it_came()
    {
        await AdminAsync("keyspace create brakes");
        await AdminAsync("put brakes f on");
        await AdminAsync("rollout set brakes --ring - --bake 1h --quiet 60");
        var credentials = await AdminAsync("access add braker --read brakes/f --write brakes/f --open-prefix");
        await File.WriteAllTextAsync(secured.PathOf("braker"), credentials, TestContext.Current.CancellationToken);

        await SwitchOffAsync(ExitCodes.Error, "Nothing was changed", "on\non\n");
        await AdminAsync("access grant braker --read quicksilver.rollouts");
        var errors = await SwitchOffAsync(ExitCodes.Error, "NOT pushed", "off\non\n");
        await AdminAsync($"access grant braker {errors.Split("needs the rights ")[1].Split('\n')[0]}");
        await SwitchOffAsync(ExitCodes.Ok, "", "off\noff\n");
    }

    private async Task<string> SwitchOffAsync(int code, string said, string nextAndStable)
    {
        var run = await QsRun.StartAsync(
        [
            "flag", "off", "brakes", "f", "--now",
            "--credentials", secured.PathOf("braker"), "--gateway", secured.HttpPort("hub"), "--timeout", "60",
        ]);
        Assert.True(run.ExitCode == code && run.Errors.Contains(said, StringComparison.Ordinal), $"{run.ExitCode}: {run.Errors}");
        Assert.Equal(nextAndStable, await AdminAsync("get brakes.next f") + await AdminAsync("get brakes.stable f"));
        return run.Errors;
    }

    private async Task<string> AdminAsync(string line)
    {
        var run = await secured.Cluster.QsAsync("hub", [.. line.Split(' '), "--certificate", secured.Certificate]);
        Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        return run.Output;
    }
}
