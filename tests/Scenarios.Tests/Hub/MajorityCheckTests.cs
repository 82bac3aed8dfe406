using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: an installation refuses only a restart that would take the hub's majority away. Method: a table of states, and a real hub.
/// </summary>
public sealed class MajorityCheckTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>A member is Leader, Follower, Candidate, Behind, or down. The first ones are on this machine.</summary>
    [Theory]
    [InlineData("L LF FL LFF FLF -LF CLF BLF C-- CC- CCC LFFF LFFF- -LFF- CC---", 1, false)]
    [InlineData("LF- FL- FLB FLC BL- F-F LFF- LFF-- FLFB-", 1, true)]
    [InlineData("LFFFF -FLFF", 2, false)]
    [InlineData("LFF LFFF-", 2, true)]
    public void Only_the_loss_of_a_majority_is_refused(string hubs, int local, bool isRefused) => Assert.All(hubs.Split(' '), hub =>
    {
        string[] names = [.. hub.Select((_, at) => $"hub-{at}")];
        var nodes = hub.Zip(names).Where(member => member.First != '-').Select(member => new NodeStatus(
            NodeId.Parse(member.Second), NodeRole.Hub, RegionName.Parse("hub"), "", default, default, default,
            member.First switch { 'L' => RaftRole.Leader, 'C' => RaftRole.Candidate, _ => RaftRole.Follower },
            default, 0, null, "", [], [], 0, "", default, null, 0, 0, names, [], default)
        {
            NotReady = member.First == 'B' ? "behind" : null,
        });
        Assert.Equal(isRefused, MajorityCheck.Judge([.. nodes], [.. names.Take(local).Select(NodeId.Parse)]) is not null);
    });

    [Fact]
    public async Task A_member_is_asked_with_its_own_certificate_and_names_the_member_that_is_down()
    {
        using var directory = new TempDirectory();
        var authority = CertificateAuthority.Create(directory.Path, "prod", TimeProvider.System);
        await using var cluster = LiveCluster.Create(3, proxied: false, settings =>
        {
            authority.IssueNode(settings.NodeId.Value, settings.Region.Value, [], CertificateAuthority.DefaultLife).Dispose();
            return LiveCluster.WithCertificate(settings, directory.Sub($"{settings.NodeId}.pem"));
        });
        await Task.WhenAll(cluster.Hubs.Select(name => cluster.StartAsync(name, Stop)));
        await Eventually.TrueAsync(() => cluster.Hubs.All(name => cluster[name].NotReady is null), "ready members", Stop);
        await using var said = new StringWriter();
        Task<string?> CheckAsync() =>
            new MajorityCheck(said, TimeProvider.System).FindObstacleAsync([LocalMember.Of(cluster.SettingsOf("hub-0"))!]);

        await Eventually.TrueAsync(async () => await CheckAsync() is null, "no obstacle in a whole hub", Stop);
        var own = LocalMember.Of(cluster.SettingsOf("hub-0"))!;
        Assert.Null(await new VersionCheck(said, TimeProvider.System).FindObstacleAsync(own.Gateway, own.Certificate));
        Assert.Empty(said.ToString());
        await cluster.StopAsync("hub-2");
        await Eventually.TrueAsync(
            async () => (await CheckAsync())?.Contains("First make hub-2 ready", StringComparison.Ordinal) == true, "the refusal", Stop);
        await cluster.StopAsync("hub-1");
        await Eventually.TrueAsync(async () => await CheckAsync() is null, "no obstacle without a majority", Stop);
    }
}
