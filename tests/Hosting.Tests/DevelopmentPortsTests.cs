using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: the development cluster starts beside other programs, and a port error names what helps. Method: listeners on its ports. Ports of
/// this test take the place of the defaults, which a developer's machine may have in use.
/// </summary>
public sealed class DevelopmentPortsTests : IDisposable
{
    private static readonly int s_first = Ports.FreeRange(DevelopmentPorts.Step + 20);

    private readonly TempDirectory _directory = new();
    private readonly List<TcpListener> _others = [];
    private readonly LogLines _log = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private DevelopmentLayout Defaults()
    {
        var layout = SettingsReader.Read(new ConfigurationBuilder().Build(), null).Development!;
        var ports = layout.Ports.Select((group, i) => group with { First = s_first + (3 * i) });
        return layout with { DataDirectory = _directory.Path, Ports = [.. ports] };
    }

    /// <summary>As an Orleans silo listens, which would share its port with a second one.</summary>
    private void Take(int port)
    {
        _others.Add(new(IPAddress.Loopback, port));
        _others[^1].Server.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        _others[^1].Start();
    }

    private Task<NodeHost> StartAsync(NodeSettings node) =>
        NodeHost.StartAsync(node, TimeProvider.System, logging => logging.SetMinimumLevel(LogLevel.Warning).AddProvider(_log), Stop);

    /// <summary>Runs the process with all ports set.</summary>
    private async Task FailsAsync(int code, string message, int offset = 0)
    {
        using var errors = new StringWriter();
        var ports = Defaults().Ports.Select(group => $"--{group.Setting.Name}={group.First + offset}");
        string[] args = [$"--Quicksilver:Development:DataDirectory={_directory.Path}", .. ports];
        Assert.Equal(code, await QuicksilverProcess.RunAsync(args, TextWriter.Null, errors).WaitAsync(Eventually.Deadline, Stop));
        Assert.Contains(message, errors.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Only_the_default_that_is_taken_moves_and_the_output_says_how_to_connect()
    {
        Assert.Equal(Defaults().Ports, DevelopmentPorts.Choose(Defaults()).Ports);
        Take(s_first);
        var chosen = DevelopmentPorts.Choose(Defaults());
        Assert.Equal(Defaults().Ports.Skip(1), chosen.Ports.Skip(1));

        using var output = new StringWriter();
        QuicksilverProcess.Announce(chosen.ToSettings(), null, output);
        var moved = s_first + 100;
        Assert.Matches(
            $"(?s)Port {s_first} is in use.*--Quicksilver:Development:GatewayPort={moved}.*QUICKSILVER_GATEWAY=127.0.0.1:{moved}"
            + $".*create flags --gateway 127.0.0.1:{moved}",
            output.ToString());
    }

    [Theory]
    [InlineData("Quicksilver:Development:GatewayPort")]
    [InlineData("Quicksilver:Development:HttpPort")]
    [InlineData("Quicksilver:Development:SiloPort")]
    [InlineData("Quicksilver:Development:RaftPort")]
    public async Task A_port_that_was_set_does_not_move_and_its_error_names_its_setting(string setting)
    {
        var port = Defaults().Ports.Single(group => group.Setting.Name == setting).Numbers.Last();
        Take(port);
        await FailsAsync(ExitCode.PortInUse, $"Port {port} on 127.0.0.1 is in use ({setting})");
    }

    [Fact]
    public async Task A_cluster_with_data_refuses_a_second_start_and_starts_again_when_all_its_ports_are_taken()
    {
        const string InUse = "Use or stop the development cluster that runs there, or set another Quicksilver:Development:DataDirectory";
        ClusterUuid cluster;
        await using (var first = await StartAsync(Defaults().ToSettings().Nodes[0]))
        {
            await Eventually.TrueAsync(() => first.NotReady is null, "a hub", Stop);
            cluster = first.Status.Cluster;
            Assert.Matches(InUse, Assert.Throws<PortInUseException>(() => DevelopmentPorts.Choose(Defaults())).Message);
            await FailsAsync(ExitCode.ForeignData, InUse, offset: DevelopmentPorts.Step);
        }

        Defaults().Ports.ToList().ForEach(group => Take(group.First));
        var moved = DevelopmentPorts.Choose(Defaults()).ToSettings();
        Assert.Equal(Defaults().DashboardPort + 100, moved.DashboardPort);
        await using (var hub = await StartAsync(moved.Nodes[0]))
        {
            await using var region = await StartAsync(moved.Nodes[1]);
            await Eventually.TrueAsync(() => region.NotReady is null, "a region that follows the hub", Stop);
            Assert.Equal(cluster, hub.Status.Cluster);
            Assert.False(_log.Has("Hub:Members"));
        }

        // Any other hub member changes its Raft port only when an operator confirms it.
        await using var member = await StartAsync(moved.Nodes[0] with { IsOfDevelopment = false });
        await Eventually.TrueAsync(() => member.Status.AwaitsMove == true, "the advice", Stop);
        Assert.Matches(ReleasedTexts.AwaitsMove, member.NotReady);
    }

    public void Dispose()
    {
        _others.ForEach(other => other.Dispose());
        _log.Dispose();
        _directory.Dispose();
    }
}
