using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Options of a watch.</summary>
public sealed record WatchOptions
{
    /// <summary>Only keys that start with these bytes; empty for all.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>
    /// The cursor of the last event of an earlier watch of this keyspace, to resume after it. Null, the default: start with the changes after the first
    /// event, <see cref="WatchEvent.Progress"/>. Read keys after that event, and you miss no change of them.
    /// </summary>
    public WatchCursor? From { get; init; }

    /// <summary>Fill in <see cref="WatchEvent.Changed.Principal"/> and <see cref="WatchEvent.Changed.CommittedAt"/>. Default false.</summary>
    public bool WithAuthors { get; init; }

    /// <summary>As <see cref="ReadOptions.WithLargeValues"/>. Default true.</summary>
    public bool WithLargeValues { get; init; } = true;

    /// <summary>Called when the watch is interrupted and retries, for example after a lost gateway. On any thread; must not throw.</summary>
    public Action<QuicksilverException>? Trouble { get; init; }
}

/// <summary>
/// An event of a watch: <see cref="Changed"/> or <see cref="Progress"/>, or as the last event <see cref="TooOld"/> or
/// <see cref="KeyspaceDeleted"/>. There are no others.
/// </summary>
/// <param name="Cursor">Pass it as <see cref="WatchOptions.From"/> to resume right after this event.</param>
public abstract record WatchEvent(WatchCursor Cursor)
{
    /// <summary>All changes of one revision. Apply them in this order: prefix deletes come before puts.</summary>
    public sealed record Changed(WatchCursor Cursor, Revision Revision, IReadOnlyList<Change> Changes) : WatchEvent(Cursor)
    {
        /// <summary>
        /// The application or person whose credentials made the change, or <c>cert:NAME</c> for a certificate; null for a writer with neither, and without
        /// <see cref="WatchOptions.WithAuthors"/>.
        /// </summary>
        public string? Principal { get; init; }

        /// <summary>When the hub committed the change, by its clock; null without <see cref="WatchOptions.WithAuthors"/>.</summary>
        public DateTimeOffset? CommittedAt { get; init; }

        /// <summary>
        /// The guards of the keyspace that refused the change and that its writer has overridden, for example "not-empty", with a space between them; null if
        /// there were none, and without <see cref="WatchOptions.WithAuthors"/>.
        /// </summary>
        public string? OverriddenGuards { get; init; }
    }

    /// <summary>
    /// There are no further changes up to the cursor. The first event of a watch, unless it resumes and there are changes; later sent when the cluster
    /// has new revisions that change nothing in this watch.
    /// </summary>
    public sealed record Progress(WatchCursor Cursor) : WatchEvent(Cursor);

    /// <summary>
    /// The next changes are no longer retained by the region or the hub; <see cref="Oldest"/> is the first retained revision. Read the keyspace and
    /// start a new watch.
    /// </summary>
    public sealed record TooOld(WatchCursor Cursor, Revision Oldest) : WatchEvent(Cursor);

    /// <summary>
    /// The keyspace was deleted, even if a new one has its name. Changes right before the deletion may not have been delivered.
    /// </summary>
    public sealed record KeyspaceDeleted(WatchCursor Cursor) : WatchEvent(Cursor);
}

/// <summary>A change of one key, or of all keys with a prefix: <see cref="Put"/>, <see cref="Deleted"/> or <see cref="PrefixDeleted"/>.</summary>
public abstract record Change
{
    /// <summary>The key was set to this entry.</summary>
    public sealed record Put(Key Key, Entry Entry) : Change;

    /// <summary>The key was deleted or has expired. It may not have existed.</summary>
    public sealed record Deleted(Key Key) : Change;

    /// <summary>
    /// All keys with the prefix were deleted. The log does not contain which keys existed. Puts of the same revision come after this change.
    /// </summary>
    public sealed record PrefixDeleted(Key Prefix) : Change;
}
