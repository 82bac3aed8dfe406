using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What the caller of a read does after an attempt.</summary>
internal enum ReadStep
{
    /// <summary>The answer is the result.</summary>
    Accept = 0,

    /// <summary>Retry after <see cref="ReadDecision.Pause"/>.</summary>
    Pause = 1,

    /// <summary>Retry at once, after looking up the keyspace again.</summary>
    ResolveAgain = 2,

    /// <summary>Retry at once: the session has moved to the history of a restored hub.</summary>
    FollowRestore = 3,

    /// <summary>Throw <see cref="ReadDecision.Failure"/>.</summary>
    Fail = 4,
}

internal readonly record struct ReadDecision(ReadStep Step, TimeSpan Pause = default, QuicksilverException? Failure = null);

/// <summary>
/// The attempts of one read as a state machine: the end of each attempt goes in, with the time that is left, and the next step comes out.
/// It waits for nothing and sends nothing: <see cref="RequestExecutor"/> does. A mutable struct, so that a get allocates nothing for it.
/// Invariant: an answer that a later read could improve on is never accepted. It ends in a transient exception, so callers need no list of
/// such statuses.
/// </summary>
/// <param name="session">Null for a read that names its own history, and must not continue in another.</param>
/// <param name="keyspace">
/// Of a read that looks up its keyspace by name; it accepts only Ok. Null if the caller handles final refusals.
/// </param>
internal struct ReadRetryPolicy(Session? session, ReadOptions options, KeyspaceName? keyspace, TimeSpan minBackoff)
{
    private Backoff? _backoff;
    private bool _hasFollowed;
    private bool _hasResolvedAgain;

    /// <summary>
    /// True for a read that a node usually answers at once, and that is small enough to ask two nodes for. A second node cannot hasten a
    /// linearizable read, which waits for the hub.
    /// </summary>
    public readonly bool MayHedge<TAnswer>() =>
        options is { Consistency: not ReadConsistency.Linearizable, IsPart: false }
        && (typeof(TAnswer) == typeof(GetManyAnswer) || typeof(TAnswer) == typeof(ScanAnswer)
            || typeof(TAnswer) == typeof(ResolveAnswer) || typeof(TAnswer) == typeof(ListKeyspacesAnswer));

    public ReadDecision OnAnswer(IReadAnswer answer, in Deadline deadline)
    {
        var (status, context) = (answer.Status, answer.Context);
        if (status is ReadStatus.Unavailable or ReadStatus.Overloaded or ReadStatus.ValueUnavailable)
        {
            return TryPause(deadline) ?? Fail(status, context, answer.Problem);
        }

        if (status != ReadStatus.Invalid && IsOfReplacedHistory(context))
        {
            return TryPause(deadline) ?? Fail(ReadStatus.Unavailable, context, "The node has the data from before the hub was restored");
        }

        switch (status)
        {
            case ReadStatus.Ok:
                return default;
            case ReadStatus.ForeignPosition when !_hasFollowed && session?.Follow(context) == true:
                _hasFollowed = true;
                return new(ReadStep.FollowRestore);

            // A node that does not replicate the keyspace cannot tell whether its id is still valid.
            case ReadStatus.KeyspaceNotFound or ReadStatus.KeyspaceNotHeld when keyspace is not null && !_hasResolvedAgain:
                _hasResolvedAgain = true;
                return new(ReadStep.ResolveAgain);

            // With this code, the HTTP and gRPC ports refuse the watch, so that its reader learns the cause.
            case ReadStatus.NotYet when answer is WatchAnswer { Staleness: Staleness.Loading, Problem: { } problem }:
                return new(ReadStep.Fail, Failure: new(QuicksilverErrorCode.Unavailable, problem));

            case ReadStatus.NotYet when session is { IsOfApplication: true } && options.Position is null:
                return new(ReadStep.Fail, Failure: ReadErrorMapper.BehindSession(context, answer.Problem));

            // The node has already waited as long as is useful.
            case ReadStatus.NotYet or ReadStatus.NoValueSource:
                return Fail(status, context, answer.Problem);
            default:
                return keyspace is null ? default : Fail(status, context, answer.Problem);
        }
    }

    /// <summary>The attempt ended in something else than an answer of the node.</summary>
    public ReadDecision OnUnanswered(Exception e, in Deadline deadline) => TryPause(deadline) ?? new(
        ReadStep.Fail,
        Failure: new(
            QuicksilverErrorCode.Unavailable,
            $"No answer after {deadline.Limit.TotalSeconds:0.###} s ({e.Message}). Retry, or set a longer deadline.",
            WriteOutcome.NotAWrite, e));

    /// <summary>The node is new, and does not know the rights of the caller's certificate yet.</summary>
    public ReadDecision OnNotAdmitted(QuicksilverException e, in Deadline deadline) =>
        TryPause(deadline) ?? new(ReadStep.Fail, Failure: new(e.Code, e.Message, WriteOutcome.NotAWrite, e));

    /// <summary>The session may have left the history of an answer while the read was in flight.</summary>
    private readonly bool IsOfReplacedHistory(AnswerContext context) =>
        options is { Consistency: not ReadConsistency.Eventual, IsContinuation: false } && session?.HasLeft(context) == true;

    /// <summary>Null if no time is left for another attempt.</summary>
    private ReadDecision? TryPause(in Deadline deadline) =>
        (_backoff ??= new(minBackoff)).Next(null, deadline.Left) is { } pause ? new(ReadStep.Pause, pause) : null;

    private readonly ReadDecision Fail(ReadStatus status, AnswerContext context, string? problem) =>
        new(ReadStep.Fail, Failure: ReadErrorMapper.ToException(status, context, problem, keyspace?.Value ?? ""));
}
