using System.Net;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Simulation.Members;

/// <summary>A machine: a disk, a process at times, and a supervisor that starts it again.</summary>
internal sealed class SimulatedNode(World world, int number)
{
    private int _runs;

    public int Number => number;

    public NodeId Name => Address.Node;

    public HubMember Address { get; } = new(NodeId.Parse($"hub-{number}"), new(IPAddress.Loopback, number + 1));

    public SimulatedDisk Disk { get; set; } = new();

    public SimulatedProcess? Process { get; private set; }

    /// <summary>False while the machine is switched off.</summary>
    public bool IsOn { get; private set; }

    /// <summary>True if the hub may count on votes that this node does not have. Otherwise it must never demand a repair.</summary>
    public bool MayNeedRepair { get; set; }

    public void SwitchOn()
    {
        IsOn = true;
        if (Process is null)
        {
            Process = new(world, this, new(Name, EntryApplier.SupportedFeatureLevel, (uint)++_runs));
            Process.Start();
        }
    }

    public void SwitchOff()
    {
        IsOn = false;
        Crash("is switched off");
    }

    public void Crash(string why)
    {
        if (Process is not { } process)
        {
            return;
        }

        world.Simulator.Note($"{this} {why}");

        // The others may have formed the hub with this run of it. And it forgets with which of their runs it did, whose answers may be lost.
        MayNeedRepair |= !Disk.HasVotes && !Disk.IsJoining;
        foreach (var other in world.Nodes.Where(other => other.Process?.State == LifecycleState.Forming))
        {
            other.MayNeedRepair = true;
        }

        if (process.Raft?.Leader is not null && world.Simulator.Chance(0.5))
        {
            CloseConnections();
        }

        Process = null;
        world.Simulator.After(world.Simulator.Between(50, world.HasFaults ? 4_000 : 500), "supervisor", () => (IsOn ? SwitchOn : (Action?)null)?.Invoke());
    }

    /// <summary>Of a leader: its followers find out at once that it is gone.</summary>
    public void CloseConnections()
    {
        foreach (var other in world.Nodes.Where(other => other != this))
        {
            world.Send(this, other, "connection closed", () => (other.Process?.Raft is { IsRunning: true } raft && raft.KnownLeader == this ? raft : null)?.OnLeaderGone());
        }
    }

    public override string ToString() => Name.Value;
}
