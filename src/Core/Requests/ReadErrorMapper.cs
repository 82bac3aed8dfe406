using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Turns the status of a read that was not Ok into the exception that says what to do.</summary>
internal static class ReadErrorMapper
{
    public static QuicksilverException ToException(ReadStatus status, AnswerContext context, string? problem, string keyspace) => status switch
    {
        ReadStatus.NotYet when problem is not null => new(QuicksilverErrorCode.NotYet, Say(problem, null, "Retry later, or use another node.")) { Position = context.Position },
        ReadStatus.NotYet => new(QuicksilverErrorCode.NotYet, $"The node is at revision {context.Position.Revision} and did not reach the revision this read requires in time. Retry later, or use an eventual read, which returns what the node has.") { Position = context.Position },
        ReadStatus.KeyspaceNotFound => new(QuicksilverErrorCode.KeyspaceNotFound, $"Keyspace '{keyspace}' does not exist. Create it first."),
        ReadStatus.ForeignPosition => new(QuicksilverErrorCode.ForeignPosition, Say(
            problem, "The session token or position belongs to another cluster or history",
            "Check which cluster the gateways belong to. "
            + "If the hub was restored, read the keys again and start a new watch or session (Session = null).")),
        ReadStatus.Overloaded => new(QuicksilverErrorCode.Overloaded, "Too many reads are waiting at this node. Retry after a moment, or use an eventual read, which does not wait.") { RetryAfter = TimeSpan.FromMilliseconds(50) },
        ReadStatus.Invalid => new(QuicksilverErrorCode.InvalidRequest, Say(problem, "The request is invalid", "Correct the request before retrying.")),
        ReadStatus.KeyspaceNotHeld => new(QuicksilverErrorCode.KeyspaceNotHeld, $"This node does not replicate keyspace '{keyspace}'. {Say(problem, null, "Configure this client with the gateway of a node that does.")}"),
        ReadStatus.TooOld => new(QuicksilverErrorCode.TooOld, Say(problem, "The changes are no longer in the change log", "Read the current values and start a new watch.")),
        ReadStatus.KeyspaceDeleted => new(QuicksilverErrorCode.KeyspaceNotFound, $"The keyspace '{keyspace}' was deleted. Create it again, or stop using it."),
        ReadStatus.Denied => new(QuicksilverErrorCode.AccessDenied, Say(problem, "The credentials do not permit this read", "Check the rights with qs access list.")),
        ReadStatus.CredentialRefused => new(QuicksilverErrorCode.CredentialsNeeded, $"{CredentialId.Refusal}."),
        ReadStatus.Damaged => new(QuicksilverErrorCode.Damaged, Say(problem, "The value is corrupted on the disk of this node", "Configure this client with the gateway of another node.")),
        ReadStatus.ValueUnavailable or ReadStatus.NoValueSource => new(
            QuicksilverErrorCode.Unavailable,
            Say(problem, "No node has supplied the value", "Retry later; 'qs status' shows which owners are down.")),
        _ => new(QuicksilverErrorCode.Unavailable, Say(problem, "The node cannot answer this read now", "Retry later, or use another node.")),
    };

    public static QuicksilverException BehindSession(AnswerContext context, string? problem) => new(
        QuicksilverErrorCode.NotYet,
        ToException(ReadStatus.NotYet, context, problem, "").Message
        + " The region lacks something that this client has written or read. To keep reading while the region is cut off, "
        + "set AllowStaleWhenCutOff in the options of the client.")
    {
        Position = context.Position,
    };

    /// <summary>What is wrong, and what to do next.</summary>
    private static string Say(string? problem, string? otherwise, string next) =>
        (problem ?? otherwise)?.TrimEnd('.', ' ') is { Length: > 0 } what ? $"{what}. {next}" : next;
}
