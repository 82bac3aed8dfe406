using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What became of one command. On the wire: explicit numbers, append-only.</summary>
internal enum CommitKind : byte
{
    Unspecified = 0,

    /// <summary>Durable on a majority and applied, at <see cref="CommitOutcome.Revision"/>.</summary>
    Committed = 1,

    /// <summary>Nothing to change, so no revision was taken; the state was judged at <see cref="CommitOutcome.Revision"/>.</summary>
    Unchanged = 2,

    /// <summary>A condition did not hold: <see cref="CommitOutcome.Index"/> says which, <see cref="CommitOutcome.Revision"/> the key's actual one (0 = absent).</summary>
    ConditionFailed = 3,

    /// <summary>The operation id was used before for another request. Nothing was changed by this one.</summary>
    OperationIdReused = 4,

    /// <summary>The operation id is older than the hub remembers: the write may have happened before; it was not done now.</summary>
    Expired = 5,

    /// <summary>The operation id claims a time that has not come. Nothing was changed.</summary>
    FromFuture = 6,

    /// <summary>No such keyspace. Nothing was changed.</summary>
    KeyspaceNotFound = 7,

    /// <summary>A keyspace of this name exists with other settings. Nothing was changed.</summary>
    KeyspaceExists = 8,

    /// <summary>The command is malformed or over a limit. Nothing was changed.</summary>
    Invalid = 9,

    /// <summary>A queue is full; try again after <see cref="CommitOutcome.RetryAfter"/>. Nothing was changed.</summary>
    Overloaded = 10,

    /// <summary>There is no leader to take it, or this node is stopping. It was never proposed: nothing was changed.</summary>
    Unavailable = 11,

    /// <summary>It was proposed and its fate is not known: it may have happened, or may still. A retry with the same id tells.</summary>
    Unknown = 12,

    /// <summary>
    /// The prefix deletes of the transaction would remove more rows than may go at once, in the state of <see cref="CommitOutcome.Revision"/>.
    /// Nothing was changed.
    /// </summary>
    TooManyRows = 13,

    /// <summary>The principal may not do this, or a guard of the keyspace refuses it (<see cref="CommitOutcome.IsGuarded"/>). Nothing was changed.</summary>
    Denied = 14,

    /// <summary>
    /// Parts of a large value or of a bulk transaction are missing, because the upload was given up or the value was replaced long ago. Or
    /// the guards have changed since the upload. Nothing was changed. Upload it again, under another id.
    /// </summary>
    UploadAgain = 15,
}

/// <summary>Outcome of one command. A closed set: branch on <see cref="Kind"/> without a default.</summary>
[GenerateSerializer, Immutable, Alias("qs.CommitOutcome")]
internal readonly record struct CommitOutcome
{
    /// <summary>Marks what a guard denies. Clients that do not know it take it for a missing right, which it is not, and say that nothing was changed, which is so.</summary>
    private const int GuardIndex = 1;

    /// <summary>Marks the refusal of a credential. Clients that do not know it report a missing right.</summary>
    private const int CredentialIndex = 2;

    [System.Text.Json.Serialization.JsonConstructor, Newtonsoft.Json.JsonConstructor]
    private CommitOutcome(CommitKind kind, Revision revision = default, int index = 0, string? problem = null)
        => (Kind, Revision, Index, Problem) = (kind, revision, index, problem);

    [Id(0)] public CommitKind Kind { get; }

    /// <summary>Meaning by kind; 0 where the kind has none.</summary>
    [Id(1)] public Revision Revision { get; }

    /// <summary>
    /// Index of the failed condition, milliseconds to wait when overloaded, <see cref="GuardIndex"/> or
    /// <see cref="CredentialIndex"/>.
    /// </summary>
    [Id(2)] public int Index { get; }

    /// <summary>What is wrong with an invalid command, or why the hub takes none now, where it says so; null otherwise.</summary>
    [Id(3)] public string? Problem { get; }

    /// <summary>Why the hub has denied the write.</summary>
    [Id(4)] internal ErrorReasons Reasons { get; init; }

    /// <summary>How long to wait before trying again when overloaded.</summary>
    public TimeSpan RetryAfter => TimeSpan.FromMilliseconds(Index);

    /// <summary>True when the write is in the log, now or from an earlier try.</summary>
    public bool IsSuccess => Kind is CommitKind.Committed or CommitKind.Unchanged;

    /// <summary>True where a guard of the keyspace refuses the write: with <see cref="CommandOptions.OverrideGuard"/> it is done.</summary>
    public bool IsGuarded => Kind == CommitKind.Denied && Index == GuardIndex;

    internal bool IsCredentialRefused => Kind == CommitKind.Denied && Index == CredentialIndex;

    /// <summary>One that came over a wire with explicit fields.</summary>
    internal static CommitOutcome Of(CommitKind kind, Revision revision, int index, string? problem) => new(kind, revision, index, problem);

    /// <summary>That of so many commands.</summary>
    internal CommitOutcome[] Repeat(int count)
    {
        var all = new CommitOutcome[count];
        Array.Fill(all, this);
        return all;
    }

    public static CommitOutcome Committed(Revision revision) => new(CommitKind.Committed, revision);
    public static CommitOutcome Unchanged(Revision revision) => new(CommitKind.Unchanged, revision);
    public static CommitOutcome ConditionFailed(int index, Revision actual) => new(CommitKind.ConditionFailed, actual, index);
    public static CommitOutcome KeyspaceExists(Revision createdAt) => new(CommitKind.KeyspaceExists, createdAt);
    public static CommitOutcome TooManyRows(Revision judgedAt) => new(CommitKind.TooManyRows, judgedAt);
    public static CommitOutcome Invalid(string problem) => new(CommitKind.Invalid, problem: problem);
    public static CommitOutcome Denied(string problem) => new(CommitKind.Denied, problem: problem);
    public static CommitOutcome Guarded(string problem) => new(CommitKind.Denied, index: GuardIndex, problem: problem);
    internal static readonly CommitOutcome CredentialRefused =
        new(CommitKind.Denied, index: CredentialIndex, problem: CredentialId.Refusal);
    public static readonly CommitOutcome UploadAgain = new(CommitKind.UploadAgain);
    public static CommitOutcome Overloaded(TimeSpan retryAfter) => new(CommitKind.Overloaded, index: (int)retryAfter.TotalMilliseconds);
    public static readonly CommitOutcome OperationIdReused = new(CommitKind.OperationIdReused);
    public static readonly CommitOutcome Expired = new(CommitKind.Expired);
    public static readonly CommitOutcome FromFuture = new(CommitKind.FromFuture);
    public static readonly CommitOutcome KeyspaceNotFound = new(CommitKind.KeyspaceNotFound);
    public static readonly CommitOutcome Unavailable = new(CommitKind.Unavailable);

    /// <summary>As <see cref="Unavailable"/>, for a reason that a caller is told.</summary>
    public static CommitOutcome UnavailableBecause(string problem) => new(CommitKind.Unavailable, problem: problem);
    public static readonly CommitOutcome Unknown = new(CommitKind.Unknown);
}
