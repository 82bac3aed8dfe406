using Quicksilver.Model;

namespace Quicksilver.Core;

/// <param name="Hash">Of the content that the change gave it, shortened.</param>
internal sealed record RejectedKey(byte[] Key, int Hash)
{
    public Rewrite Compare(ulong stable, ulong next) => Rewrite.Of(Model.Key.From(Key), stable, next, ContentHash.Shorten(next) == Hash);
}

/// <summary>The changed keys that the failed applications read.</summary>
/// <param name="IsWhole">False if there are more.</param>
/// <param name="HasOthers">True if the change also has keys that these applications do not read.</param>
internal sealed record RejectedChange(IReadOnlyList<RejectedKey> Keys, bool IsWhole, bool HasOthers = false)
{
    /// <summary>True if a collapse or a new kind of exception has taken it back, which a person can accept.</summary>
    public bool HasCollapsed { get; init; }

    /// <summary>Of all keys of the change, as <see cref="RolloutState.AcceptedDigest"/>. A stored state may lack it.</summary>
    public int? Digest { get; init; }
}
