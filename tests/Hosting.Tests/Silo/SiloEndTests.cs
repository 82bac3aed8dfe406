using System.Net;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: a node closes its storage however long its stop takes. Method: a hub of one in this process, whose time leaps.</summary>
public sealed class SiloEndTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly NodePorts _ports = new(Ports.Free(), Ports.Free(), Ports.Free());
    private readonly IPEndPoint _raft = new(IPAddress.Loopback, Ports.Free());

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Task<NodeHost> StartAsync(TimeProvider time) => NodeHost.StartAsync(
        new()
        {
            Role = NodeRole.Hub, NodeId = NodeId.Parse("hub"), Region = RegionName.Parse("hub"), DataDirectory = _directory.Sub("data"),
            Ports = _ports, HubMembers = [new(NodeId.Parse("hub"), _raft)],
        },
        time, logging => logging.SetMinimumLevel(LogLevel.None), Stop);

    /// <summary>Storage that was given little time, because this machine was busy, still closes.</summary>
    private async Task OpenDataAsync()
    {
        DataDirectory? directory = null;
        await Eventually.TrueAsync(
            () =>
            {
                try
                {
                    directory = DataDirectory.Take(_directory.Sub("data"));
                    return true;
                }
                catch (StorageException e) when (e.Fault == StorageFault.InUse)
                {
                    return false;
                }
            },
            "a data directory that nobody uses", Stop);
        using (directory)
        {
            NodeStore.Open(directory!, new() { Node = NodeId.Parse("hub") }).Dispose();
        }
    }

    [Fact]
    public async Task A_node_whose_stop_was_held_up_for_longer_than_it_may_take_closes_its_storage()
    {
        var time = new LeapingTime();
        var node = await StartAsync(time);
        await node.StopAsync();
        time.Leap = TimeSpan.FromHours(1);
        await node.DisposeAsync();
        await OpenDataAsync();
    }

    /// <summary>The time of this machine, and what it slept.</summary>
    private sealed class LeapingTime : TimeProvider
    {
        public TimeSpan Leap { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Leap.TotalSeconds * TimestampFrequency);
    }

    public void Dispose() => _directory.Dispose();
}
