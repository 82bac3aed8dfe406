using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>A keyspace with rings. Safe for concurrent use.</summary>
internal sealed class StagedKeyspace(string name, RolloutState state)
{
    /// <summary>A node nearly always asks for its own region.</summary>
    private volatile Resolved? _last;

    private sealed record Resolved(string Region, KeyspaceName Keyspace);

    public string Name => name;

    public RolloutState State => state;

    public string Next { get; } = RolloutNames.Next(name);

    public string Stable { get; } = RolloutNames.Stable(name);

    /// <summary>In <see cref="RolloutNames.Keyspace"/>.</summary>
    public Key StateKey { get; } = Key.From(name + RolloutNames.StateSuffix);

    public IEnumerable<string> AllNames =>
        [name, Next, Stable, .. Enumerable.Range(1, state.Plan!.Rings.Count).Select(ring => RolloutNames.Ring(name, ring))];

    /// <summary>What the readers of a region get: its ring, or the staged keyspace itself.</summary>
    public KeyspaceName For(string region)
    {
        if (_last is not { } last || last.Region != region)
        {
            var keyspace = state.Plan!.RingOf(region) is { } ring && ring <= state.ServedRings ? RolloutNames.Ring(name, ring) : name;
            _last = last = new(region, KeyspaceName.Parse(keyspace));
        }

        return last.Keyspace;
    }
}
