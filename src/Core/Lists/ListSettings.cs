using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Commits one transaction of a list.</summary>
internal delegate ValueTask<CommitResult> ListCommit(
    IReadOnlyList<Condition> conditions, IReadOnlyList<Mutation> mutations, WriteOptions options, CancellationToken cancellation);

/// <summary>How a <see cref="ListWriter"/> works.</summary>
internal sealed record ListSettings
{
    public const int DefaultBatchRows = 500;

    /// <summary>Of each commit.</summary>
    public WriteOptions Options { get; init; } = new();

    /// <summary>Why a list that exceeds a bulk transaction may be written in batches; none if it must be refused.</summary>
    public BatchReason IfTooLarge { get; init; }

    /// <summary>Why every list that exceeds one batch is written in batches; none if it is not.</summary>
    public BatchReason Always { get; init; }

    /// <summary>True if batches start as soon as they are needed, so that the list is neither held nor checked as a whole.</summary>
    public bool WritesEarly { get; init; }

    public int BatchRows { get; init; } = DefaultBatchRows;

    /// <summary>The most changes that are written in a second; 0 for no limit.</summary>
    public double Rate { get; init; }

    /// <summary>One batch at a time, so that revisions have the order of the list.</summary>
    public bool IsInOrder { get; init; }

    /// <summary>True if the caller is known to have no limits on its rights, so that no guard is hidden from it.</summary>
    public bool HasAllRights { get; init; }

    /// <summary>Is called once, before the first batch.</summary>
    public Func<Task>? BeforeBatches { get; init; }

    /// <summary>Null for the commit of the keyspace.</summary>
    public ListCommit? Commit { get; init; }

    /// <summary>Gets the changes of each transaction that the hub has accepted.</summary>
    public Action<IReadOnlyList<ListChange>, CommitResult>? OnWritten { get; init; }

    /// <summary>Gets how many changes are uploaded or written, and how many the list has. Any thread may call it.</summary>
    public Action<long, long>? OnProgress { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;
}
