using System.Runtime.CompilerServices;
using System.Text;
using Newtonsoft.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// What the keys of a keyspace were, as far back as the change log reaches (<c>Retention:MaxAge</c> of the hub, 7 days by default). Thread-safe. Throws
/// as <see cref="IKeyspace"/>, and <see cref="QuicksilverException"/> with the code InvalidRequest if the node has a version without history.
/// </summary>
public interface IKeyspaceHistory
{
    /// <summary>
    /// Returns what a key was, the newest first. It is searched in the change log, which takes about 4 s for each million changes of the keyspace. Ends
    /// at the first version of the key, or where the change log begins. Large values are left out: <see cref="Entry.OpenRead"/> reads them.
    /// </summary>
    IAsyncEnumerable<KeyVersion> ListAsync(Key key, CancellationToken cancellation = default);

    /// <summary>
    /// Reads one page of <see cref="ListAsync"/>, in bounded time, for callers that store where it ends. A page can be empty and still not be the last.
    /// </summary>
    /// <param name="before">Only versions before this revision: <see cref="HistoryPage.Next"/> of the previous page. Null for the first page.</param>
    /// <param name="limit">Maximum number of versions, 1 to 10,000.</param>
    ValueTask<HistoryPage> ReadPageAsync(Key key, Revision? before, int limit, CancellationToken cancellation = default);

    /// <summary>
    /// Reads a key as it was at a revision. Returns null if it did not exist. Fails with TooOld if the value is no longer retained, and says from which
    /// revision on the key can be read; with NotYet for a revision that does not exist yet.
    /// </summary>
    ValueTask<Entry?> GetAsync(Key key, Revision at, CancellationToken cancellation = default);

    /// <summary>As <see cref="GetAsync(Key, Revision, CancellationToken)"/>.</summary>
    /// <param name="withLargeValue">As <see cref="ReadOptions.WithLargeValues"/>.</param>
    ValueTask<Entry?> GetAsync(Key key, Revision at, bool withLargeValue, CancellationToken cancellation = default) => GetAsync(key, at, cancellation);

    /// <summary>
    /// Returns the last revision of the cluster that was committed at or before a time, by the clock of the hub. Fails with TooOld if the change log does not
    /// reach back that far, and with InvalidRequest if the hub's time is more than 10 s from this machine's, or has been wrong since that time,
    /// unless the leader has measured by how much.
    /// </summary>
    ValueTask<Revision> FindRevisionAsync(DateTimeOffset time, CancellationToken cancellation = default);

    /// <summary>
    /// Finds out what has to change so that all keys with a prefix, empty for all keys, are again what they were at a revision. Changes nothing. Fails with
    /// TooOld if the change log does not reach back to the revision, and with InvalidRequest if more than 1,000,000 keys
    /// were changed since.
    /// </summary>
    /// <remarks>
    /// For <c>NAME.next</c> of a staged keyspace, the keys go back to what the stable copy served at the revision, which needs the right
    /// to read <c>NAME</c>. If the revision is a write to these keys, what was written by then and served later counts too.
    /// </remarks>
    ValueTask<UndoPlan> PlanUndoAsync(ReadOnlyMemory<byte> prefix, Revision to, CancellationToken cancellation = default);

    /// <summary>Plans the undo of the keys that start with a text.</summary>
    [OverloadResolutionPriority(-1)]
    ValueTask<UndoPlan> PlanUndoAsync(string prefix, Revision to, CancellationToken cancellation = default) =>
        PlanUndoAsync(Encoding.UTF8.GetBytes(prefix), to, cancellation);

    /// <summary>
    /// Does what a plan says, at one revision if it has at most 250,000 keys and 100 MiB.
    /// A key that was changed after the plan was made is never overwritten:
    /// the result is ConditionFailed then. A value with a time to live gets the time it has left; if none is left, the key is deleted.
    /// Metadata comes back too, except the mark of <c>qs apply</c>. A hub below feature level 10 takes only 1,000 keys and 4 MiB at once,
    /// and gets a larger undo as with <paramref name="inParts"/>.
    /// </summary>
    /// <param name="inParts">
    /// Write a larger undo in batches. Others can see the states between them.
    /// What was committed stays if a later one fails: the exception then has the
    /// outcome Committed, or Unknown for the later one, and says how much was done. False: fail with InvalidRequest before anything is changed.
    /// </param>
    ValueTask<UndoResult> UndoAsync(UndoPlan plan, bool inParts = false, CancellationToken cancellation = default);
}

/// <summary>What a key was, from one revision to the next change.</summary>
/// <param name="Revision">The revision of the change that made it so.</param>
/// <param name="Entry">The value; null if the key was deleted or had expired. It may not have existed before.</param>
[GenerateSerializer, Alias("qs.KeyVersion")]
public sealed record KeyVersion([property: Id(0)] Revision Revision, [property: Id(1)] Entry? Entry)
{
    /// <summary>When the hub committed the change, by its clock; null if only the value is still retained.</summary>
    [Id(2)] public DateTimeOffset? CommittedAt { get; init; }

    /// <summary>
    /// The application or person whose credentials made the change, or <c>cert:NAME</c> for a certificate; null for a writer with neither. Clients with credentials
    /// do not see it.
    /// </summary>
    [Id(3)] public string? Principal { get; init; }

    /// <summary>If the key was deleted with all keys of a prefix: the prefix.</summary>
    [Id(4)] public Key? DeletedPrefix { get; init; }

    /// <summary>In the history of a staged keyspace or of its <c>NAME.next</c>: how far the version got.</summary>
    [Id(5)] public VersionOutcome Rollout { get; init; }
}

/// <summary>How far a version of a key got in a staged keyspace. On the wire: explicit numbers, append-only.</summary>
public enum VersionOutcome
{
    /// <summary>The keyspace is not staged, or the history is that of one ring or of the stable copy.</summary>
    Unspecified = 0,

    /// <summary>The change log or the caller's rights do not reach back far enough, or the key has changed too often since.</summary>
    Unknown = 1,

    /// <summary>The stable copy has had it: it has passed all rings, was pushed, or was written before staging began.</summary>
    Served = 2,

    /// <summary>It waits for a rollout, or its rollout is running.</summary>
    Pending = 3,

    /// <summary>It reached at least the first ring, and was taken back before it had passed all rings.</summary>
    TakenBack = 4,

    /// <summary>It was replaced or discarded before any ring had it.</summary>
    NeverServed = 5,
}

/// <summary>What <see cref="ICatalog.UndeleteAsync"/> has done.</summary>
/// <param name="DeletedAt">The revision at which the keyspace was deleted.</param>
/// <param name="Keys">How many keys were put back. Those whose time to live is over are not.</param>
/// <param name="ExistingKeys">How many keys existed already, and were left as they are.</param>
[GenerateSerializer, Alias("qs.UndeleteResult")]
public sealed record UndeleteResult(
    [property: Id(0)] Revision DeletedAt,
    [property: Id(1)] long Keys,
    [property: Id(2)] long ExistingKeys)
{
    /// <summary>How many transactions have put the keys back. It is more than one only if they do not fit one revision.</summary>
    [Id(3)] public long Transactions { get; init; }

    /// <summary>False if tables, settings or flags may have served only a part of the keys, as below feature level 10.</summary>
    [Id(4)] public bool IsAtomicForTables { get; init; }
}

/// <summary>One page of the versions of a key, the newest first.</summary>
/// <param name="Next">Pass it to get the next page; null after the last one.</param>
/// <param name="RetainedFrom">On the last page: earlier changes than this revision are no longer retained. Null if there were none, or the credentials do not permit to see them.</param>
[GenerateSerializer, Alias("qs.HistoryPage")]
public sealed record HistoryPage(
    [property: Id(0), JsonProperty(TypeNameHandling = TypeNameHandling.None)] IReadOnlyList<KeyVersion> Versions,
    [property: Id(1)] Revision? Next,
    [property: Id(2)] Revision? RetainedFrom)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"HistoryPage {{ Versions = {ListText.Of(Versions)}, Next = {Next}, RetainedFrom = {RetainedFrom} }}";
}
