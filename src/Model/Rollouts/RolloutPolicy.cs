using System.Collections.Immutable;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Which keyspaces are staged: the rows of <see cref="Keyspace"/>. Immutable.</summary>
internal sealed class RolloutPolicy : IRowPolicy<RolloutPolicy>
{
    /// <summary>By each of its names.</summary>
    private readonly ImmutableDictionary<string, StagedKeyspace> _staged;

    /// <summary>The kinds of the orders that wait, by keyspace. Null for an order that cannot be read.</summary>
    private readonly ImmutableDictionary<string, OrderKind?> _ordered;

    private RolloutPolicy(
        ImmutableDictionary<string, StagedKeyspace> staged, ImmutableDictionary<string, OrderKind?> ordered, TimeCorrections times) =>
        (_staged, _ordered, Corrections) = (staged, ordered, times);

    /// <inheritdoc/>
    public static KeyspaceName Keyspace => RolloutNames.Keyspace;

    /// <inheritdoc/>
    public static RolloutPolicy Empty { get; } =
        new(ImmutableDictionary<string, StagedKeyspace>.Empty, ImmutableDictionary<string, OrderKind?>.Empty, TimeCorrections.None);

    /// <summary>Their row is in the same keyspace.</summary>
    public TimeCorrections Corrections { get; }

    public IEnumerable<StagedKeyspace> Staged => _staged.Where(named => named.Key == named.Value.Name).Select(named => named.Value);

    /// <summary>The keyspaces that are staged, or have an order.</summary>
    public IEnumerable<string> InUse => Staged.Select(staged => staged.Name).Union(_ordered.Keys);

    public bool HasOrder(string name) => _ordered.ContainsKey(name);

    public bool HasOrder(string name, OrderKind kind) => _ordered.GetValueOrDefault(name) == kind;

    /// <summary>The staged keyspace that a name belongs to: its own, that of its writers, or that of a ring. Null for any other.</summary>
    public StagedKeyspace? Find(string name) => _staged.IsEmpty ? null : _staged.GetValueOrDefault(name);

    /// <summary>The keyspace whose rights and shards a keyspace has: for a copy the staged one, and otherwise itself.</summary>
    public string OriginOf(string name)
    {
        var staged = Find(name);

        // A ring that a new plan lacks still has the data until it is deleted.
        if (staged is null && !_staged.IsEmpty && RolloutNames.AsRing(name) is var (of, ring)
            && Find(of) is { } former && former.Name == of && ring <= former.State.FormerRings)
        {
            staged = former;
        }

        return staged is { State.CopiesInherit: true } ? staged.Name : name;
    }

    /// <summary>What the grants to a keyspace are compared with.</summary>
    public RightsTarget RightsOf(string name) => Find(name) switch
    {
        null when name == Keyspace.Value => new(name) { States = this },
        { } staged when name == staged.Next => new(OriginOf(name)) { Next = name },

        // Rings have the rights of their keyspace at every feature level.
        { } staged => new(staged.Name),
        null => new(OriginOf(name)),
    };

    public RolloutPolicy WithPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (Ascii.Equals(key, TimeCorrections.RowKey))
        {
            return new(_staged, _ordered, TimeCorrections.Parse(Encoding.Latin1.GetString(value)));
        }

        if (NameOf(key, RolloutNames.OrderSuffix) is { } ordered)
        {
            return new(_staged, _ordered.SetItem(ordered, RolloutOrder.Read(value)?.Kind), Corrections);
        }

        var without = WithDelete(key);
        if (NameOf(key, RolloutNames.StateSuffix) is not { } name || name.Length > RolloutNames.MaxLength
            || RolloutState.Read(value) is not { Phase: not RolloutPhase.Off } state)
        {
            return without;
        }

        var staged = new StagedKeyspace(name, state);
        return new(without._staged.SetItems(staged.AllNames.Select(one => KeyValuePair.Create(one, staged))), _ordered, Corrections);
    }

    public RolloutPolicy WithDelete(ReadOnlySpan<byte> key)
    {
        if (NameOf(key, RolloutNames.OrderSuffix) is { } ordered)
        {
            return new(_staged, _ordered.Remove(ordered), Corrections);
        }

        return NameOf(key, RolloutNames.StateSuffix) is { } name && Find(name) is { } staged && staged.Name == name
            ? new(_staged.RemoveRange(staged.AllNames), _ordered, Corrections)
            : this;
    }

    public RolloutPolicy WithDeletedPrefix(ReadOnlySpan<byte> prefix)
    {
        var text = Encoding.Latin1.GetString(prefix);
        return InUse.SelectMany(name => new[] { name + RolloutNames.StateSuffix, name + RolloutNames.OrderSuffix })
            .Where(key => key.StartsWith(text, StringComparison.Ordinal))
            .Aggregate(this, (policy, key) => policy.WithDelete(Encoding.Latin1.GetBytes(key)));
    }

    /// <summary>The keyspace that a row is about; null if its key has another form.</summary>
    public static string? NameOf(ReadOnlySpan<byte> key, string suffix) =>
        RolloutNames.Without(Encoding.Latin1.GetString(key), suffix) is { } name && Names.IsValid(name) ? name : null;
}
