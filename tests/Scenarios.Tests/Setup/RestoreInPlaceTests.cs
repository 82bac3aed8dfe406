using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: no state between the steps of a restore looks healthy, and a drill changes nothing else. Method: real nodes.</summary>
public sealed class RestoreInPlaceTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Empty_members_form_no_new_hub_and_each_restore_expects_all_of_them()
    {
        await using SetupMachine first = new("127.235.0.1"), second = new("127.235.0.2");
        await first.SetUpAsync("init prod");
        await second.SetUpAsync(await first.InviteAsync("--hub"));
        await first.QsAsync($"backup {first.PathOf("backup")}");
        await Eventually.TrueAsync(
            () => first.Settings.HubMembers.Count == 2 && File.Exists(second.PathOf("certificates/hub.json.formed")), "the files", Stop);
        await Task.WhenAll(EmptyAsync(first), EmptyAsync(second));

        // The member that gives up first may leave the other one waiting for it.
        using var giveUp = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        giveUp.CancelAfter(Eventually.Deadline);
        var starts =
            Array.ConvertAll([first, second], one => NodeHost.StartAsync(one.Settings, TimeProvider.System, _ => { }, giveUp.Token));
        Assert.Matches("has run before", (await Assert.ThrowsAsync<ConfigurationException>(() => Task.WhenAny(starts).Unwrap())).Message);
        await giveUp.CancelAsync();
        await Assert.ThrowsAsync<ConfigurationException>(() => Task.WhenAll(starts));

        for (var restores = 0; restores < 2; restores++)
        {
            await EmptyAsync(first);
            await first.QsAsync($"restore {first.PathOf("backup")} {first.PathOf("hub-0")}");
            await first.RestartAsync();
            await Eventually.TrueAsync(
                async () => !(await first.QsAsync("get quicksilver.access hub")).Contains("hub-1"), "the row of the restored hub", Stop);
            await SeeStatusAsync(first, status => status.ExitCode != 0 && status.Errors.Contains("hub-1 is approved"));
        }

        await second.RestartAsync();
        await SeeStatusAsync(first, status => status.ExitCode == 0 && status.Output.Contains("hub-1"));
    }

    [Fact]
    public async Task A_drill_keeps_the_files_of_qs_and_another_cluster_takes_them_with_a_warning()
    {
        await using SetupMachine hub = new("127.235.1.1");
        await using SetupMachine drill = new("127.235.1.2") { SharesUserOf = hub }, other = new("127.235.1.3") { SharesUserOf = hub };
        await hub.SetUpAsync("init prod");
        await hub.QsAsync("keyspace create flags");
        await hub.QsAsync($"backup {hub.PathOf("backup")}");
        await hub.QsAsync($"restore {hub.PathOf("backup")} {drill.PathOf("hub-0")} --copy");
        Assert.Contains("pass these options to qs", await drill.SetUpAsync("init prod"), StringComparison.Ordinal);
        await drill.KeepAsync("init prod");
        await hub.KeepAsync("init prod");

        Assert.Matches($"no longer to {hub.Address}", await other.ChangeAsync($"init prod --address {other.Address}"));
        await hub.ChangeAsync("init prod");
        Assert.Equal([$"{hub.Address}:30000"], new AdminContext(hub.PathOf("login.json")).Gateways);
    }

    private static async Task EmptyAsync(SetupMachine machine)
    {
        await machine.StopAsync();
        Directory.Delete(machine.Settings.DataDirectory, recursive: true);
    }

    private static Task<QsRun> SeeStatusAsync(SetupMachine at, Func<QsRun, bool> isWanted) => Eventually.AnswerAsync(
        () => QsRun.StartAsync(["status", "--gateway", at.Settings.GatewayText, "--certificate", at.PathOf("admin/admin.pem")]),
        "the status", Stop, isWanted);
}
