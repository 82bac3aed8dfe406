namespace Quicksilver.Model;

/// <summary>What a <see cref="StateReporter"/> reports about: one keyspace of one reader.</summary>
internal interface IReportSource
{
    /// <summary>The node that gets the reports; null while there is no connection.</summary>
    IReportTarget? Target { get; }

    /// <summary>The newest state of which the application may have seen a part; null if there is nothing to report.</summary>
    ReaderState? Newest { get; }

    /// <summary>True while a rollout uses the counts of the application's requests.</summary>
    bool CountsRequests => false;

    /// <summary>The newest state that the whole application can use; null if that is not known now. Throws only if cancelled.</summary>
    ValueTask<ReaderState?> ReadAsync(CancellationToken cancellation);
}

/// <summary>A node that takes reports. Calls do not overlap.</summary>
internal interface IReportTarget
{
    /// <summary>The same for all connections to one node.</summary>
    string Name { get; }

    /// <summary>Never throws.</summary>
    Task<ReportDelivery> SendAsync(StateReport report, CancellationToken limit);
}

internal enum ReportDelivery
{
    Failed = 0,
    Accepted = 1,

    /// <summary>The node has answered with an error that a retry will not change.</summary>
    Refused = 2,

    /// <summary>Not sent, because the node's version would not understand it.</summary>
    Skipped = 3,
}

/// <param name="Faults">Is enumerated for each report, on any thread: an application can find a fault long after it got the state.</param>
internal sealed record ReaderState(string Cursor, long Revision, IEnumerable<ReaderFault> Faults)
{
    /// <summary>False if the reader has no more reason to report, so that its node should stop expecting reports.</summary>
    public bool IsReported { get; init; } = true;
}

/// <summary>One thing that is wrong with a reader. It never contains a value.</summary>
/// <param name="Cause">The same in all instances and at all revisions; null for a fault that can hide others.</param>
/// <param name="Text">Sentences for operators.</param>
internal sealed record ReaderFault(string? Cause, string Text)
{
    /// <summary>A problem starts with this if the reader uses none of a revision. Receipts rely on it, also for released packages.</summary>
    public const string RejectedRevision = "Revision ";

    /// <summary>A problem starts with this if only health checks fail.</summary>
    public const string FailingChecks = "Failing health checks: ";
}
