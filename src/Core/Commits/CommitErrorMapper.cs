using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Turns the outcome of a write that is no result into the exception that says whether it happened, and what to do.</summary>
internal static class CommitErrorMapper
{
    /// <param name="isKnownId">True where the caller named the id: an earlier call may have sent the write.</param>
    public static QuicksilverException ToException(CommitOutcome outcome, OperationId id, WriteCommand command, bool isKnownId) => outcome.Kind switch
    {
        // Whoever has no right to a name hears the same as of one that does not exist, which is no reason not to create it.
        CommitKind.KeyspaceNotFound when command.IsCreation => new(QuicksilverErrorCode.AccessDenied, $"The credentials do not permit creating keyspace '{command.Keyspace}'. Nothing was changed by this call.", WriteOutcome.NotCommitted) { OperationId = id },
        CommitKind.KeyspaceNotFound => new(QuicksilverErrorCode.KeyspaceNotFound, $"Keyspace '{command.Keyspace}' does not exist. Create it first.", WriteOutcome.NotCommitted) { OperationId = id },
        CommitKind.KeyspaceExists => new(QuicksilverErrorCode.KeyspaceExists, $"The keyspace '{command.Keyspace}' exists with other settings (created at revision {outcome.Revision}). Use it as it is, or another name.", WriteOutcome.NotCommitted) { OperationId = id },

        // Where a key had the same large value already, the first try may have referred to its parts. A retry that finds them no more has others, and so other bytes.
        CommitKind.OperationIdReused when isKnownId && command.Random is not null => new(QuicksilverErrorCode.OperationIdReused, $"Operation id {id} was already used: for another request, or for this one while a key had the same large value. Nothing was changed by this call. Read the keys to find out.", WriteOutcome.Unknown) { OperationId = id },

        // This request did nothing; the one that used the id before did.
        CommitKind.OperationIdReused => new(QuicksilverErrorCode.OperationIdReused, $"Operation id {id} was already used for another request. Nothing was changed. For a new id, leave WriteOptions.OperationId null.", WriteOutcome.NotCommitted) { OperationId = id },
        CommitKind.Expired when !isKnownId => new(QuicksilverErrorCode.Unavailable, "The hub's clock is far ahead: a new operation id has already expired. Nothing was changed; check time synchronisation on the hub, then retry.", WriteOutcome.NotCommitted) { OperationId = id },
        CommitKind.Expired => new(QuicksilverErrorCode.OutcomeUnknown, $"Operation id {id} has expired at the hub: the write may have happened. Read the keys to find out.", WriteOutcome.Unknown) { OperationId = id },
        CommitKind.FromFuture => new(QuicksilverErrorCode.Unavailable, $"Operation id {id} has a time in the future for this node. Nothing was changed by this call; check time synchronisation on the hub, then retry.", isKnownId ? WriteOutcome.Unknown : WriteOutcome.NotCommitted) { OperationId = id },
        CommitKind.TooManyRows => new(QuicksilverErrorCode.InvalidRequest, $"The prefix deletes would have removed more than {Limits.MaxPrefixRows} rows at revision {outcome.Revision} (Limits.MaxPrefixRows; one with a large value counts as several). Nothing was changed by this attempt. Delete longer prefixes, one after the other.", isKnownId ? WriteOutcome.Unknown : WriteOutcome.NotCommitted) { OperationId = id },
        CommitKind.UploadAgain => new(
            QuicksilverErrorCode.InvalidRequest,
            "Uploaded parts are not there any more: the upload took too long, or its operation id was used for another value. "
            + "Nothing was changed by this call; write it again.",
            isKnownId ? WriteOutcome.Unknown : WriteOutcome.NotCommitted) { OperationId = id, Reasons = ErrorReasons.UploadLost },
        CommitKind.Denied when outcome.IsGuarded => new(
            QuicksilverErrorCode.GuardRefused, $"{outcome.Problem}. Nothing was changed by this call.",
            isKnownId ? WriteOutcome.Unknown : WriteOutcome.NotCommitted) { OperationId = id, Reasons = outcome.Reasons },
        CommitKind.Denied when outcome.IsCredentialRefused => new(
            QuicksilverErrorCode.CredentialsNeeded, $"{outcome.Problem}. Nothing was changed by this call.",
            isKnownId ? WriteOutcome.Unknown : WriteOutcome.NotCommitted) { OperationId = id },
        CommitKind.Denied => new(
            QuicksilverErrorCode.AccessDenied,
            $"{(outcome.Problem ?? "The credentials do not permit this write").TrimEnd('.')}. Nothing was changed by this call.",
            isKnownId ? WriteOutcome.Unknown : WriteOutcome.NotCommitted) { OperationId = id, Reasons = outcome.Reasons },
        CommitKind.Invalid => new(QuicksilverErrorCode.InvalidRequest, $"{(outcome.Problem ?? "The hub refused the request as invalid").TrimEnd('.')}. Nothing was changed. Correct the request before retrying.", WriteOutcome.NotCommitted) { OperationId = id },
        _ => new(QuicksilverErrorCode.OutcomeUnknown, $"The hub returned an outcome unknown to this client ({(int)outcome.Kind}): the write may have happened. Read the keys to find out, and upgrade this package.", WriteOutcome.Unknown) { OperationId = id },
    };
}
