namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a machine that was removed or retired loses its certificates, and no other machine does. Method: real nodes leave, and join again.
/// </summary>
public sealed class FormerMachineTests
{
    private const int Second = 2, Third = 3, Replica = 10, Other = 11;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_removed_hub_machine_loses_its_administrator_until_it_joins_again()
    {
        await using var nodes = new JoinedNodes(network: 241);
        await nodes.SetUpAsync(JoinedNodes.First, "init prod");
        await nodes.JoinAsync(Second, "invite --hub");
        await nodes.JoinAsync(Third, "invite --hub");
        var onCall = $"--credentials {await AddOnCallAsync(nodes)} --gateway {nodes.AddressOf(JoinedNodes.First)}:8080";
        await nodes.HealthyAsync();
        Assert.Equal(0, (await nodes.TryAsync("keyspace create before", AdminOf(Third))).ExitCode);

        var ofItself = await nodes.TryAsync("hub remove hub-2 --force", AdminOf(Third, at: Third));
        Assert.Contains("cannot remove and revoke itself", ofItself.Errors, StringComparison.Ordinal);
        var removed = await nodes.TryAsync("hub remove hub-2 --force", onCall);
        Assert.True(removed.ExitCode == 0, removed.Errors);
        await nodes.StopAsync(Third);
        Assert.Contains("removed hub machine hub-2", (await nodes.QsAsync("certificates revoked")).Output, StringComparison.Ordinal);
        await Testing.Eventually.AnswerAsync(
            () => Testing.QsRun.StartAsync($"keyspace list {AdminOf(Third)} --timeout 2".Split(' ')), "a rejected administrator", Stop,
            run => run.ExitCode != 0 && run.Errors.Contains("certificate", StringComparison.Ordinal));
        Assert.Equal(0, (await nodes.TryAsync("keyspace create other", AdminOf(Second))).ExitCode);

        // The data of a removed member is of no use to the hub.
        Directory.Delete(nodes.PathOf(Third, "hub-2"), recursive: true);
        await nodes.JoinAsync(Third, "invite --hub");
        Assert.Equal(0, (await nodes.TryAsync("keyspace create after", AdminOf(Third))).ExitCode);

        string AdminOf(int machine, int at = JoinedNodes.First) =>
            $"--certificate {nodes.PathOf(machine, "admin/admin.pem")} --gateway {nodes.AddressOf(at)}:30000";
    }

    [Fact]
    public async Task A_retired_replica_is_revoked_and_its_token_and_name_stay_usable()
    {
        await using var nodes = new JoinedNodes(network: 243);
        await nodes.SetUpAsync(JoinedNodes.First, "init prod");
        var join = $"join {(await nodes.QsAsync("invite --region eu")).Output.Split(' ')[2]}";
        var onCall = $"--credentials {await AddOnCallAsync(nodes)} --gateway {nodes.AddressOf(JoinedNodes.First)}:8080";
        await nodes.SetUpAsync(Replica, join);
        Assert.Contains("is running", (await nodes.TryAsync("node retire eu-0")).Errors, StringComparison.Ordinal);
        await nodes.StopAsync(Replica);

        var refused = await nodes.TryAsync("node retire eu-0", onCall);
        Assert.NotEqual(0, refused.ExitCode);
        Assert.EndsWith("run: qs node retire eu-0 --keep-certificate", refused.Errors.Trim(), StringComparison.Ordinal);
        await Testing.Eventually.AnswerAsync(
            () => nodes.TryAsync("node retire eu-0 --keep-certificate", onCall), "a retirement", Stop, run => run.ExitCode == 0);
        Assert.Equal("", (await nodes.QsAsync("certificates revoked")).Output);

        Assert.Equal("eu-0 was retired, and its certificate is revoked.\n", (await nodes.QsAsync("node retire eu-0")).Output);
        await nodes.SetUpAsync(Other, $"{join} --name eu-0");
        await nodes.HealthyAsync();
        await nodes.StartAsync(Replica);
        await nodes.RevokedAsync(Replica);
        Assert.Null(nodes[Other].NotReady);
    }

    private static async Task<string> AddOnCallAsync(JoinedNodes nodes)
    {
        var file = nodes.PathOf(JoinedNodes.First, "oncall.key");
        await nodes.QsAsync($"access add oncall --maintain --output {file}");
        return file;
    }
}
