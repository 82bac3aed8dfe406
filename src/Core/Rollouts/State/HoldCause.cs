namespace Quicksilver.Core;

/// <summary>The facts behind <see cref="RolloutState.Reason"/>. Failed requests are in <see cref="RolloutState.Operations"/>.</summary>
/// <param name="Ring">The last ring that had the change, from 1; 0 if none had it.</param>
internal sealed record HoldCause(int Ring)
{
    /// <summary>The revision of the order that aborted the rollout. The change log has its author.</summary>
    public long? AbortOrder { get; init; }

    public FailedReaders? Readers { get; init; }
}

/// <summary>The instances of one application that failed with a change.</summary>
/// <param name="Region">Null if the counts are those of a whole ring.</param>
/// <param name="Problem">What one of them reported; may be empty.</param>
internal sealed record FailedReaders(string Application, long Failed, long All, string Problem, string? Region = null);
