using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Says why the order of an operator cannot be carried out. It trusts nothing in the order.</summary>
internal static class RolloutOrders
{
    /// <summary>Null if it can.</summary>
    public static string? RefusalOf(string name, RolloutFacts facts)
    {
        var state = facts.State;
        return facts.Order switch
        {
            null => "The hub cannot read the order. Use qs in the version of the hub.",
            { Kind: OrderKind.Set, Plan: var plan } => plan is null ? "The order has no rings." : plan.Problem() ?? RefusalOfSet(name, plan, facts),
            _ when state.Phase == RolloutPhase.Off => $"Keyspace '{name}' is not staged. See 'qs rollout set'.",
            { Kind: OrderKind.Abort } when state.Phase == RolloutPhase.Idle && facts.NextSequence == state.NextSequence =>
                $"No rollout of '{name}' is running. Undo a change that has passed all rings in '{RolloutNames.Next(name)}', "
                + $"and run 'qs rollout push {name} KEY' if it cannot wait.",
            { Kind: OrderKind.Off } when state.Ring > 0 => Running(name),
            { Kind: OrderKind.Next, InParts: true } when state.Phase == RolloutPhase.Held => null,
            { Kind: OrderKind.Next } when state.Phase == RolloutPhase.Held => $"Keyspace '{name}' is held. Run 'qs rollout resume {name}' first.",
            { Kind: OrderKind.Next } when state.Phase != RolloutPhase.Baking => $"No rollout of '{name}' is running.",
            { Kind: OrderKind.Next, Step: var step } when step != state.Steps[^1] => $"The rollout has moved on, and is in ring {state.Ring} now.",
            { Kind: OrderKind.Push, Keys: var keys } when !AreValid(keys) => $"Name 1 to {RolloutOrder.MaxPushedKeys} different keys.",
            { Kind: var kind } => Enum.IsDefined(kind) ? null : "The hub does not know the order.",
        };
    }

    private static string? RefusalOfSet(string name, RolloutPlan plan, RolloutFacts facts)
    {
        if (name.StartsWith("quicksilver.", StringComparison.Ordinal))
        {
            return $"Keyspace '{name}' belongs to Quicksilver, and cannot be staged.";
        }

        if (name.Length > RolloutNames.MaxLength)
        {
            return $"The name of a staged keyspace has at most {RolloutNames.MaxLength} characters.";
        }

        if ((RolloutNames.AsNext(name) ?? RolloutNames.AsStable(name) ?? RolloutNames.AsRing(name)?.Staged) is { } other)
        {
            return $"The name '{name}' would belong to the staged keyspace '{other}'. Stage that one, or choose another name.";
        }

        if (facts.State.Ring > 0)
        {
            return Running(name);
        }

        var present = facts.State.Plan?.Rings.Count ?? 0;
        var wanted = Enumerable.Range(1, plan.Rings.Count).Skip(present).Select(ring => RolloutNames.Ring(name, ring));
        string[] others = present == 0 ? [RolloutNames.Next(name), RolloutNames.Stable(name)] : [];
        if (others.Concat(wanted).FirstOrDefault(facts.Exists) is { } taken)
        {
            return $"Staging needs the name '{taken}', which a keyspace has. Move its keys elsewhere, and delete it.";
        }

        return facts.Exists(name) ? null : $"Keyspace '{name}' does not exist.";
    }

    private static string Running(string name) =>
        $"A rollout of '{name}' is running. Run 'qs rollout wait {name}' or 'qs rollout abort {name}' first.";

    private static bool AreValid(IReadOnlyList<PushedKey?>? keys) => keys is { Count: > 0 and <= RolloutOrder.MaxPushedKeys }
        && keys.All(key => key is { Key.Length: > 0 and <= Limits.MaxKeyBytes } && !ValueKeys.Include(key.Key))
        && keys.DistinctBy(key => Key.From(key!.Key)).Count() == keys.Count;
}
