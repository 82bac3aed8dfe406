using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Finds the <see cref="NodeStatus.CopyProblems"/> of a node. Safe for concurrent use.</summary>
internal sealed class CopyCheck(NodeContext node)
{
    public const int MaxProblems = 10;

    private volatile Known? _known;

    private sealed record Inputs(RolloutPolicy Rollouts, AccessPolicy? Access, Subscription Held, ChainHash? Catalog);

    private sealed record Known(Inputs Inputs, string[] Problems);

    /// <summary>Null if there are none.</summary>
    public string[]? Find()
    {
        try
        {
            using var view = node.Store.AcquireView();
            if (view.FindKeyspace(RolloutNames.Keyspace) is null)
            {
                return null;
            }

            var inputs = new Inputs(
                node.Store.Rollouts.Of(view), node.Role == NodeRole.Hub ? node.Store.Access.StoredIn(view) : null,
                view.Progress.Subscription, view.FindKeyspace(KeyspaceId.Catalog)?.Chain);
            if (_known is not { } known || known.Inputs != inputs)
            {
                _known = known = new(inputs, [.. OfRights(inputs).Concat(OfRings(view, inputs)).Take(MaxProblems)]);
            }

            return known.Problems is [] ? null : known.Problems;
        }
        catch (Exception e) when (e is StorageException or ObjectDisposedException)
        {
            // The status of a node that is corrupted or stopped is still wanted.
            return null;
        }
    }

    private static IEnumerable<string> OfRights(Inputs inputs) =>
        from staged in inputs.Rollouts.Staged.OrderBy(staged => staged.Name, StringComparer.Ordinal)
        let holders = inputs.Access is null || staged.State.CopiesInherit ? null : StagingRights.ByPattern(inputs.Access, staged.Name)
        where holders is not null
        select $"Staging has opened keyspace '{staged.Name}' to {holders}, because the pattern matches '{staged.Next}'. "
            + $"Grant '{staged.Next}' by name to those that need it. Then run 'qs rollout set {staged.Name}'.";

    private IEnumerable<string> OfRings(View view, Inputs inputs)
    {
        var region = node.Role == NodeRole.Hub ? RolloutPlan.Hub : node.Region.Value;
        var unserved = !inputs.Held.Includes(RolloutNames.Keyspace) ? WithCopies(view) : inputs.Rollouts.Staged
            .Where(staged => staged.For(region) is var ring && ring.Value != staged.Name
                && (node.IgnoresRings || !inputs.Held.Includes(ring)))
            .Select(staged => staged.Name);
        return unserved.Where(name => inputs.Held.Includes(KeyspaceName.Parse(name))).Order(StringComparer.Ordinal).Select(name =>
            $"{node.Node} serves the stable copy of '{name}', because " + (node.IgnoresRings
                ? "Rollouts:Ignore is set. Remove the setting when the hub is reachable again."
                : $"it does not replicate the rings. {ReplicaNeeds.AdviceFor(name)}"));
    }

    /// <summary>The keyspaces that the catalog shows to be staged, for a node that lacks the states.</summary>
    private static List<string> WithCopies(View view)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        using var rows = view.OpenRows(KeyspaceId.Catalog);
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            names.Add(Encoding.ASCII.GetString(rows.Key));
        }

        return [.. names.Where(name => names.Contains(RolloutNames.Next(name)) && names.Contains(RolloutNames.Ring(name, 1)))];
    }
}
