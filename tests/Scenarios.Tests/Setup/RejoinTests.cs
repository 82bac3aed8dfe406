using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: <c>init</c> and <c>join</c> never report success on a machine that they know to be outside its cluster, and their advice brings
/// it back. Method: real nodes are removed, moved and restored, and the quoted commands are run.
/// </summary>
public sealed class RejoinTests
{
    [Fact]
    public async Task A_hub_machine_returns_after_its_removal_and_moves_without_a_token()
    {
        await using SetupMachine first = new("127.215.0.1"), second = new("127.215.0.2"), third = new("127.215.0.3");
        await first.SetUpAsync("init prod");
        await second.SetUpAsync(await first.InviteAsync("--hub"));
        await third.SetUpAsync(await first.InviteAsync("--hub"));
        await third.KeepAsync(await first.InviteAsync("--hub"));
        await third.StopAsync();
        await first.QsAsync("hub remove hub-2 --force");

        // The members reject the revoked certificate a moment after the removal.
        const string IsOutside = "hub-2 is (revoked|not a member).*qs invite --hub";
        await third.RefuseAsync("join gone", IsOutside);
        await third.SetUpAsync(await first.FollowAsync(await third.RefuseAsync("init prod", IsOutside)));
        await third.CatchUpAsync(first);

        var advice = await third.ChangeAsync("init prod --address 127.215.0.4");
        await third.RestartAsync();
        Assert.Contains("moved to 127.215.0.4", await third.FollowAsync(advice), StringComparison.Ordinal);
        await third.KeepAsync("init prod");

        await second.StopAsync();
        advice = await second.ChangeAsync("init prod --raft-port 32001");
        await second.RestartAsync();
        Assert.Contains($"moved to {second.Address}:32001", await second.FollowAsync(advice), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, "saved")]
    [InlineData(2, "lost")]
    public async Task Surviving_machines_join_a_hub_that_was_restored_elsewhere(int network, string key)
    {
        await using SetupMachine first = At(1), second = At(2), replica = At(3), restored = At(4);
        await first.SetUpAsync("init prod");
        await second.SetUpAsync(await first.InviteAsync("--hub"));
        var old = await first.InviteAsync("--region eu");
        await replica.SetUpAsync(old);
        await first.QsAsync($"backup {first.PathOf("backup")}");
        await Task.WhenAll(first.StopAsync(), second.StopAsync(), replica.StopAsync());
        Assert.Matches($"Could not check.*{first.Address}:8080", await replica.KeepAsync(old));

        await RestoreAsync(first, restored);
        var init = key == "saved" ? $"init prod --authority-key {first.PathOf("certificates/ca.key")}" : "init prod";
        var said = await restored.SetUpAsync(init);
        Assert.Equal(key == "lost", said.Contains("regions must join again. Run 'qs invite --region eu'", StringComparison.Ordinal));
        await restored.KeepAsync(init);
        await Eventually.TrueAsync(
            async () => (await restored.QsAsync("get quicksilver.access hub")).Contains(restored.Address, StringComparison.Ordinal),
            "the new address in tokens", TestContext.Current.CancellationToken);

        await replica.SetUpAsync(await restored.InviteAsync("--region eu"));
        await replica.CatchUpAsync(restored);
        await replica.StopAsync();
        await replica.KeepAsync(old);
        await second.SetUpAsync(await restored.InviteAsync("--hub"));
        await second.CatchUpAsync(restored);

        var advice = await first.RefuseAsync(await restored.InviteAsync("--hub"), "another member named hub-0");
        var folders = advice.Split("'mv ")[1].Split('\'')[0].Split(' ');
        Directory.Move(folders[0], folders[1]);
        await first.SetUpAsync(await restored.FollowAsync(advice));
        await first.CatchUpAsync(restored);

        SetupMachine At(int host) => new($"127.216.{network}.{host}");
    }

    [Fact]
    public async Task A_replica_stays_out_of_a_new_cluster_of_the_same_name_and_a_wrong_key_gets_a_warning()
    {
        await using SetupMachine first = new("127.216.3.1"), replica = new("127.216.3.2");
        await using SetupMachine reinstalled = new(first.Address), restored = new("127.216.3.3");
        await first.SetUpAsync("init prod");
        var old = await first.InviteAsync("--region eu");
        await replica.ChangeAsync($"{old} --address {replica.Address}");
        await first.QsAsync($"backup {first.PathOf("backup")}");
        await first.StopAsync();

        await reinstalled.SetUpAsync("init prod");
        await replica.RefuseAsync(old, "has another authority");
        await replica.RefuseAsync(await reinstalled.InviteAsync("--region eu"), "does not have this machine's data");

        await RestoreAsync(first, restored);
        var init = $"init prod --address {restored.Address} --authority-key";
        Assert.Matches("regions must join again", await restored.ChangeAsync($"{init} {reinstalled.PathOf("certificates/ca.key")}"));
        Directory.Move(restored.PathOf("certificates"), restored.PathOf("certificates.old-1"));
        Assert.DoesNotMatch("warning", await restored.ChangeAsync($"{init} {first.PathOf("certificates/ca.key")}"));
    }

    private static async Task RestoreAsync(SetupMachine from, SetupMachine to)
    {
        var run = await QsRun.StartAsync(["restore", "--accept-loss", from.PathOf("backup"), to.PathOf("hub-0")]);
        Assert.True(run.ExitCode == 0, run.Errors);
    }
}
