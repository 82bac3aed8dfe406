using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// A node of another region, as the second node of readers. It answers only watches. Safe for concurrent use.
/// Invariant: it passes on no change of another ring, and none that a pause keeps from the first node.
/// </summary>
/// <param name="readers">The session of the readers, which never writes.</param>
/// <param name="firstHealth">What the first node has said last; null if it has not answered.</param>
internal sealed class FallbackNode(
    LinkSession fallback, ILink first, Session readers, NodeHealth? firstHealth, Func<LinkSession, Task<NodeHealth>> health, TimeProvider time)
    : INodeCalls
{
    /// <summary>An answer waits this long for that of the first node, so that the first node is rarely asked.</summary>
    public static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    /// <summary>A first node that does not say in this time whether it is paused counts as hanging.</summary>
    public static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(2);

    private volatile NodeHealth? _firstHealth = firstHealth;
    private volatile Question? _overdue;

    /// <summary>The last answer that the first node lacked; null once that node has caught up.</summary>
    private volatile Lead? _lead;

    public LinkSession Session => fallback;

    /// <summary>True if this node has delivered changes that the first node lacks.</summary>
    public bool IsAhead => _lead is not null;

    /// <summary>A node that was paused counts as paused until it says otherwise.</summary>
    private bool IsFirstPaused => _firstHealth?.Staleness == Staleness.Paused;

    public void OnFirstAnswered(NodeHealth said)
    {
        _firstHealth = said;
        if (_lead is { } lead && said.Context.Position.Covers(lead.Delivered))
        {
            _lead = null;
        }
    }

    public async ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation = default)
    {
        var answer = await fallback.Node.WatchAsync(keyspace, request, cancellation).AsTask().WaitOrAbandonAsync(fallback)
            .ConfigureAwait(false);

        // The pages of a bulk transaction follow an answer that has waited already.
        await Task.Delay(request.Start.Length > 0 ? TimeSpan.Zero : HeadStart, time, cancellation).ConfigureAwait(false);
        var isOtherRing = answer.Context.Ring is { } ring && ring.Id != keyspace && ring.Name.Value == request.Name;
        if ((answer.Status != ReadStatus.Ok && answer.Rest.Length == 0) || isOtherRing)
        {
            return Withhold(answer);
        }

        var to = answer.Rest.Length > 0 ? answer.Context.Position : answer.To;
        if (readers.Token?.Position.Covers(to) != true)
        {
            await AskFirstAsync().ConfigureAwait(false);
            _lead = IsFirstPaused || _firstHealth?.Context.Position.Covers(to) == true ? _lead : new(to);
        }

        return IsFirstPaused ? Withhold(answer) : answer;
    }

    private static WatchAnswer Withhold(WatchAnswer answer) => new(ReadStatus.Unavailable, answer.Context, default, default, default, null);

    /// <summary>Throws if the first node neither answers nor hangs, because it is then unknown whether it is paused.</summary>
    private async Task AskFirstAsync()
    {
        var own = first.Current ?? throw new IOException("The first link has no session.");
        if (_overdue is { Answer.IsCompleted: false } overdue && ReferenceEquals(overdue.Session, own))
        {
            return;
        }

        var answer = health(own);
        answer.ObserveException();
        await ((Task)answer).WaitAsync(AnswerLimit, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!answer.IsCompleted)
        {
            // If this process has stalled and not the node, the answer arrives meanwhile.
            await fallback.Node.PingAsync().AsTask().WaitOrAbandonAsync(fallback).ConfigureAwait(false);
        }

        if (answer.IsCompleted)
        {
            OnFirstAnswered(await answer.ConfigureAwait(false));
        }
        else
        {
            _overdue = new(own, answer);
        }
    }

    ValueTask<AnswerContext> INodeCalls.PingAsync() => throw new NotSupportedException();

    ValueTask<ResolveAnswer> INodeCalls.ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
        throw new NotSupportedException();

    ValueTask<ListKeyspacesAnswer> INodeCalls.ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    ValueTask<GetManyAnswer> INodeCalls.GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    ValueTask<ScanAnswer> INodeCalls.ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    ValueTask<HistoryAnswer> INodeCalls.HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    ValueTask<AuditAnswer> INodeCalls.AuditAsync(AuditRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    ValueTask<CommitManyAnswer> INodeCalls.CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    ValueTask<CommitManyAnswer> INodeCalls.CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) =>
        throw new NotSupportedException();

    private sealed record Question(LinkSession Session, Task Answer);

    private sealed record Lead(LogPosition Delivered);
}
