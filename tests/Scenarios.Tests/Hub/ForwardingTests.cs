using System.Net;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: one member tells how its hub is, also if only Raft connects them. Method: an idle hub whose members announce an address at which
/// they do not listen, as pods of different clusters would.
/// </summary>
public sealed class ForwardingTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Status_names_the_address_at_which_a_member_does_not_reach_its_leader()
    {
        await using var cluster = LiveCluster.Create(hubs: 3, proxied: false, node => node with
        {
            Address = IPAddress.Parse("127.0.0.2"), BindAddress = IPAddress.Loopback, AdvertisedGateway = $"127.0.0.1:{node.Ports.Gateway}",
        });
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.StartAsync(hub, Stop)));
        Assert.Equal(cluster.Hubs, cluster["hub-0"].Status.ConfiguredMembers!);
        using var http = new HttpClient();
        async Task<bool> HasAsync(string node, string gauge, int value) => Regex.IsMatch(
            await http.GetStringAsync(new Uri($"http://127.0.0.1:{cluster.HttpPort(node)}/metrics"), Stop),
            $@"quicksilver_raft_{gauge}\{{[^}}]*""{node}""[^}}]*\}} {value}\b");

        var said = "";
        await Eventually.TrueAsync(
            async () =>
            {
                var leader = await cluster.LeaderAsync(Stop);
                var follower = cluster.Hubs.First(hub => hub != leader);
                said = cluster[follower].Status.CannotForward is null ? "" : (await cluster.QsAsync(follower, "status")).Errors;
                return Regex.IsMatch(said, $"{follower} cannot forward writes.*127.0.0.2:{cluster.SettingsOf(leader).Ports.Gateway}")
                    && await HasAsync(follower, "has_leader", 1) && await HasAsync(follower, "members_answering", 0)
                    && await HasAsync(leader, "members_answering", 3);
            },
            "the problem and the gauges", Stop, found: () => said);
        Assert.DoesNotContain("The hub has no leader", said, StringComparison.Ordinal);
    }
}
