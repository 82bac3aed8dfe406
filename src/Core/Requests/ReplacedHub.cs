namespace Quicksilver.Core;

/// <summary>What becomes of writes at a hub whose history was replaced by a restore.</summary>
internal static class ReplacedHub
{
    public static readonly CommitOutcome Refusal =
        CommitOutcome.UnavailableBecause("the hub was restored from a backup, and the write reached a node from before that");

    /// <summary>
    /// The answer of such a hub, without what it has decided. A write that it committed is unknown: the backup may have it. So each is retried.
    /// </summary>
    public static CommitManyAnswer Revoke(CommitManyAnswer answer) => new(
        [.. answer.Outcomes.Select(static outcome => outcome.Kind switch
        {
            CommitKind.Committed or CommitKind.Unknown => CommitOutcome.Unknown,
            CommitKind.Invalid or CommitKind.Unavailable or CommitKind.Overloaded => outcome,
            _ => Refusal,
        })],
        answer.Context with { WriteGateway = null });
}
