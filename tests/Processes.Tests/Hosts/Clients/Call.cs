using Quicksilver.Model;

namespace Quicksilver.Processes.Tests.Hosts;

internal enum CallKind
{
    Unspecified = 0,
    Write = 1,
    LocalRead = 2,
    SessionRead = 3,
    LinearizableRead = 4,
}

internal enum CallOutcome
{
    Unspecified = 0,
    Done = 1,

    /// <summary>A read without an answer, or a write that certainly did not happen.</summary>
    Failed = 2,

    /// <summary>A write that may have happened.</summary>
    Unknown = 3,
}

/// <summary>What a client got.</summary>
/// <param name="Value">What was read; null if the key was not there.</param>
internal sealed record Reply(CallOutcome Outcome, string? Value = null, Revision Revision = default, string? Error = null)
{
    public bool IsDone => Outcome == CallOutcome.Done;
}

/// <summary>One call of a client, with its reply.</summary>
/// <param name="Era">How many restores preceded it.</param>
/// <param name="Argument">The value of a write.</param>
internal sealed record Call(
    int Client, string Where, int Era, CallKind Kind, string Key, string? Argument, Reply Reply, long Called, long Returned)
{
    public bool IsAcknowledgedWrite => Kind == CallKind.Write && Reply.IsDone;
}
