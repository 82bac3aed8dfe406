using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What a <see cref="Follower"/> feeds: a table, settings or flags. It gets one call at a time.</summary>
internal interface IReader
{
    /// <summary>Returns empty rows for a load. The reader keeps serving its last state meanwhile.</summary>
    /// <param name="head">The copy of the keyspace that is loaded.</param>
    IFollowedRows NewRows(WatchCursor head);

    /// <summary>A node has answered. The reader gets this before any row of that answer.</summary>
    void OnAnswered(in AnswerContext context);

    /// <summary>The rows have been published, and the follower's problem and cursor show that.</summary>
    void OnPublished()
    {
    }

    /// <summary><see cref="FollowerStateMachine.Problem"/> has changed.</summary>
    void OnProblem(string? problem);

    /// <summary>An attempt has failed. Returns the reader's own words for the cause, or null.</summary>
    string? OnFailed(Exception error);
}

/// <summary>
/// The rows that a <see cref="Follower"/> builds. Each block has its large values, and is valid only during the call. Rows that do
/// not fit into memory throw <see cref="OutOfMemoryException"/>. After any exception the follower disposes them, and loads new ones.
/// </summary>
internal interface IFollowedRows : IDisposable
{
    /// <summary>
    /// Does the work on a page that needs no order, on any thread, and beside other calls. Returns the step that adds the page. The
    /// block is valid until that step has run.
    /// </summary>
    Action Prepare(RowBlock page);

    /// <param name="endsRevision">False if the next block continues the same transaction.</param>
    void Apply(RowBlock changes, bool endsRevision);

    /// <summary>The follower is about to hold so many more bytes for these rows.</summary>
    void Reserve(long bytes);

    /// <summary>The rows are exactly those at the cursor, and the application may have them.</summary>
    ValueTask PublishAsync(Publication publication, CancellationToken stop);
}

/// <param name="Problem">What the follower's problem becomes once the reader has the state.</param>
internal readonly record struct Publication(WatchCursor Cursor, PublicationKind Kind, string? Problem = null);

internal enum PublicationKind
{
    /// <summary>The first state of an attempt, whether it has loaded or resumed.</summary>
    Load,

    /// <summary>The revision has changed the reader's keys.</summary>
    Change,

    /// <summary>The rows are the same as in the last publication.</summary>
    Progress,

    /// <summary>The first state in another copy of a staged keyspace.</summary>
    Move,
}
