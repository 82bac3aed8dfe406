using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Whether a write that threw an exception has happened.</summary>
public enum WriteOutcome
{
    /// <summary>The call was a read.</summary>
    NotAWrite = 0,

    /// <summary>It did not happen, and never will. This is not reported if the application supplies the operation ID.</summary>
    NotCommitted = 1,

    /// <summary>It happened. For an undo in parts, some parts were committed; the message says how many.</summary>
    Committed = 2,

    /// <summary>It may have happened, or may still happen. Retry it with its operation ID.</summary>
    Unknown = 3,
}

/// <summary>The cause of a <see cref="QuicksilverException"/>.</summary>
public enum QuicksilverErrorCode
{
    /// <summary>Reserved.</summary>
    Unspecified = 0,

    /// <summary>
    /// No gateway or leader has answered until the deadline, or the node shuts down. Retry later, and check <c>qs status</c>.
    /// </summary>
    Unavailable = 1,

    /// <summary>
    /// A queue is full, parts of large values do not arrive, or a read of many keys is too large while they change. Retry after <see
    /// cref="QuicksilverException.RetryAfter"/>, or ask for less at a time.
    /// </summary>
    Overloaded = 2,

    /// <summary>
    /// A write was sent, and got no certain answer. Retry it with its operation ID. If that ID is too old, or the write changes a
    /// keyspace, check whether it took effect.
    /// </summary>
    OutcomeUnknown = 3,

    /// <summary>
    /// The region lags behind what the read requires, and the hub could not help. Retry, or set <c>AllowStaleWhenCutOff</c>. <see
    /// cref="QuicksilverException.Position"/> says where the node is.
    /// </summary>
    NotYet = 4,

    /// <summary>The keyspace does not exist, or has not arrived in the region yet.</summary>
    KeyspaceNotFound = 5,

    /// <summary>A keyspace with this name exists with other settings.</summary>
    KeyspaceExists = 6,

    /// <summary>
    /// Another write has used the operation ID. Use an ID for one write only. If the outcome is unknown, an earlier attempt may have put
    /// a large value that the key already had: read the key.
    /// </summary>
    OperationIdReused = 7,

    /// <summary>The request is invalid, over a limit, or unknown to the node's version. Correct it as the message says.</summary>
    InvalidRequest = 8,

    /// <summary>
    /// A session token, cursor or position belongs to another cluster, or is from before a restore. Set <c>Session</c> to null, or start
    /// a new watch.
    /// </summary>
    ForeignPosition = 9,

    /// <summary>
    /// Something else answers at every address, or every gateway rejects the client's certificate, credentials or token. Correct
    /// <c>Gateways</c>, or the client's identity.
    /// </summary>
    NotAGateway = 10,

    /// <summary>
    /// Reserved. When a deadline passes, the code is what the call waited for: Unavailable, Overloaded, NotYet or OutcomeUnknown.
    /// </summary>
    DeadlineExceeded = 11,

    /// <summary>
    /// The data is corrupted on the disk of the node that answered. Use the gateway of another node, and tell the operator.
    /// </summary>
    Damaged = 12,

    /// <summary>
    /// The node that answered does not replicate the keyspace. Use another node, or change the node's setting <c>Keyspaces</c>.
    /// </summary>
    KeyspaceNotHeld = 13,

    /// <summary>
    /// The requested changes, or a large value that was replaced, are no longer retained. Name a later revision, or read all keys and
    /// then watch.
    /// </summary>
    TooOld = 14,

    /// <summary>The credentials do not permit this. Ask an administrator for the right.</summary>
    AccessDenied = 15,

    /// <summary>The request has no valid credentials. Send a token.</summary>
    CredentialsNeeded = 16,

    /// <summary>
    /// A guard of the keyspace rejects the write: correct it, or set <c>OverrideGuard</c>. Or the keyspace is staged: write to
    /// <c>NAME.next</c>.
    /// </summary>
    GuardRefused = 17,

    /// <summary>
    /// A table does not get the staged write that it waits for: the keyspace is held or frozen, or the write was discarded. See
    /// <c>qs rollout status</c>.
    /// </summary>
    NotRolledOut = 18,
}

/// <summary>
/// An error that a caller can only report or retry. Outcomes of a correct call (not found, condition failed) are results instead, and invalid
/// arguments are an <see cref="ArgumentException"/>.
/// </summary>
[GenerateSerializer, Alias("qs.QuicksilverException")]
public class QuicksilverException : Exception
{
    public QuicksilverException(QuicksilverErrorCode code, string message, WriteOutcome outcome = WriteOutcome.NotAWrite, Exception? inner = null)
        : base(message, inner)
    {
        Code = code;
        Outcome = outcome;
        Reasons = inner is QuicksilverException cause && cause.Code == code ? cause.Reasons : ErrorReasons.None;
    }

    [Id(0)] public QuicksilverErrorCode Code { get; private set; }

    /// <summary>Whether the write has happened.</summary>
    [Id(1)] public WriteOutcome Outcome { get; private set; }

    /// <summary>How long to wait before a retry; null if the cluster did not say.</summary>
    [Id(2)] public TimeSpan? RetryAfter { get; init; }

    /// <summary>The operation ID of the write, to retry it; null for reads.</summary>
    [Id(3)] public OperationId? OperationId { get; init; }

    /// <summary>The position of the node that answered, if the code is <see cref="QuicksilverErrorCode.NotYet"/>.</summary>
    [Id(4)] public LogPosition? Position { get; init; }

    /// <summary>An exception that wraps another one with the same code keeps its reasons.</summary>
    [Id(5)] internal ErrorReasons Reasons { get; init; }

    /// <summary>True if the same call may succeed later.</summary>
    public bool IsTransient => Code is QuicksilverErrorCode.Unavailable or QuicksilverErrorCode.Overloaded or QuicksilverErrorCode.OutcomeUnknown
        or QuicksilverErrorCode.NotYet or QuicksilverErrorCode.DeadlineExceeded;
}
