using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>One row of an import, while it is compared.</summary>
internal sealed record ImportRow : ListChange
{
    /// <summary>The hub counts a time to live from its commit, so a stored expiry is a little later than the one of the input.</summary>
    private static readonly TimeSpan CommitDelay = TimeSpan.FromSeconds(2);

    /// <summary>A stored expiry is earlier if the clock of the hub is behind ours. An input that is a whole second later is a change.</summary>
    private static readonly TimeSpan ClockLag = TimeSpan.FromSeconds(1);

    public ImportRow(Mutation mutation, long line)
        : base(mutation) => Line = line;

    /// <summary>The entry that the row was compared with; null if there is none, or if a hash has shown that it is equal.</summary>
    public Entry? Stored { get; private set; }

    /// <summary>True for a row of a table that has no column for the whole value, which is then an object or empty.</summary>
    public bool LacksValue { get; init; }

    public static ImportRow DeletionOf(Key key) => new(Mutation.Delete(key), long.MaxValue) { Outcome = RowOutcome.Deleted };

    public void CompareWith(Entry? stored)
    {
        (Stored, StoredBytes) = (stored, (int?)stored?.Length);
        Outcome = (IsPut, stored) switch
        {
            (false, null) => RowOutcome.Unchanged,
            (false, _) => RowOutcome.Deleted,
            (true, null) => RowOutcome.Added,
            _ when IsEqualTo(stored) => RowOutcome.Unchanged,
            _ => RowOutcome.Changed,
        };
    }

    /// <summary>A row with a time to live always differs, because that time starts again.</summary>
    private bool IsEqualTo(Entry stored) =>
        Mutation.TimeToLive is null
        && (Expires == stored.ExpiresAt || (stored.ExpiresAt - Expires is { } later && later > -ClockLag && later <= CommitDelay))
        && stored.HasValue(Mutation.Value.Span)
        && stored.Metadata.Span.SequenceEqual(Mutation.Metadata.Span);
}
