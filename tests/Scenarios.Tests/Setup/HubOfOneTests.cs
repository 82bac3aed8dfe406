using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a change of the only member never leaves a region behind in silence. Method: real nodes, and the printed advice.
/// </summary>
public sealed class HubOfOneTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_empty_disk_needs_a_restore_after_which_the_hub_learns_the_keys_of_later_machines()
    {
        await using SetupMachine hub = new("127.234.0.1"), lost = new("127.234.0.2"), replica = new("127.234.0.3");
        await hub.SetUpAsync("init prod");
        await lost.ChangeAsync($"{await hub.InviteAsync("--region eu")} --address {lost.Address}");
        await hub.QsAsync($"backup {hub.PathOf("backup")}");
        await replica.SetUpAsync(await hub.InviteAsync("--region eu --replace eu-0"));
        await hub.StopAsync();
        Directory.Delete(hub.PathOf("hub-0"), recursive: true);

        Assert.True(PassingTrouble.MayPass(await Assert.ThrowsAsync<ConfigurationException>(hub.RestartAsync), hasRun: false));
        await hub.FollowAsync((await hub.RefuseAsync("init prod", "has run before")).Replace("BACKUP", hub.PathOf("backup")));
        await hub.KeepAsync("init prod");
        await hub.RestartAsync();

        var key = KeyId.Of(replica.Certificate.Own);
        await Eventually.TrueAsync(
            async () => (await hub.QsAsync("export quicksilver.access -")).Contains($"/{key}/eu-0"), "the row of the replica", Stop);
    }

    [Fact]
    public async Task A_repeated_join_follows_a_new_gateway_port()
    {
        await using SetupMachine hub = new("127.234.1.1"), replica = new("127.234.1.2");
        await hub.SetUpAsync("init prod");
        var join = await hub.InviteAsync("--region eu");
        await replica.SetUpAsync(join);
        await hub.SetUpAsync("init prod --Quicksilver:Ports:Gateway=30001");
        await hub.QsAsync("keyspace create later");
        await replica.ChangeAsync(join);
        await replica.CatchUpAsync(hub);
    }

    [Fact]
    public async Task A_repeat_keeps_an_added_IP_address_if_the_certificate_has_no_other()
    {
        await using SetupMachine hub = new("127.234.2.1");
        await hub.ChangeAsync(
            $"init prod --address localhost --host 192.0.2.7 --Quicksilver:BindAddress={hub.Address} "
            + "--Quicksilver:AdvertisedGateway=localhost:30000");
        await hub.ChangeAsync("init prod --host lb.example");
        Assert.Equal(["192.0.2.7", "lb.example", "localhost"], hub.Hosts);
    }
}
