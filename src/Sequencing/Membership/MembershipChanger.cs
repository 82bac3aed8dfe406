using DotNext.Net.Cluster;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Carries out on the leader what <see cref="MembershipRules"/> decide, one change at a time. Safe for concurrent use.</summary>
internal sealed partial class MembershipChanger(
    RaftNodeOptions options, RaftNode raft, MemberStorage members, NodeStore store, Sequencer sequencer, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    /// <summary>How long the leader works on one request of a learner, which then asks again.</summary>
    private static readonly TimeSpan PromotionLimit = TimeSpan.FromSeconds(60);

    /// <summary>How long the leader tries to tell a member of its removal. One that misses it asks later.</summary>
    private static readonly TimeSpan FarewellLimit = TimeSpan.FromSeconds(1);

    /// <summary>How long accepted writes may take to finish before a transfer.</summary>
    private static readonly TimeSpan DrainLimit = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _changing = new(1);
    private readonly CancellationTokenSource _stop = new();
    private Task _promoting = Task.CompletedTask;

    /// <inheritdoc cref="IHubMembership.ChangeAsync"/>
    public Task<string?> ChangeAsync(MembershipChange change, Func<NodeId, Task> askToAbstain, CancellationToken cancellation) => AloneAsync(
        async () =>
        {
            var session = raft.Session!;
            var term = session.Log.LeadingTerm;

            // Only these depend on who responds, and a silent member takes a second to find.
            var responding = change is MembershipChange.Remove or MembershipChange.Transfer
                ? await session.Leader.FindRespondingAsync(cancellation).ConfigureAwait(false)
                : new HashSet<NodeId>();

            // The barrier comes after the term was read, and the entry is appended only in that term: no other leader's change can come between.
            await RequireBarrierAsync(cancellation).ConfigureAwait(false);
            var view = ViewWith(responding);
            switch (MembershipRules.Judge(change, view))
            {
                case ChangeVerdict.Rejected rejected:
                    return rejected.Why;

                case ChangeVerdict.Append append:
                    Log(change, view.Applied);

                    // A node that joins at the address from which it once moved is reached there again.
                    var returning = append.Next.Invited.Where(node => members.Addresses.Of(node) != node);
                    members.Addresses.Record(returning.Select(node => (node, node)), time.GetUtcNow());
                    await session.Leader.AppendAsync(append.Next, term, cancellation).ConfigureAwait(false);
                    await SayFarewellAsync(session, view.Applied.Members.Except(append.Next.Members).FirstOrDefault(), cancellation).ConfigureAwait(false);
                    return null;

                case ChangeVerdict.Resign:
                    var successor = (change as MembershipChange.Transfer)?.To;
                    await Task.WhenAll(responding.Where(node => successor is not null && node != successor && node != options.Self).Select(askToAbstain)).ConfigureAwait(false);
                    await ResignAsync(successor, cancellation).ConfigureAwait(false);
                    return change is MembershipChange.Transfer ? null : throw new InvalidOperationException($"'{options.Self}' is the leader; transferring leadership first");

                default:
                    return null;
            }
        },
        cancellation);

    /// <inheritdoc cref="IHubMembership.AloneAsync"/>
    public async Task<T> AloneAsync<T>(Func<Task<T>> work, CancellationToken cancellation)
    {
        await _changing.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            await RequireBarrierAsync(cancellation).ConfigureAwait(false);
            return await work().ConfigureAwait(false);
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>
    /// Invariant: a change follows a read barrier. Then the previous change is committed, and so is an entry of this term, without which the changes of two leaders
    /// can have majorities that do not overlap (Ongaro, raft-dev, July 2015).
    /// </summary>
    private async Task RequireBarrierAsync(CancellationToken cancellation)
    {
        if (!await raft.ReadBarrierAsync(cancellation).ConfigureAwait(false))
        {
            throw new InvalidOperationException($"'{options.Self}' is not the leader.");
        }
    }

    private LeaderView ViewWith(IReadOnlySet<NodeId> responding) =>
        new(options.Self, members.Agreed, store.Progress.FeatureLevel, responding, options.Members)
        {
            AddressOf = members.Addresses.Of, Setup = options.Setup,
        };

    private async Task SayFarewellAsync(RaftSession session, HubMember? removed, CancellationToken cancellation)
    {
        if (removed is not null)
        {
            using var limit = new CancellationTokenSource(FarewellLimit, time);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
            await ((Task)session.Leader.CatchUpAsync(removed, end.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ResignAsync(NodeId? successor, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(DrainLimit, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            await sequencer.PauseAsync(end.Token).ConfigureAwait(false);
            LogTransferring();
            await raft.ResignAsync(successor, cancellation).ConfigureAwait(false);
        }
        finally
        {
            sequencer.Resume();
        }
    }

    /// <inheritdoc cref="IHubMembership.BeginPromotion"/>
    public string? BeginPromotion(MembershipChange.Promote promote)
    {
        var verdict = MembershipRules.Judge(promote, ViewWith(new HashSet<NodeId>()));
        lock (_gate)
        {
            if (verdict is ChangeVerdict.Append append && _promoting.IsCompleted && !_stop.IsCancellationRequested && raft.Session is { Leadership.IsLeader: true } session)
            {
                _promoting = PromoteAsync(session, promote, append.Next.Members.First(member => member.Node == promote.Node));
            }
        }

        return (verdict as ChangeVerdict.Rejected)?.Why;
    }

    /// <summary>The learner catches up first, so that it holds up no commit. Other changes may happen meanwhile, so the promotion is judged again.</summary>
    private async Task PromoteAsync(RaftSession session, MembershipChange.Promote promote, HubMember learner)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var limit = new CancellationTokenSource(PromotionLimit, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _stop.Token);
        string? problem;
        try
        {
            problem = await session.Leader.CatchUpAsync(learner, end.Token).ConfigureAwait(false)
                ? await ChangeAsync(promote with { At = learner }, static _ => Task.CompletedTask, end.Token).ConfigureAwait(false)
                : "it did not catch up with the leader's log";
        }
        catch (MemberUnavailableException e)
        {
            var cause = e.InnerException is OperationCanceledException ? "" : $" ({e.Message.TrimEnd('.')})";
            problem = $"its Raft port at {learner.EndpointText} does not answer{cause}";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            problem = e.Message;
        }

        if (problem is not null && !_stop.IsCancellationRequested)
        {
            LogNotAdded(promote.Node, problem);
        }
    }

    private void Log(MembershipChange change, HubConfiguration before)
    {
        switch (change)
        {
            case MembershipChange.Approve { Node: var node }:
                LogApproving(node.Node, node.EndpointText);
                break;
            case MembershipChange.Promote promote:
                LogAdding(promote.Node);
                break;
            case MembershipChange.Remove remove when before.Has(remove.Node):
                LogRemoving(remove.Node);
                break;
            case MembershipChange.Remove { Rejoins: true } remove:
                LogApproving(remove.Node, members.Find(remove.Node)!.EndpointText);
                break;
            case MembershipChange.Remove remove:
                LogCancelling(remove.Node);
                break;
        }
    }

    /// <summary>Ends the promotion in progress, and begins no other.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task promoting;
        lock (_gate)
        {
            promoting = _promoting;
        }

        await promoting.ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        _changing.Dispose();
        _stop.Dispose();
    }

    [LoggerMessage(6, LogLevel.Information, "Adding {Node} to the hub")]
    private partial void LogAdding(NodeId node);

    [LoggerMessage(7, LogLevel.Warning, "Could not add {Node} to the hub: {Why}. The node retries; remove that cause")]
    private partial void LogNotAdded(NodeId node, string why);

    [LoggerMessage(8, LogLevel.Warning, "Removing {Node} from the hub. This is part of 'qs hub remove' and 'qs hub repair'")]
    private partial void LogRemoving(NodeId node);

    [LoggerMessage(9, LogLevel.Information, "{Node} ({Endpoint}) approved to join the hub")]
    private partial void LogApproving(NodeId node, string endpoint);

    [LoggerMessage(10, LogLevel.Information, "Pending member {Node} cancelled")]
    private partial void LogCancelling(NodeId node);

    [LoggerMessage(11, LogLevel.Information, "Transferring leadership")]
    private partial void LogTransferring();
}
