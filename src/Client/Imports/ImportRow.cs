using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>One row of an import.</summary>
/// <param name="Line">Its place in the input, at which an import can be resumed.</param>
internal sealed record ImportRow(Mutation Mutation, long Line)
{
    /// <summary>The hub counts a time to live from its commit, so a stored expiry is a little later than the one of the input.</summary>
    private static readonly TimeSpan ExpiryTolerance = TimeSpan.FromSeconds(2);

    /// <summary>A fixed end of the key, in place of the mutation's time to live.</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <summary>True if the row must not be committed before the rows that precede it.</summary>
    public bool IsOrdered { get; init; }

    /// <summary>Is set when the row has been compared.</summary>
    public RowOutcome Outcome { get; set; }

    /// <summary>The revision of the entry that the row was compared with.</summary>
    public Revision StoredAt { get; private set; }

    public Key Key => Mutation.Key;

    public bool IsPut => Mutation.Kind is MutationKind.Put or MutationKind.PutExpiring;

    public int Bytes => Mutation.Key.Span.Length + Mutation.Value.Length + Mutation.Metadata.Length;

    public static ImportRow DeletionOf(Key key) => new(Mutation.Delete(key), long.MaxValue) { Outcome = RowOutcome.Deleted };

    public void CompareWith(Entry? stored)
    {
        StoredAt = stored?.Revision ?? Revision.None;
        Outcome = (IsPut, stored) switch
        {
            (false, null) => RowOutcome.Unchanged,
            (false, _) => RowOutcome.Deleted,
            (true, null) => RowOutcome.Added,
            _ when IsEqualTo(stored) => RowOutcome.Unchanged,
            _ => RowOutcome.Changed,
        };
    }

    /// <summary>A fixed end becomes the time that is left, within the limits of a time to live.</summary>
    public Mutation ToMutation(TimeProvider time)
    {
        if (Expires is not { } expires)
        {
            return Mutation;
        }

        var left = Math.Clamp((expires - time.GetUtcNow()).TotalMilliseconds, 1, Limits.MaxTimeToLive.TotalMilliseconds);
        return Mutation.Put(Key, Mutation.Value, Mutation.Metadata, TimeSpan.FromMilliseconds(left));
    }

    /// <summary>A row with a time to live always differs, because that time starts again.</summary>
    private bool IsEqualTo(Entry stored) =>
        Mutation.TimeToLive is null
        && (Expires == stored.ExpiresAt || (stored.ExpiresAt > Expires && stored.ExpiresAt - Expires <= ExpiryTolerance))
        && stored.HasValue(Mutation.Value.Span)
        && stored.Metadata.Span.SequenceEqual(Mutation.Metadata.Span);
}
