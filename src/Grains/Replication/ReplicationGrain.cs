using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>Inspects and steers the pull of the node it lives on. The state is in <see cref="PullSteering"/>, which outlives the silo.</summary>
[PlaceOnNode, Reentrant, GrainType("qs.replication")]
internal sealed class ReplicationGrain(NodeContext node, INodeMonitor monitor) : Grain, IReplicationGrain, IIncomingGrainCallFilter
{
    public ValueTask<SteeringAnswer> Status() => Answer(static _ => null);

    public ValueTask<SteeringAnswer> Pause(TimeSpan duration, string by) => Answer(steering => steering.Pause(duration, by));

    public ValueTask<SteeringAnswer> Resume(string by) => Answer(steering =>
    {
        steering.Resume(by);
        return null;
    });

    public ValueTask<SteeringAnswer> Pin(string source, TimeSpan duration, string by) => Answer(steering => steering.Pin(source, duration, by));

    public ValueTask<SteeringAnswer> Unpin(string by) => Answer(steering =>
    {
        steering.Unpin(by);
        return null;
    });

    private ValueTask<SteeringAnswer> Answer(Func<PullSteering, string?> change)
    {
        var refusal = node.Steering is { } steering ? change(steering) : SteeringText.OfHub;
        return new(new SteeringAnswer(monitor.Status, refusal));
    }

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) => NodeForwarding.InvokeAsync(context, node.Node);
}
