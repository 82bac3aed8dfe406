using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>The staged keyspaces of a store's Views. The rows are read only when they have changed. Safe for concurrent use.</summary>
internal sealed class RolloutPolicies
{
    /// <summary>Stores can share it, because the chain of the rows names their content.</summary>
    private static readonly RolloutPolicies s_shared = new();

    private volatile Known? _known;

    private sealed record Known(KeyspaceId Id, ChainHash Chain, RolloutPolicy Policy);

    /// <summary>As <see cref="Of"/>, for a caller that has only the View.</summary>
    public static RolloutPolicy In(View view) => s_shared.Of(view);

    /// <summary>Empty if the store does not hold the rows.</summary>
    public RolloutPolicy Of(View view) => view.Rollouts ??= Read(view);

    /// <summary>The keyspace that a name means to the readers of a region, under that name. Null if there is none.</summary>
    /// <param name="region">As in <see cref="RolloutPlan.RingOf"/>.</param>
    public KeyspaceInfo? Resolve(View view, KeyspaceName name, string region)
    {
        if (Of(view).Find(name.Value) is not { } staged || (name.Value != staged.Name && name.Value != staged.Stable))
        {
            return view.FindKeyspace(name);
        }

        var found = RingOf(view, name.Value, region) is { } ring ? view.FindKeyspace(ring) : null;
        return (found ?? view.FindKeyspace(KeyspaceName.Parse(staged.Name))) is { } keyspace ? keyspace with { Name = name } : null;
    }

    /// <summary>The copy of a staged keyspace that a region reads. Null if the name is not staged, or the store lacks that copy.</summary>
    public KeyspaceName? RingOf(View view, string name, string region) =>
        Of(view).Find(name) is { } staged && staged.Name == name && staged.For(region) is var ring
        && view.Progress.Subscription.Includes(ring)
            ? ring
            : null;

    private RolloutPolicy Read(View view)
    {
        if (view.FindKeyspace(RolloutPolicy.Keyspace) is not { } keyspace || view.FindKeyspace(keyspace.Id) is not { } state)
        {
            return RolloutPolicy.Empty;
        }

        if (_known is not { } known || known.Id != state.Id || known.Chain != state.Chain)
        {
            _known = known = new(state.Id, state.Chain, PolicyRows.Read<RolloutPolicy>(view, state.Id));
        }

        return known.Policy;
    }
}
