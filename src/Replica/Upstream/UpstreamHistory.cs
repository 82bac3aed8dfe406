using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Keeps the writes and forwarded reads of a region away from a hub that was replaced by a restore, and learns of a restore from their answers. Safe for
/// concurrent use.
/// </summary>
internal sealed class UpstreamHistory(HistoryFence fence, TimeProvider time)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    // What the hub member of each session has said of itself. Its history does not change while its process runs.
    private readonly ConditionalWeakTable<LinkSession, StrongBox<AnswerContext>> _members = new();

    /// <summary>
    /// False if the session is to a hub member of a replaced history. That is asked once for each session, and only after a restore: a member of an
    /// older build would take a write whatever history it names. Throws <see cref="QuicksilverException"/> (NotCommitted) if the member does not say.
    /// </summary>
    public async ValueTask<bool> MayUseAsync(LinkSession session)
    {
        if (!fence.Newest.IsRestored || session.Hello.Role != NodeRole.Hub)
        {
            return true;
        }

        if (_members.TryGetValue(session, out var known))
        {
            return Hear(known.Value);
        }

        try
        {
            var context = await session.Node.PingAsync().AsTask().WaitOrAbandonAsync(AskTimeout, time, session.Lost).ConfigureAwait(false);
            if (!context.Cluster.IsNone)
            {
                _members.AddOrUpdate(session, new(context));
            }

            return Hear(context);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{session.Gateway} does not answer.", WriteOutcome.NotCommitted, e);
        }
    }

    /// <summary>Learns from an answer of an upstream. False if it is of a replaced history.</summary>
    public bool Hear(AnswerContext context)
    {
        fence.HearFromUpstream(context.Cluster, context.Position.History);
        return !fence.Excludes(context.Cluster, context.Position.History);
    }

    /// <summary>
    /// As <see cref="MayUseAsync"/>, for a read. Until a restore is confirmed, the hub from before it still answers reads.
    /// </summary>
    public ValueTask<bool> MayReadAsync(LinkSession session) => fence.Unconfirmed is null ? MayUseAsync(session) : new(true);

    /// <summary>As <see cref="Hear"/>, for the answer to a forwarded read.</summary>
    public bool HearRead(object answer)
    {
        var context = ContextOf(answer);
        return Hear(context) || (fence.Unconfirmed is not null && !fence.IsDismissed(context.Position.History));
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
