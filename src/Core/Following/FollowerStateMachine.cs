using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What the driver does with the copy that a node has named.</summary>
internal enum BeginStep
{
    /// <summary>Ask for the changes after the cursor.</summary>
    Resume,

    /// <summary>Load new rows, and call <see cref="FollowerStateMachine.OnLoaded"/>.</summary>
    Load,

    /// <summary>Offer the served cursor to the node, call <see cref="FollowerStateMachine.OnOffered"/>, and begin again.</summary>
    OfferCursor,
}

/// <summary>The pause before the next attempt.</summary>
/// <param name="Longest">The pause lasts this long unless the keys change after <paramref name="ChangeAfter"/>.</param>
/// <param name="ChangeAfter">The default if no change ends the pause.</param>
internal readonly record struct FollowerPause(TimeSpan Least, TimeSpan Longest, WatchCursor ChangeAfter = default);

/// <summary>
/// The decisions of a <see cref="Follower"/>: whether it loads or resumes, when its rows may be published, and what an error means. It
/// is synchronous, and owns no clock or socket. The links choose the nodes.
///
/// Invariant: rows are published only when they are exactly one revision, and never at an older revision of the same history.
/// </summary>
internal sealed class FollowerStateMachine(Random random)
{
    /// <summary>After so many answers without progress, a node that lags is asked as rarely as a current one.</summary>
    private const int QuickPolls = 5;

    private static readonly TimeSpan s_longestPause = TimeSpan.FromSeconds(2);

    /// <summary>Rows that were too large are loaded again at least this often, because memory can become free without a change.</summary>
    private static readonly TimeSpan s_longestRefusal = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_shortestRefusal = TimeSpan.FromSeconds(1);

    /// <summary>The rows of a load are a mixture until the cursor has reached this revision.</summary>
    private Revision _wholeAt;

    /// <summary>The attempt publishes nothing before this revision.</summary>
    private Revision _due;
    private PublicationKind? _unpublished;
    private bool _isServedForeign;
    private int _stalls;

    /// <summary>Grows with each refusal, so that steady changes do not make a fleet load all the time.</summary>
    private TimeSpan _refusalPause = s_shortestRefusal;
    private string? _cause = "No node has answered yet.";
    private Staleness _staleness;

    /// <summary>False if the next attempt must load. The driver then drops its rows.</summary>
    public bool HasRows { get; private set; }

    /// <summary>The rows have all changes up to here.</summary>
    public WatchCursor Cursor { get; private set; }

    /// <summary>Of the state that the application has, or may get from its cache file; otherwise the default.</summary>
    public WatchCursor Served { get; private set; }

    /// <summary>The attempts that have failed since the last publication, except for lack of memory.</summary>
    public int Failures { get; private set; }

    /// <summary>True once the attempt has published.</summary>
    public bool IsFollowing { get; private set; }

    /// <summary>False while changes must still repair the pages of a load. Such rows cannot move to another copy.</summary>
    public bool IsWhole => HasRows && Cursor.Position.Revision >= _wholeAt;

    /// <summary>Why the reader has not loaded or may lack changes; null while it is current.</summary>
    public string? Problem => _cause ?? Lack;

    /// <summary>How long a node may wait for a change before it answers the next request.</summary>
    public TimeSpan Wait => Cursor.Position.Revision >= _due || _stalls > QuickPolls ? WatchRequests.MaxWait
        : _stalls > 0 ? WatchRequests.LagWait
        : TimeSpan.Zero;

    private string? Lack => _staleness.Describe() is { } why ? $"It may lack changes: {why}." : null;

    /// <summary>The reader has a cache file. To be called before the first attempt.</summary>
    /// <param name="hasRows">True if the follower has exactly the rows at that cursor.</param>
    public void StartAt(WatchCursor cached, bool hasRows) => (Served, Cursor, HasRows) = (cached, cached, hasRows);

    /// <param name="head">The copy that the name stands for, at the node's position.</param>
    public BeginStep OnBegun(WatchCursor head, Staleness staleness)
    {
        (IsFollowing, _stalls, _staleness) = (false, 0, staleness);

        // Only a node can tell a history that it does not have yet from one that an operator has dismissed.
        if (head.Cluster == Served.Cluster && Served.Position.History.Replaces(head.Position.History) && !_isServedForeign)
        {
            return BeginStep.OfferCursor;
        }

        _due = Max(head.Position.Revision, IsSameHistory(head, Served) ? Served.Position.Revision : Revision.None);
        HasRows &= IsSameHistory(head, Cursor) && head.Keyspace == Cursor.Keyspace;
        if (!HasRows)
        {
            Cursor = head;
            return BeginStep.Load;
        }

        // This node may be behind the pages of a load that is not repaired yet.
        (_due, _unpublished) = (Max(_due, _wholeAt), PublicationKind.Load);
        return BeginStep.Resume;
    }

    public void OnOffered(ReadStatus status) => _isServedForeign = status == ReadStatus.ForeignPosition;

    /// <summary>
    /// The rows have all pages. A key that does not change between the oldest page and the newest is right in its page, and for any
    /// other key the last change decides. So the changes between the two make the rows exactly one revision.
    /// </summary>
    public void OnLoaded(Revision oldest, Revision newest)
    {
        // A load in batches may have started between the head and the first page, and only the change log shows that.
        Cursor = At(oldest < Cursor.Position.Revision ? oldest : Cursor.Position.Revision);
        (HasRows, _wholeAt, _due, _unpublished) = (true, newest, Max(_due, newest), PublicationKind.Load);
    }

    /// <summary>A node has answered Ok. Its changes follow, and then <see cref="OnReached"/>.</summary>
    public void OnAnswer(WatchAnswer answer)
    {
        (_staleness, _stalls) = (answer.Staleness, answer.To.Revision > Cursor.Position.Revision ? 0 : _stalls + 1);
        _cause = IsFollowing ? null
            : answer.Context.Position.Revision < _due && IsSameHistory(Cursor, Served) && _due == Served.Position.Revision
                ? $"The node is at revision {answer.Context.Position.Revision}, behind the one in use."
                : _cause;
    }

    /// <summary>The rows take the changes of a revision now. If that fails halfway, they are of no use.</summary>
    public void OnApplying(Revision revision)
    {
        if (revision <= Cursor.Position.Revision)
        {
            throw new MalformedDataException($"Revision {revision} comes after {Cursor.Position.Revision}.");
        }

        (HasRows, Cursor) = (false, At(revision));
    }

    public void OnApplied() => (HasRows, _unpublished) = (true, IsFollowing ? PublicationKind.Change : PublicationKind.Load);

    /// <summary>No further change of the reader's keys is at or before this revision.</summary>
    public void OnReached(Revision revision)
    {
        if (revision > Cursor.Position.Revision)
        {
            (Cursor, _unpublished) = (At(revision), _unpublished ?? PublicationKind.Progress);
        }
    }

    /// <summary>The rows take the difference to another copy now, or they are given up because it cannot be found.</summary>
    public void OnMoving() => HasRows = false;

    public void OnMoved(WatchCursor cursor) =>
        (HasRows, Cursor, _unpublished) = (true, cursor, IsFollowing ? PublicationKind.Move : PublicationKind.Load);

    /// <summary>Null if there is nothing new, or if the rows must not be seen yet.</summary>
    public Publication? NextPublication => _unpublished is { } kind && HasRows && Cursor.Position.Revision >= _due ? new(Cursor, kind, Lack) : null;

    /// <summary>The application has the state of <see cref="NextPublication"/>, so the reader may call itself current.</summary>
    public void OnPublished()
    {
        (Served, IsFollowing, _unpublished, _cause) = (Cursor, true, null, null);
        (_isServedForeign, Failures, _refusalPause) = (false, 0, s_shortestRefusal);
    }

    /// <summary>A request has failed, and is repeated.</summary>
    public void OnTrouble(string cause) => _cause = cause;

    /// <summary>Ends the attempt.</summary>
    /// <param name="words">The reader's words for the cause, or null.</param>
    public FollowerPause OnError(Exception error, string? words)
    {
        var code = (error as QuicksilverException)?.Code;
        _cause = words ?? code switch
        {
            // The advice of these errors is for the caller of a watch.
            QuicksilverErrorCode.TooOld => "Its next changes are no longer retained, so it loads again.",
            QuicksilverErrorCode.ForeignPosition when IsFollowing => "The hub was restored or replaced, so it loads again.",
            QuicksilverErrorCode.ForeignPosition =>
                "Its node has the data of another cluster or history. A reader follows a new cluster only at its first address.",
            _ => error.Message,
        };

        // Any other exception may have come from the reader, in the middle of a publication.
        (IsFollowing, HasRows) = (false, IsWhole && code is not (null or QuicksilverErrorCode.TooOld));
        if (error.GetBaseException() is not OutOfMemoryException)
        {
            var pause = Jittered(s_longestPause / (1 << Math.Max(0, 6 - Failures++)));
            return new(pause, pause);
        }

        var least = _refusalPause;
        _refusalPause = least < s_longestRefusal ? least * 3 : least;
        return new(Jittered(least), Jittered(s_longestRefusal), Cursor);
    }

    private static bool IsSameHistory(WatchCursor one, WatchCursor other) =>
        (one.Cluster, one.Position.History) == (other.Cluster, other.Position.History);

    private static Revision Max(Revision one, Revision other) => one > other ? one : other;

    private WatchCursor At(Revision revision) => Cursor with { Position = Cursor.Position with { Revision = revision } };

    private TimeSpan Jittered(TimeSpan pause) => TimeSpan.FromMilliseconds(Math.Ceiling(pause.TotalMilliseconds * (1 + random.NextDouble()) / 2));
}
