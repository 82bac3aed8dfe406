namespace Quicksilver.Operator;

/// <summary>What the members of other releases mean for the steps of this one. For a hub in one release, they permit everything.</summary>
internal static class SpreadRules
{
    /// <summary>What the hub lacks to be as the list says.</summary>
    public static IEnumerable<string> Problems(SetSpec hub, ClusterView view)
    {
        foreach (var name in hub.IsSpread ? hub.AllMembers : [])
        {
            if (view.Silent.TryGetValue(name, out var silence))
            {
                yield return silence.Text;
            }
            else if (hub.OrdinalOf(name) is null && ListOf(name, view) is { } list && !list.ToHashSet().SetEquals(hub.AllMembers))
            {
                yield return $"{name} runs with another list of members: {string.Join(", ", list)}. All releases need the same hub.spread.";
            }
            else if (view.Members?.Contains(name) == false)
            {
                yield return $"{name} has not joined the hub yet.";
            }
        }

        foreach (var name in Unlisted(hub, view).Where(name => hub.OrdinalOf(name) is null))
        {
            yield return $"{name} is a member, but is not in hub.spread. Its own release removes it when that gets the same list. "
                + $"If that release is gone, run 'qs hub remove {name}'.";
        }
    }

    /// <summary>What a new member must wait for; null for nothing. A member learns the addresses of the others only at its start.</summary>
    public static string? BeforeJoining(string joining, SetSpec hub, ClusterView view) => hub.IsSpread
        && view.Members?.Intersect(view.HubNodes.Keys).FirstOrDefault(one => ListOf(one, view)?.Contains(joining) != true) is { } name
            ? $"{name} to run with a hub.spread that has {joining}"
            : null;

    /// <summary>True for a new member that joins only after the pods of others have been replaced. Those must not wait for it.</summary>
    public static bool WaitsForOthers(string name, SetSpec hub, ClusterView view) =>
        view.Members?.Contains(name) == false && BeforeJoining(name, hub, view) is not null;

    /// <summary>True if so many members are known to have no leader that the rest cannot have one. This release's have never run.</summary>
    public static bool HasLostMajority(SetSpec hub, ClusterView view) => 2 * hub.AllMembers.Count(name => hub.OrdinalOf(name) is not null
        || view.Silent.GetValueOrDefault(name) is { IsStarting: true } || view.HubNodes.GetValueOrDefault(name) is { IsWell: false })
        > hub.AllMembers.Count;

    /// <summary>The listed members of other releases that do not vote, or are not well.</summary>
    public static List<string> Missing(SetSpec hub, ClusterView view) =>
        hub.AllMembers.FindAll(name => hub.OrdinalOf(name) is null && !(view.Members?.Contains(name) == true && IsWell(name, view)));

    /// <summary>What the replacement of a member's pod must wait for; null for nothing.</summary>
    public static string? BeforeStopping(Pod pod, NodeSet set, ClusterView view)
    {
        var (hub, members) = (set.Spec, view.Members ?? []);

        // The new pod could not find that member.
        if (Unlisted(hub, view).FirstOrDefault() is { } unlisted)
        {
            return $"{unlisted} to leave the hub, or to be in hub.spread again";
        }

        if (!hub.IsSpread)
        {
            return null;
        }

        // A node that runs at a new address cannot get well before this pod is replaced.
        var moved = Missing(hub, view)
            .FindAll(name => !pod.KnownAddresses.Contains(hub.Spread[name]) && view.Silent.GetValueOrDefault(name)?.IsStarting != false);
        var others = members.Where(name => name != pod.Name).Except(moved);
        if (others.FirstOrDefault(name => !IsWell(name, view) || view.HubNodes[name].Uptime < set.MinReady) is { } down)
        {
            return $"{down} to be ready";
        }

        return members.Count == 2 && moved.Count == 0 ? "the hub's third member" : null;
    }

    /// <summary>Without a spread, a member that a person has added from outside is not the operator's concern.</summary>
    private static IEnumerable<string> Unlisted(SetSpec hub, ClusterView view) => (view.Members ?? []).Except(hub.AllMembers)
        .Where(name => hub.IsSpread || hub.AllMembers.Exists(own => ListOf(own, view)?.Contains(name) == true));

    private static IReadOnlyList<string>? ListOf(string name, ClusterView view) => view.HubNodes.GetValueOrDefault(name)?.Configured;

    private static bool IsWell(string name, ClusterView view) =>
        view.HubNodes.GetValueOrDefault(name) is { IsWell: true } && !view.Silent.ContainsKey(name);
}
