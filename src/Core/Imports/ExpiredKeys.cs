using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Counts the keys whose last row in an import has expired.</summary>
/// <param name="isLive">True if rows are written while later ones are compared.</param>
internal sealed class ExpiredKeys(bool isLive)
{
    private readonly KeyDigests<State> _keys = new();

    private readonly record struct State(bool WasStored, bool IsExpired);

    /// <summary>All such keys. A live input may never end, so its other keys than the <see cref="Stored"/> ones are left out.</summary>
    public long Count { get; private set; }

    /// <summary>Those that were stored before the run, or may have been. These are the deletions that limits count.</summary>
    public long Stored { get; private set; }

    /// <summary>For a row that has been compared.</summary>
    /// <param name="start">The revision before the run; null if it is not known.</param>
    public void Add(ImportRow row, Revision? start)
    {
        if (row is { IsPut: false, IsOrdered: true })
        {
            return;
        }

        State earlier = default;
        var isKnown = _keys.Count > 0 && _keys.TryGet(row.Key.Span, out earlier);
        var wasStored = isKnown
            ? earlier.WasStored
            : row.Outcome is RowOutcome.Changed or RowOutcome.Deleted && !(isLive && row.Stored?.Revision > start);

        // After a live input has changed a key, the revision no longer shows that the key is older than the run.
        if (isKnown || (isLive ? wasStored : !row.IsPut))
        {
            var change = (row.IsPut ? 0 : 1) - (earlier.IsExpired ? 1 : 0);
            (Count, Stored) = (Count + change, Stored + (wasStored ? change : 0));
            if (isKnown || _keys.Count < KeyDigests<State>.MaxKeys)
            {
                _keys.Set(row.Key.Span, new(wasStored, !row.IsPut));
            }
        }
    }
}
