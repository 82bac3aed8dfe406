using System.Net;
using System.Net.Sockets;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a silo that shares a gateway port is reported. Method: a socket that listens as those of Orleans do.</summary>
public sealed class SharedPortTests
{
    [Fact]
    public async Task A_second_listener_on_the_gateway_port_is_reported_until_it_closes()
    {
        var stop = TestContext.Current.CancellationToken;
        using var log = new LogLines();
        await using var cluster = LiveCluster.Create(hubs: 1, proxied: false, settings => settings, log);
        await cluster.StartAsync("hub", stop);
        var hub = cluster["hub"];
        SharedPortWatch.Start(hub, TimeProvider.System);

        using (var silo = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp))
        {
            silo.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            silo.Bind(new IPEndPoint(IPAddress.Loopback, hub.Settings.Ports.Gateway));
            silo.Listen();
            await Eventually.TrueAsync(IsReported, "a problem in the status", stop);
            Assert.True(log.Has($"also listens on port {hub.Settings.Ports.Gateway}"));
        }

        await Eventually.TrueAsync(() => !IsReported(), "the end of the problem", stop);

        bool IsReported()
        {
            hub.Store.Loops.Running.Single(loop => loop.Kind.Name == "port-check").Wake();
            return hub.Status.FailingLoops is [{ Name: "port-check" }];
        }
    }
}
