using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>The <see cref="ShardMap"/> of a store's Views; the table is parsed only when it has changed. Safe for concurrent use.</summary>
/// <param name="region">Null for a store that keeps every value.</param>
internal sealed class ShardMaps(RegionName? region, NodeId node)
{
    private readonly ShardMap _none = new(ShardTable.None, node, Revision.None);
    private volatile Known? _known;
    private volatile ShardMap? _recent;
    private Stored? _early;
    private bool _hasStrayStub;

    private sealed record Known(LogPosition Position, Subscription Subscription, ShardMap Map);

    private sealed record Stored(EarlyTable? Table);

    /// <summary>That of a recent View.</summary>
    public ShardMap Recent => _recent ?? _none;

    /// <summary>The scrub has found a stub whose value the node is to keep.</summary>
    public void ReportStrayStub() => Volatile.Write(ref _hasStrayStub, true);

    /// <summary>True once after each <see cref="ReportStrayStub"/>.</summary>
    public bool TakeStrayStub() => Interlocked.Exchange(ref _hasStrayStub, false);

    /// <summary>What the node follows: the table of the View, or an <see cref="EarlyTable"/>.</summary>
    public ShardMap Of(View view)
    {
        if (region is null)
        {
            return _none;
        }

        var applied = AppliedIn(view);
        var map = (Volatile.Read(ref _early) ?? Load(view)).Table?.MapIn(view, applied) ?? applied;
        if (_recent != map)
        {
            _recent = map;
        }

        return map;
    }

    private Stored Load(View view)
    {
        using var row = Pinned.Get(view.Database, view.ReadOptions, ColumnFamily.Meta, StorageKeys.EarlyShards);
        var stored = new Stored(row.Found ? EarlyTable.Read(row.Bytes, node) : null);
        return Interlocked.CompareExchange(ref _early, stored, null) ?? stored;
    }

    /// <summary>
    /// Follows a table from now on, also after a restart. Does nothing if the store has reached its position, or if it would
    /// change nothing. Throws <see cref="StorageException"/>.
    /// </summary>
    public void FollowEarly(NodeStore store, LogPosition at, ShardTable table)
    {
        lock (store.Writing)
        {
            store.ThrowIfFailed();
            using var view = store.AcquireView();
            var map = Of(view);
            if (at.History != view.Position.History || at.Revision <= view.Position.Revision || at.Revision <= map.Revision)
            {
                return;
            }

            // One that frees nothing is only needed to end one that does.
            if (new ShardMap(table, node, at.Revision).KeepsAll && (map.KeepsAll || map == AppliedIn(view)))
            {
                return;
            }

            // Invariant: the mark of the last pass ends before a value is dropped that its table keeps.
            var early = new EarlyTable(at.History, view.Progress.FullCopies, at.Revision, table, node);
            var batch = new WriteBatchBuilder();
            batch.Put(view.Database.FamilyId(ColumnFamily.Meta), StorageKeys.EarlyShards, early.ToBytes());
            StorageKeys.SettledShards.CopyTo(batch.Delete(view.Database.FamilyId(ColumnFamily.Meta), StorageKeys.SettledShards.Length));
            StorageKeys.CheckedShards.CopyTo(batch.Delete(view.Database.FamilyId(ColumnFamily.Meta), StorageKeys.CheckedShards.Length));
            store.WriteAndPublish(batch, view.Progress);
            Volatile.Write(ref _early, new(early));
        }
    }

    /// <summary>The table that is a row of the View.</summary>
    public ShardMap AppliedIn(View view)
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
