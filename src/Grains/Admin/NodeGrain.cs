using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>Status and comparison of the node it lives on.</summary>
[PlaceOnNode, Reentrant, GrainType("qs.node")]
internal sealed class NodeGrain(NodeContext node, INodeMonitor monitor, INodeRecorder recorder, PinnedViews pins, TimeProvider time)
    : Grain, INodeGrain, IIncomingGrainCallFilter
{
    private static readonly TimeSpan CatchUp = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollWait = TimeSpan.FromSeconds(1);

    /// <inheritdoc/>
    public ValueTask<NodeStatus> Status() => new(monitor.Status);

    /// <inheritdoc/>
    public ValueTask<NodeTrend> Trend() => new(recorder.Trend);

    /// <inheritdoc/>
    public ValueTask<PinAnswer> Pin() => new(pins.Pin() is { } pin
        ? new PinAnswer(pin.Pin, pin.Progress.Cluster, pin.Progress.Position, null) { CanPoll = true }
        : new(0, default, default, "Too many 'qs verify' runs are in progress at this node; retry in two minutes."));

    /// <inheritdoc/>
    public Task<StateHashAnswer> StateHash(long pin, Revision at, string[]? keyspaces, bool keepPin, CancellationToken cancellation) =>
        HashAsync(pin, at, keyspaces, keepPin, byStubs: false, cancellation);

    /// <inheritdoc/>
    public Task<StateHashAnswer> StubHash(long pin, Revision at, string[]? keyspaces, bool keepPin, CancellationToken cancellation) =>
        HashAsync(pin, at, keyspaces, keepPin, byStubs: true, cancellation);

    /// <inheritdoc/>
    public Task<StateHashAnswer> PollHash(long pin, Revision at, string[]? keyspaces, bool byStubs, bool keepPin, CancellationToken cancellation) =>
        HashAsync(pin, at, keyspaces, keepPin, byStubs, cancellation, PollWait);

    /// <param name="wait">For the result; null for as long as it takes.</param>
    private async Task<StateHashAnswer> HashAsync(
        long pin, Revision at, string[]? keyspaces, bool keepPin, bool byStubs, CancellationToken cancellation, TimeSpan? wait = null)
    {
        try
        {
            if (!Subscription.TryCreate(keyspaces, out var only, out var problem))
            {
                return Problem($"Invalid keyspace patterns: {problem}.");
            }

            if (await node.Store.Waiters.WaitAsync(at, CatchUp, time, cancellation) != WaitResult.Reached)
            {
                var why = node.Steering?.PauseNotice is { } pause ? $": {pause}" : "";
                return Problem($"The node is at revision {node.Store.Progress.Position.Revision} and did not reach {at} within {CatchUp.TotalSeconds} s{why}.");
            }

            var (hashes, share) = await pins.PollAsync(pin, new(at, keyspaces is null ? null : only, byStubs), wait, cancellation);
            keepPin |= share is not null;
            return hashes is { } done ? new(done.Position, done.Chain, done.State, done.Rows, null)
                : share is not null ? new(default, default, default, 0, null) { Share = share }
                : Problem("The pinned snapshot has expired; run 'qs verify' again.");
        }
        catch (Exception e) when (e is StorageException or ArgumentException or InvalidOperationException or MalformedDataException)
        {
            return Problem(e.Message);
        }
        finally
        {
            if (!keepPin)
            {
                pins.Release(pin);
            }
        }
    }

    private StateHashAnswer Problem(string problem) => new(node.Store.Progress.Position, default, default, 0, problem);

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) => NodeForwarding.InvokeAsync(context, node.Node);
}
