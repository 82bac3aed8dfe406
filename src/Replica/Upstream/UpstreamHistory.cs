using System.Runtime.CompilerServices;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Keeps the writes and forwarded reads of a region away from a hub that was replaced by a restore, and learns of a restore from their answers. Safe for
/// concurrent use.
/// </summary>
/// <param name="isNeighbour">True for a gateway that is not a configured upstream.</param>
internal sealed class UpstreamHistory(HistoryFence fence, Func<string, bool> isNeighbour, TimeProvider time)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    // What the hub member of each session has said of itself. Its history does not change while its process runs.
    private readonly ConditionalWeakTable<LinkSession, StrongBox<AnswerContext>> _members = new();

    /// <summary>
    /// False if the session is to a hub member of a replaced history, which then gets no call at all. That is asked once for each session, and
    /// only after a restore. Throws <see cref="QuicksilverException"/> (NotCommitted) if the member does not say.
    /// </summary>
    public async ValueTask<bool> MayUseAsync(LinkSession session)
    {
        if (!fence.Newest.IsRestored || session.Hello.Role != NodeRole.Hub)
        {
            return true;
        }

        if (_members.TryGetValue(session, out var known))
        {
            return Hear(session, known.Value);
        }

        try
        {
            var context = await session.Node.PingAsync().AsTask().WaitOrAbandonAsync(AskTimeout, time, session.Lost).ConfigureAwait(false);
            if (!context.Cluster.IsNone)
            {
                _members.AddOrUpdate(session, new(context));
            }

            return Hear(session, context);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{session.Gateway} does not answer.", WriteOutcome.NotCommitted, e);
        }
    }

    /// <summary>Learns from an answer of a source. False if it is of a replaced history, or of one that is not believed.</summary>
    public bool Hear(LinkSession session, AnswerContext context) =>
        Learn(session, context.Cluster, context.Position.History) && !fence.Excludes(context.Cluster, context.Position.History);

    /// <summary>Learns the history of a source. Returns <see cref="Believes"/>.</summary>
    public bool Learn(LinkSession session, ClusterUuid cluster, HistoryId history)
    {
        if (IsNeighbour(session))
        {
            return fence.HearFromNeighbour(cluster, history, session.Hello.Node);
        }

        fence.HearFromUpstream(cluster, history);
        return true;
    }

    /// <summary>As <see cref="Learn"/>, but learns only of the restore that the node waits for.</summary>
    public bool Confirm(LinkSession session, HistoryId history) =>
        fence.Unconfirmed?.History == history ? Learn(session, fence.Cluster, history) : Believes(session, fence.Cluster, history);

    /// <summary>False for a neighbour and a restore that no upstream has confirmed.</summary>
    public bool Believes(LinkSession session, ClusterUuid cluster, HistoryId history) =>
        !IsNeighbour(session) || fence.IsBelievable(cluster, history);

    /// <summary>Writes also go to the leader that an upstream has named, whose gateway need not be configured.</summary>
    private bool IsNeighbour(LinkSession session) => session.Hello.Role != NodeRole.Hub && isNeighbour(session.Gateway);

    /// <summary>
    /// As <see cref="MayUseAsync"/>, for a read. Until a restore is confirmed, the hub from before it still answers reads.
    /// </summary>
    public ValueTask<bool> MayReadAsync(LinkSession session) => fence.Unconfirmed is null ? MayUseAsync(session) : new(true);

    /// <summary>As <see cref="Hear"/>, for the answer to a forwarded read.</summary>
    public bool HearRead(LinkSession session, object answer)
    {
        var context = ContextOf(answer);
        var history = context.Position.History;
        return Learn(session, context.Cluster, history)
            && (!fence.Excludes(context.Cluster, history) || (fence.Unconfirmed is not null && !fence.IsDismissed(history)));
    }

    private static AnswerContext ContextOf(object answer) => answer switch
    {
        GetManyAnswer read => read.Context,
        ScanAnswer read => read.Context,
        ResolveAnswer read => read.Context,
        ListKeyspacesAnswer read => read.Context,
        WatchAnswer read => read.Context,
        HistoryAnswer read => read.Context,
        AuditAnswer read => read.Context,
        _ => default,
    };
}
