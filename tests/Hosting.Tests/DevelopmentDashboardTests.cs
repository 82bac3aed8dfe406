using System.Net;
using System.Net.Sockets;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: a development cluster starts whatever becomes of its dashboard. Method: a port that is taken, and then free.</summary>
public sealed class DevelopmentDashboardTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_port_that_is_taken_is_said_and_the_address_is_the_same_at_each_start()
    {
        var nodes = new[]
        {
            new NodeSettings { Role = NodeRole.Hub, NodeId = NodeId.Parse("hub-0"), Region = RegionName.Parse("hub"), DataDirectory = _directory.Sub("data/hub-0"), Ports = new(Ports.Free()) },
        };
        var port = Ports.Free();
        using (var other = new TcpListener(IPAddress.Loopback, port))
        {
            other.Start();
            await using var none = await DevelopmentDashboard.StartAsync(nodes, port, Stop);
            Assert.Matches($"^not started: .*{port}.* in use.*DashboardPort", none!.Text);
        }

        var texts = new List<string>();
        for (var i = 0; i < 2; i++)
        {
            await using var dashboard = await DevelopmentDashboard.StartAsync(nodes, port, Stop);
            texts.Add(dashboard!.Text);
        }

        Assert.Matches($"^http://127.0.0.1:{port}/#[\\w-]{{43}}$", texts[0]);
        Assert.Equal(texts[0], texts[1]);
        Assert.Null(await DevelopmentDashboard.StartAsync(nodes, 0, Stop));
    }

    public void Dispose() => _directory.Dispose();
}
