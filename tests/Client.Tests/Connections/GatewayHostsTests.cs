using System.Net;
using System.Net.Sockets;

namespace Quicksilver.Client.Tests;

/// <summary>Goal: a name below localhost works in a container and on every host. Method: resolvers with fixed answers.</summary>
public sealed class GatewayHostsTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("eu.localhost", SocketError.HostNotFound)]
    [InlineData("eu.localhost", SocketError.TryAgain)]
    [InlineData("a.EU.LocalHost.", SocketError.NoData)]
    public async Task An_unknown_name_below_localhost_is_loopback(string host, SocketError error) =>
        Assert.Equal([IPAddress.Loopback], await FailAsync(host, error));

    [Theory]
    [InlineData("eu")]
    [InlineData("eulocalhost")]
    [InlineData("eu.localhost.example")]
    public async Task Another_unknown_name_has_no_address(string host) =>
        await Assert.ThrowsAsync<SocketException>(() => FailAsync(host, SocketError.HostNotFound));

    [Fact]
    public async Task The_answer_of_the_system_is_preferred()
    {
        IPAddress[] container = [IPAddress.Parse("192.0.2.7")];
        Assert.Equal(container, await GatewayHosts.ResolveAsync("eu.localhost", (_, _) => Task.FromResult(container), Stop));
    }

    private static Task<IPAddress[]> FailAsync(string host, SocketError error) =>
        GatewayHosts.ResolveAsync(host, (_, _) => throw new SocketException((int)error), Stop);
}
