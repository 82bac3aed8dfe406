using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>Stored by name: names are only added.</summary>
internal enum OrderKind
{
    /// <summary>Stages the keyspace, or changes its plan.</summary>
    Set,
    Off,
    Abort,

    /// <summary>Lets the change leave the present ring. Without an <see cref="OverrideKind"/>, it only approves the change.</summary>
    Next,
    Resume,
    Discard,
    Push,

    /// <summary>Discards a held change if exactly the listed keys are pending.</summary>
    DiscardListed,
}

/// <summary>
/// What a person sets aside with an order. It is stored by name. It is not an <see cref="OrderKind"/>, so that all members of a hub
/// can read the order during an upgrade.
/// </summary>
internal enum OverrideKind
{
    /// <summary>With <see cref="OrderKind.Next"/>: the rest of the bake, and all that the ring waits for.</summary>
    Bake,

    /// <summary>With <see cref="OrderKind.Next"/>: the doubts for which a ring waits after its bake.</summary>
    Doubts,

    /// <summary>With <see cref="OrderKind.Resume"/>: any collapse that the held or the running change causes.</summary>
    Collapse,
}

/// <summary>What a node can still store before it refuses new data.</summary>
internal sealed record NodeSpace(string Node, long Bytes);

/// <summary>The row <c>NAME/order</c>: what an operator wants. The hub deletes it, and answers in the <see cref="RolloutState"/>.</summary>
internal sealed record RolloutOrder(OrderKind Kind)
{
    public const int MaxPushedKeys = 100;

    /// <summary>Of <see cref="OrderKind.Set"/>.</summary>
    public RolloutPlan? Plan { get; init; }

    /// <summary>Of <see cref="OrderKind.Push"/>.</summary>
    public IReadOnlyList<PushedKey>? Keys { get; init; }

    /// <summary>The step of the running rollout that the sender has seen, so that a late order does not pass another one.</summary>
    public RingStep? Step { get; init; }

    public OverrideKind? Overrides { get; init; }

    /// <summary>Of <see cref="OrderKind.Next"/>: starts a change that is held because of its size.</summary>
    public bool InParts { get; init; }

    /// <summary>Of <see cref="OrderKind.Set"/>: the fullest node that would get the copies, if the sender knows it.</summary>
    public NodeSpace? Space { get; init; }

    /// <summary>Of <see cref="OrderKind.DiscardListed"/>, and optional for <see cref="OrderKind.Resume"/>.</summary>
    public PendingList? Listed { get; init; }

    /// <summary>In which it was sent, so that a restored hub does not carry it out again. A stored order may have none.</summary>
    public string? History { get; init; }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, RolloutJson.Default.RolloutOrder);

    /// <summary>Null for a row that is not an order.</summary>
    public static RolloutOrder? Read(ReadOnlySpan<byte> row)
    {
        try
        {
            return JsonSerializer.Deserialize(row, RolloutJson.Default.RolloutOrder);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
