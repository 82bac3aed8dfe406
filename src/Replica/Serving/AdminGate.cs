using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Judges administration by <see cref="AdminRights"/>, with the policies by which the node judges reads.</summary>
internal sealed class AdminGate(NodeContext node)
{
    private readonly AccessGate _access = new(node);

    /// <summary>
    /// Returns the caller's name for logs, with the principal that permits the operation. Throws <see cref="QuicksilverException"/>:
    /// CredentialsNeeded, AccessDenied, or NotYet if the node cannot judge.
    /// </summary>
    public string Require(CallerIdentity caller, AdminOperation operation)
    {
        using var view = node.Store.AcquireView();
        if (_access.Admit(view, caller.Principal, out _) is { } refusal)
        {
            throw new QuicksilverException(QuicksilverErrorCode.NotYet, $"{refusal.Problem}.");
        }

        if (_access.RefusesCredential(view, new() { OnBehalf = caller.Principal, Credential = caller.Credential }))
        {
            throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, $"{CredentialId.Refusal}.");
        }

        if (_access.Permitting(view, caller.Principal, who => AdminRights.Permits(who, operation)) is [var permitting, ..])
        {
            return Author.Shown(Author.As(permitting, caller.Writer));
        }

        throw _access.FindStale(view, caller.Principal, who => AdminRights.Permits(who, operation)) is { } stale
            ? new QuicksilverException(QuicksilverErrorCode.NotYet, $"{stale.Problem}.")
            : new QuicksilverException(QuicksilverErrorCode.AccessDenied, AdminRights.RefusalOf(caller.Principal, operation));
    }
}
