using System.Buffers.Binary;
using System.Security.Cryptography;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>
/// The way of commands and barriers on a hub node: into the sequencer here where this node leads, else to the leader's node in
/// one merged call.
/// </summary>
internal sealed class HubRouter : ICommitRouter, IHubReader
{
    private readonly NodeContext _node;
    private readonly LeaderLinkWatch _link;
    private readonly ISequencer _sequencer;
    private readonly Func<NodeId, Peer?> _findPeer;
    private readonly HandOverWait _handOver;
    private readonly LeaderCalls _leaders;
    private readonly CommitMerger _toLeader;
    private readonly CommitMerger _bulkToLeader;
    private readonly Lock _gate = new();
    private (Peer Leader, SingleFlight<Revision?> Round)? _barriers;

    /// <param name="findPeer">Another member, if it can be called now.</param>
    public HubRouter(NodeContext node, ISequencer sequencer, Func<NodeId, Peer?> findPeer, HandOverWait handOver, TimeProvider time)
    {
        _handOver = handOver;
        _node = node;
        _link = new(time);
        _sequencer = sequencer;
        _findPeer = findPeer;
        _leaders = new(() => sequencer.Leadership.Leader, time);
        (_toLeader, _bulkToLeader) = (NewMerger(), NewMerger());
    }

    /// <summary>It makes one call at a time, so its numbers arrive in order.</summary>
    private CommitMerger NewMerger()
    {
        var (caller, calls) = (BinaryPrimitives.ReadUInt64BigEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))), 0UL);
        return new(request => SendToLeaderAsync(request with { Call = new(caller, ++calls) }), Traces.Forward);
    }

    /// <inheritdoc/>
    public ValueTask<CommitManyAnswer> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation) =>
        _handOver.CommitAsync(static (call, cancellation) => call.Router.AttemptAsync(call.Commands, cancellation), (Router: this, Commands: commands), cancellation);

    private async ValueTask<CommitManyAnswer> AttemptAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation)
    {
        if (_sequencer.Leadership.IsLeader)
        {
            var outcomes = await _sequencer.CommitAsync(commands, cancellation);
            return new(outcomes, _node.Answer(_node.Store.Progress) with { WriteGateway = _node.Gateway });
        }

        if (FindLeader() is null)
        {
            var outcome = Unreachable is { } problem ? CommitOutcome.UnavailableBecause(problem) : CommitOutcome.Unavailable;
            return new(outcome.Repeat(commands.Count), _node.Answer(_node.Store.Progress));
        }

        try
        {
            var merged = await (BulkCommands.AreIn(commands) ? _bulkToLeader : _toLeader).CommitAsync(commands, cancellation);
            return new([.. merged.Outcomes], merged.Context);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(OrleansErrors.ToOutcome(e).Repeat(commands.Count), _node.Answer(_node.Store.Progress));
        }
    }

    private async Task<CommitManyAnswer> SendToLeaderAsync(CommitManyRequest request)
    {
        if (FindLeader() is not { } leader)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{Unreachable ?? "The hub has no leader"}.", WriteOutcome.NotCommitted);
        }

        return await _leaders.AnswerAsync(leader.Node, leader.Service.Sequence(request).WaitAsync(leader.Lost));
    }

    private NodeId? UnreachableLeader =>
        _sequencer.Leadership.Leader is { } leader && leader != _node.Node && _findPeer(leader) is null ? leader : null;

    /// <summary>Why this member cannot forward writes at this moment although it has a leader; else null.</summary>
    public string? Unreachable =>
        UnreachableLeader is { } leader ? $"'{_node.Node}' cannot reach the gateway port of the leader '{leader}'" : null;

    /// <summary>The leader, if this member has had no link to it for some seconds; else null. Must be called periodically.</summary>
    public NodeId? CheckLeaderLink() => _link.Observe(UnreachableLeader);

    private Peer? FindLeader() => _sequencer.Leadership.Leader is { } leader && leader != _node.Node ? _findPeer(leader) : null;

    /// <inheritdoc/>
    public async ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation)
    {
        if (_sequencer.Leadership.IsLeader)
        {
            return await _sequencer.ReadBarrierAsync(cancellation);
        }

        if (FindLeader() is not { } leader)
        {
            return null;
        }

        try
        {
            return await _leaders.AnswerAsync(leader.Node, BarriersOf(leader).RunAsync()).WaitAsync(cancellation);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // A leader that cannot be asked is none, but there may be another one by now.
            return _sequencer.Leadership.Leader is { } present && present != leader.Node ? await ReadBarrierAsync(cancellation) : null;
        }
    }

    /// <summary>What is asked of a leader that died hangs for a while; whoever comes after another one leads must not wait for it.</summary>
    private SingleFlight<Revision?> BarriersOf(Peer leader)
    {
        lock (_gate)
        {
            if (_barriers is not { } barriers || !barriers.Leader.Equals(leader))
            {
                _barriers = barriers = (leader, new(() => leader.Service.ReadBarrier().WaitAsync(leader.Lost)));
            }

            return barriers.Round;
        }
    }

    /// <inheritdoc/>
    public ValueTask<TAnswer?> ForwardAsync<TAnswer>(Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class => new((TAnswer?)null);
}
