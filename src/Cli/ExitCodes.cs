using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>How <c>qs</c> ends. Scripts branch on these: the numbers never change.</summary>
internal static class ExitCodes
{
    /// <summary>Done, even if the output was closed early, as by <c>head -1</c>.</summary>
    public const int Ok = 0;

    /// <summary>
    /// An error or an interruption. Also if <c>qs verify</c> finds a difference, or if <c>qs import</c>, <c>qs scan --at</c> or <c>qs
    /// undo</c> leaves something out.
    /// </summary>
    public const int Error = 1;

    /// <summary>The command line is wrong, or <c>--yes</c> is missing. Nothing was changed.</summary>
    public const int Usage = 2;

    /// <summary>There is no such key or keyspace, or nothing with that name to remove.</summary>
    public const int NotFound = 3;

    /// <summary>
    /// A condition such as <c>--if-revision</c> or <c>--plan</c> did not hold, a plan found drift, a rollout is held or rejects an
    /// order, or a restore would drop writes of a running node.
    /// </summary>
    public const int ConditionFailed = 4;

    /// <summary>
    /// The write may have happened. Retry it with the <c>--operation-id</c> that was printed. If the command lacks that option, check
    /// whether it took effect.
    /// </summary>
    public const int Unknown = 5;

    /// <summary>No gateway or leader answered in time, or a node did not. For <c>qs status</c>, the cluster is degraded.</summary>
    public const int Unavailable = 6;

    /// <summary>A guard rejects the write, or the keyspace is staged. Nothing was changed.</summary>
    public const int Guarded = 7;

    /// <summary>
    /// <c>qs plan --check</c> found a difference, or <c>--wait</c> an instance that lacks the change. <c>qs backup</c> saved all that its
    /// node has, but the hub may have later writes.
    /// </summary>
    public const int Differs = 8;

    /// <summary>The code for a failure of a call.</summary>
    public static int For(QuicksilverException e) => e switch
    {
        { Outcome: WriteOutcome.Unknown } => Unknown,

        // A part of it: the other codes say that nothing was changed.
        { Outcome: WriteOutcome.Committed } => Error,
        { Code: QuicksilverErrorCode.OutcomeUnknown } => Unknown,
        { Code: QuicksilverErrorCode.KeyspaceNotFound } => NotFound,
        { Code: QuicksilverErrorCode.Unavailable or QuicksilverErrorCode.Overloaded or QuicksilverErrorCode.NotYet or QuicksilverErrorCode.NotAGateway or QuicksilverErrorCode.DeadlineExceeded } => Unavailable,
        { Code: QuicksilverErrorCode.InvalidRequest } => Usage,
        { Code: QuicksilverErrorCode.GuardRefused } => Guarded,
        _ => Error,
    };
}
