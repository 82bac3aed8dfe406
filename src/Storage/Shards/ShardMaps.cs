using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>The <see cref="ShardMap"/> of a store's Views; the table is parsed only when it has changed. Safe for concurrent use.</summary>
/// <param name="region">Null for a store that keeps every value.</param>
internal sealed class ShardMaps(RegionName? region, NodeId node)
{
    private readonly ShardMap _none = new(ShardTable.None, node, Revision.None);
    private volatile Known? _known;
    private bool _hasStrayStub;

    private sealed record Known(LogPosition Position, Subscription Subscription, ShardMap Map);

    /// <summary>That of a recent View.</summary>
    public ShardMap Recent => _known?.Map ?? _none;

    /// <summary>The scrub has found a stub whose value the node is to keep.</summary>
    public void ReportStrayStub() => Volatile.Write(ref _hasStrayStub, true);

    /// <summary>True once after each <see cref="ReportStrayStub"/>.</summary>
    public bool TakeStrayStub() => Interlocked.Exchange(ref _hasStrayStub, false);

    public ShardMap Of(View view)
    {
        if (region is not { } name)
        {
            return _none;
        }

        // A revision names a row only within one history.
        var known = _known is { } last && last.Position.History == view.Position.History ? last : null;
        if (known is not null && known.Position == view.Position && ReferenceEquals(known.Subscription, view.Progress.Subscription))
        {
            return known.Map;
        }

        var map = ShardMap.Read(view, name, node, known?.Map);
        _known = new(view.Position, view.Progress.Subscription, map);
        return map;
    }
}
