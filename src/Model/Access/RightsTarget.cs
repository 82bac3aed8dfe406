using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>A keyspace as grants are compared with it. <see cref="RolloutPolicy.RightsOf"/> makes it.</summary>
/// <param name="Name">For a copy, the name of its staged keyspace.</param>
internal readonly record struct RightsTarget(string Name)
{
    /// <summary>
    /// The writers' keyspace of <see cref="Name"/>, if that is meant. A grant that ends in <c>.next</c> holds for it too.
    /// </summary>
    public string? Next { get; init; }

    /// <summary>Set for the keyspace of the rollouts, in which a reader of a whole staged keyspace may read its state.</summary>
    public RolloutPolicy? States { get; init; }

    public static implicit operator RightsTarget(string name) => new(name);

    public bool IsIn(AccessGrant grant) =>
        grant.IsFor(Name) || (Next is not null && grant.IsFor(Next) && RolloutNames.AsNext(grant.Pattern) is not null);

    /// <inheritdoc/>
    public override string ToString() => Next ?? Name;
}
