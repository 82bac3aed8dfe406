using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What a <see cref="StateReporter"/> reports about: one keyspace, as one part of an application reads it.</summary>
internal interface IReportSource
{
    ReaderScope Scope { get; }

    /// <summary>The node that gets the reports; null while there is no connection.</summary>
    IReportTarget? Target { get; }

    /// <summary>The newest state of which the application may have seen a part; null if there is nothing to report.</summary>
    ReaderState? Newest { get; }

    /// <summary>The newest state that this part is known to use completely; null if there is nothing to report.</summary>
    ReaderState? Served { get; }

    bool IsStaged { get; }

    /// <summary>True if a rollout may have the counts of the application's requests.</summary>
    bool ReportsRequests { get; }

    /// <summary>Brings <see cref="Served"/> up to date. False if the node does not answer. Never throws.</summary>
    Task<bool> RefreshAsync(CancellationToken cancellation);
}

/// <summary>What the parts of one reader have in common. A rollout can count one principal and ignore another, so those stay apart.</summary>
/// <param name="Identity">The same for the same credentials, token or certificate; null without any.</param>
internal readonly record struct ReaderScope(string Keyspace, string? Identity, string? Principal)
{
    /// <summary>The identity can be a secret.</summary>
    public override string ToString() => Keyspace;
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
    /// <summary>The text of a cursor starts with its cluster, its keyspace and its history.</summary>
    private const int CopyLength = 54;

    /// <summary>The same for all states whose revisions can be compared.</summary>
    public string Copy => Cursor.Length > CopyLength ? Cursor[..CopyLength] : "";

    /// <summary>False if the reader has no more reason to report, so that its node should stop expecting reports.</summary>
    public bool IsReported { get; init; } = true;

    /// <summary>Is enumerated for each report, on any thread. Empty if the part cannot know what the application uses.</summary>
    public IEnumerable<UnusedChange> Unused { get; init; } = [];
}

/// <summary>The latest change of a key, which a reader has applied but has not put to use.</summary>
/// <param name="DueAt">When a scheduled flag next changes by itself, in Unix milliseconds. 0 if the key has not been read.</param>
internal readonly record struct UnusedChange(string Key, long Revision, long DueAt);

/// <summary>One thing that is wrong with a reader. It never contains a value.</summary>
/// <param name="Cause">The same in all instances and at all revisions; null for a fault that can hide others.</param>
/// <param name="Text">Sentences for operators.</param>
internal sealed record ReaderFault(string? Cause, string Text)
{
    public ReaderReasons Reason { get; init; } = ReaderReasons.Other;
}
