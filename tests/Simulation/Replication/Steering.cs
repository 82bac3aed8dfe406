namespace Quicksilver.Simulation.Replication;

/// <summary>Pauses, pins and low disks of one history, beside its other faults and until it heals.</summary>
internal sealed class Steering(World world)
{
    private bool _isOver;

    private Simulator Simulator => world.Simulator;

    public void Start() => Simulator.After(Simulator.Between(100, 1_500), "steering", () =>
    {
        if (!_isOver)
        {
            Steer(world.Nodes[1 + Simulator.Random.Next(world.Nodes.Count - 1)], Simulator.Between(10, 8_000));
            Start();
        }
    });

    private void Steer(SimulatedNode node, TimeSpan duration)
    {
        if (node is not { Replicator: { } replicator, Upstream: { } upstream })
        {
            return;
        }

        switch (Simulator.Random.Next(3))
        {
            case 0:
                world.Verdict.Count("pauses");
                Simulator.Note($"{node.Id} is paused");
                replicator.SetPaused(true);
                node.After(duration, $"{node.Id} is resumed", () => replicator.SetPaused(false));
                break;
            case 1:
                var gateway = upstream.Candidates[Simulator.Random.Next(upstream.Candidates.Count)];
                Simulator.Note($"{node.Id} is pinned to {gateway}");
                upstream.Pin(gateway);
                node.After(duration, $"{node.Id} is unpinned", () => upstream.Pin(null));
                break;
            default:
                // Unlike a pause and a pin, it outlasts the process.
                world.Verdict.Count("low disks");
                Simulator.Note($"the disk of {node.Id} is low");
                node.IsLowOnDisk = true;
                Simulator.After(duration, $"the disk of {node.Id} has space", () => node.IsLowOnDisk = false);
                break;
        }
    }

    public void End()
    {
        _isOver = true;
        foreach (var node in world.Nodes)
        {
            node.IsLowOnDisk = false;
            node.Upstream?.Pin(null);
            node.Replicator?.SetPaused(false);
        }
    }
}
