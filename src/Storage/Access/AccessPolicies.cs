using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Storage;

/// <summary>The policies of a View. Read again only where they have changed: a read that is judged costs two look-ups more. Safe for concurrent use.</summary>
internal sealed class AccessPolicies
{
    private sealed record Known(KeyspaceId Id, ChainHash Chain, AccessPolicy Policy);

    private volatile Known? _known;

    /// <summary>Null where this store does not hold the policies, so that nobody can be judged.</summary>
    public AccessPolicy? Of(View view)
    {
        if (view.FindKeyspace(AccessPolicy.Keyspace) is not { } keyspace)
        {
            return AccessPolicy.Empty;
        }

        if (view.FindKeyspace(keyspace.Id) is not { } state)
        {
            return null;
        }

        if (_known is { } known && known.Id == state.Id && known.Chain == state.Chain)
        {
            return known.Policy;
        }

        var policy = PolicyRows.Read<AccessPolicy>(view, state.Id);
        _known = new(state.Id, state.Chain, policy);
        return policy;
    }

    /// <summary>
    /// Null where a principal may make a change by the policies of a View, or where this store does not hold them; else the outcome that refuses it.
    /// </summary>
    public CommitOutcome? Judge(View view, string principal, in CommandView command, LogTime now) =>
        Of(view) is not { } policy ? null
        : (WriteRights.NamedBy(command) ?? view.FindKeyspace(command.Keyspace)?.Name) is { Value: var keyspace }
            ? WriteRights.Judge(policy.Of(principal, now).At(view.Progress.FeatureLevel), principal, keyspace, command)
            : view.Progress.Subscription.IsAll ? CommitOutcome.KeyspaceNotFound : null;
}
