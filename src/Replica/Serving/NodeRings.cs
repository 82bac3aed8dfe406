using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Tells clients, which read by keyspace id, which copy of a staged keyspace they should read. Safe for concurrent use.</summary>
internal sealed class NodeRings(NodeContext node)
{
    private volatile Known? _known;
    private uint _version;

    private sealed record Known(RolloutPolicy Policy, Subscription Held, RingMap Map);

    public RingMap Of(View view) => view.Rings ??= Read(view);

    /// <summary>The value of <see cref="AnswerContext.Ring"/> for a read of a keyspace.</summary>
    public KeyspaceInfo? Find(View view, KeyspaceId keyspace, in ReadRequirement requirement) =>
        !requirement.KnowsRings || Of(view).Find(keyspace) is not { } own ? null
        : requirement.Region is { } region ? node.Store.Rollouts.Resolve(view, own.Name, region)
        : own;

    /// <summary>The context of a successful read of a keyspace.</summary>
    public AnswerContext Answer(View view, KeyspaceId keyspace, in ReadRequirement requirement) =>
        node.Answer(view.Progress) with { Ring = Find(view, keyspace, requirement) };

    /// <summary>As <see cref="Answer"/>, but shorter if the caller reads the right copy.</summary>
    public AnswerContext AnswerGet(View view, KeyspaceId keyspace, in ReadRequirement requirement)
    {
        var context = Answer(view, keyspace, requirement);
        return context.Ring?.Id == keyspace ? context with { Ring = null, IsOwnRing = true } : context;
    }

    /// <summary>A ring is created before the state says that it is served, so a change of the catalog alone changes no answer.</summary>
    private RingMap Read(View view)
    {
        try
        {
            var (policy, held) = (node.Store.Rollouts.Of(view), view.Progress.Subscription);
            if (_known is not { } known || known.Policy != policy || !known.Held.Equals(held))
            {
                _known = known = new(policy, held, Build(view, policy));
            }

            return known.Map;
        }
        catch (StorageException)
        {
            // Corrupted rows of rollouts must not stop the reads of all keyspaces. The scrub reports them.
            return _known?.Map ?? RingMap.Empty;
        }
    }

    private RingMap Build(View view, RolloutPolicy policy)
    {
        var served = new Dictionary<KeyspaceId, KeyspaceInfo>();
        foreach (var staged in policy.Staged)
        {
            var own = node.Store.Rollouts.Resolve(view, KeyspaceName.Parse(staged.Name), node.RingRegion);
            foreach (var name in staged.AllNames.Where(name => name != staged.Next && name != staged.Stable))
            {
                if (own is not null && view.FindKeyspace(KeyspaceName.Parse(name)) is { } copy)
                {
                    served[copy.Id] = own;
                }
            }
        }

        return served.Count == 0 ? RingMap.Empty : new(Interlocked.Increment(ref _version), served);
    }
}
