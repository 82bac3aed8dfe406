using System.Net;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: members with a DNS name keep their votes and find each other wherever they are after a restart. Method: real members on several loopback
/// addresses, and a table of names that the test changes.
/// </summary>
public sealed class MembersByNameTests : IDisposable
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    [Theory]
    [InlineData("10.0.0.1:32000", null, "10.0.0.1:32000")]
    [InlineData("[::1]:32000", null, "[::1]:32000")]
    [InlineData("hub-0.hub:32000", "hub-0.hub", "hub-0.hub:32000")]
    [InlineData("Hub-0.Hub.default.svc.cluster.local.:1", "hub-0.hub.default.svc.cluster.local.", "hub-0.hub.default.svc.cluster.local.:1")]
    public void An_endpoint_is_an_address_or_a_name_in_lower_case(string text, string? host, string written)
    {
        Assert.True(HubMember.TryCreate(NodeId.Parse("hub-0"), text, out var member));
        Assert.Equal((host, written, $"hub-0={written}"), (member.Host, member.EndpointText, member.ToString()));
        Assert.True(HubMember.TryCreate(member.Node, written, out var read));
        Assert.Equal((member, member.Address), (read, read.Address));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("hub-0")]
    [InlineData(":32000")]
    [InlineData("hub-0:0")]
    [InlineData("hub-0:65536")]
    [InlineData("hub-0:-1")]
    [InlineData("hub 0:32000")]
    [InlineData("hüb:32000")]
    [InlineData("a=b:32000")]
    [InlineData("a\nb:32000")]
    [InlineData("10.0.0.300:32000")]
    [InlineData("::1:32000")]
    [InlineData("0.0.0.0:32000")]
    [InlineData("[::]:32000")]
    [InlineData("10.0.0.1:0")]
    public void What_is_neither_an_address_nor_a_name_is_refused(string? text) => Assert.False(HubMember.TryCreate(NodeId.Parse("hub-0"), text, out _));

    [Fact]
    public async Task Members_find_each_other_after_one_and_after_all_have_moved()
    {
        var members = Enumerable.Range(0, 3).Select(i => Named($"hub-{i}", Ports.Free())).ToList();
        await using var hub = await HubMembers.StartAsync(members, members.ToDictionary(member => member.Node, member => _directory.Sub(member.Node.Value)), Stop);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);

        var moved = hub.Members.First(member => member != hub.Leader);
        await hub.StopAsync(moved, Stop);
        await hub.CommitAsync([commands.Put(new(1), "k", "without it")], Stop);
        Move(hub, moved, "127.0.0.2");
        await hub.RestartAsync(moved, Stop);
        await hub.WaitForEqualAsync((await hub.CommitAsync([commands.Put(new(1), "k", "with it")], Stop))[0].Revision, Stop);

        await Task.WhenAll(hub.Members.Select(member => hub.StopAsync(member, Stop)));
        hub.Members.ForEach(member => Move(hub, member, "127.0.0.3"));
        await Task.WhenAll(hub.Members.Select(member => hub.RestartAsync(member, Stop)));
        await hub.WaitForEqualAsync((await hub.CommitAsync([commands.Put(new(1), "k", "elsewhere")], Stop))[0].Revision, Stop);
        Assert.All(hub.Members, member => Assert.Equal(members, member.Engine!.Agreed.Members));
    }

    [Fact]
    public async Task A_hub_formed_with_addresses_takes_a_member_by_name()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 1, Stop);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        var newcomer = Named("hub-1", Ports.Free());
        Assert.Null(await hub.Leader!.Engine!.InviteAsync(newcomer, Stop));
        var added = new HubMembers.Member(newcomer.Node, _directory.Sub(newcomer.Node.Value));
        hub.Members.Add(added);
        await hub.RestartAsync(added, Stop, [hub.Addresses[0], newcomer]);
        await Eventually.TrueAsync(() => hub.Members.TrueForAll(member => member.Engine!.Agreed.Members.Contains(newcomer)), "a member by name", Stop);
        await hub.WaitForEqualAsync((await hub.CommitAsync([commands.Put(new(1), "k", "v")], Stop))[0].Revision, Stop);
    }

    [Fact]
    public async Task A_hub_formed_with_names_takes_more_of_them_at_once()
    {
        var first = Named("hub-0", Ports.Free());
        await using var hub = await HubMembers.StartAsync([first], new Dictionary<NodeId, string> { [first.Node] = _directory.Sub("hub-0") }, Stop);
        Assert.Null(await hub.Leader!.Engine!.InviteAsync(Named("hub-1"), Stop));
    }

    private static HubMember Named(string node, int port = 32_000) => new(NodeId.Parse(node), new(IPAddress.Any, port)) { Host = $"{node}.Hub" };

    private static void Move(HubMembers hub, HubMembers.Member member, string address) => hub.Hosts[$"{member.Node}.hub"] = IPAddress.Parse(address);

    public void Dispose() => _directory.Dispose();
}
