using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;

namespace Quicksilver.Replica;

/// <summary>What one step of the <see cref="ShardMover"/> has done.</summary>
internal enum MoveResult
{
    /// <summary>Nothing is to do until the table changes.</summary>
    Idle = 0,

    /// <summary>There is more to do at once.</summary>
    Working = 1,

    /// <summary>A pass has ended with stubs left. The next one should wait a little.</summary>
    Blocked = 2,
}

/// <summary>
/// Makes the rows of a node agree with the shard table: it fetches the values that the node is to keep, and replaces the others by stubs. After a restart
/// it resumes its pass. One thread takes the steps (<see cref="ShardDriver"/>); any may read the status.
/// </summary>
internal sealed class ShardMover(ValueResolver resolver, EarlyShards early)
{
    /// <summary>Stubs are writes too, and one that fails stops the store. This is enough for the memtables and their logs.</summary>
    private const long MinBytesToDrop = 32L << 20;

    private const int StepsPerMark = 16;

    private readonly NodeStore _store = resolver.Store;
    private readonly Forecast _forecast = new(resolver.Time);
    private bool _isFirstPass = true;
    private long _steps;
    private long _secondsLeft = -1;
    private volatile Known _known = new(null, null, [], IsSettled: false);
    private volatile string? _problem;
    private ShardPass? _pass;
    private HashSet<int> _left = [];
    private long _leftValues;

    // Of a pass for an early table: values that were not dropped because the hub has newer ones, and why the pass has to be repeated.
    private long _replacedValues;
    private string? _hindrance;
    private ShardGoal? _endedEarly;
    private long _movedBytes;
    private double _progress;
    private ulong _estimatedRows;

    // A pass or a process that ended between dropping values and compacting has left their space in use.
    private bool _mayHaveGarbage = resolver.Store.Progress.HasStubs;

    /// <param name="Incomplete">The slots in which the node may lack values that it is to keep.</param>
    private sealed record Known(ShardGoal? Goal, ShardMap? Map, HashSet<int> Incomplete, bool IsSettled);

    /// <summary>About the most that one step reads or fetches.</summary>
    public int StepBytes { get; init; } = Limits.MaxBatchBytes;

    /// <summary>Why the last pass did not settle; null if it did.</summary>
    public string? Problem => _problem;

    public ShardStatus Status
    {
        get
        {
            using var view = _store.AcquireView();
            var map = _store.Shards.Of(view);
            var goal = ShardGoal.Of(view, map);
            var (known, applied) = (_known, _store.Shards.AppliedIn(view));
            var layout = applied.Table.Current;
            ushort[] owned = [.. layout.ShardsOf(map.Node).Select(shard => (ushort)shard)];
            var incomplete = Suspected(known, map, goal);
            if (map.IsEarly)
            {
                // Others must not count on what this node drops, nor on a table whose values it has not replicated yet.
                incomplete = [.. incomplete, .. Enumerable.Range(0, Limits.SlotCount).Where(slot => !map.Keeps(slot))];
            }

            return new(
                applied.Revision, layout.ShardCount, layout.ShardCount == 0 ? 0 : layout.Owners.Min(owners => owners.Count), owned,
                Array.FindAll(owned, shard => IsComplete(incomplete, layout, shard)), known.Goal == goal && known.IsSettled)
            {
                IsMoving = applied.Table.Next is not null, IsCacheOnly = layout.IsCacheOnly,
                Progress = known.Goal == goal ? Volatile.Read(ref _progress) : 0,
                Left = known.Goal == goal && !known.IsSettled && Volatile.Read(ref _secondsLeft) is >= 0 and var left ? TimeSpan.FromSeconds(left) : null,
                MovedBytes = Volatile.Read(ref _movedBytes), CacheBytes = _store.Cache.Bytes, CacheMaxBytes = _store.Cache.MaxBytes, Values = resolver.Counts.Sources,
                Owners = [.. layout.Nodes], NextOwners = map.Table.Next?.Nodes.ToArray(),
                Problem = _problem ?? (_store.Cache.Problem is { } cache ? $"it cannot use its cache: {cache}" : null),
            };
        }
    }

    public bool IsComplete(ShardLayout layout, int shard) => IsComplete(_known.Incomplete, layout, shard);

    private static bool IsComplete(HashSet<int> incomplete, ShardLayout layout, int shard) => !incomplete.Any(slot => layout.ShardOf(new((ushort)slot)) == shard);

    private (ShardMap Map, ShardGoal Goal, bool HasStubs) Look()
    {
        using var view = _store.AcquireView();
        var map = _store.Shards.Of(view);
        return (map, ShardGoal.Of(view, map), view.Progress.HasStubs);
    }

    /// <summary>Before a pass has told: a slot is complete if it was so under the table before, and no rows have come by a snapshot since.</summary>
    private HashSet<int> Suspected(Known known, ShardMap map, ShardGoal goal)
    {
        if (known.Goal == goal)
        {
            return known.Incomplete;
        }

        var before = known.Goal is { } last && (last with { Table = goal.Table, Inheriting = goal.Inheriting }) == goal ? known.Map : null;
        return !_store.Progress.HasStubs || ShardPass.IsSettled(_store, goal)
            ? []
            : [.. Enumerable.Range(0, Limits.SlotCount).Where(slot => map.Keeps(slot) && (before?.Keeps(slot) != true || known.Incomplete.Contains(slot)))];
    }

    /// <summary>
    /// A node that is low on disk applies nothing, so it has to ask for the table that would free space. Throws
    /// <see cref="StorageException"/>.
    /// </summary>
    public Task AskForTableAsync(CancellationToken cancellation) =>
        _store.Disk.Room != DiskRoom.Enough && CanDrop ? early.AskForTableAsync(cancellation) : Task.CompletedTask;

    private bool CanDrop => _store.Disk.FreeBytes >= Math.Min(MinBytesToDrop, _store.Disk.MinFreeBytes / 4);

    /// <summary>Throws <see cref="StorageException"/>.</summary>
    public async ValueTask<MoveResult> StepAsync(CancellationToken cancellation)
    {
        var (map, goal, hasStubs) = Look();
        var isRecheck = _store.Shards.TakeStrayStub();
        if (_known.Goal != goal || (isRecheck && _known.IsSettled))
        {
            // Without a table and without stubs there is nothing to write, so the store keeps its format.
            var isSettled = map.Problem is null && ((map.Revision == Revision.None && !hasStubs) || (!isRecheck && ShardPass.IsSettled(_store, goal)));
            (_known, _pass) = (new(goal, map, Suspected(_known, map, goal), isSettled), null);
            _mayHaveGarbage &= !isSettled;
            _problem = map.Problem is null ? null : $"it cannot read the shard table of its region: {map.Problem}. Upgrade the node, or write the table again with qs region shard set";
            Volatile.Write(ref _progress, isSettled ? 1 : 0);
            if (isSettled && map.KeepsAll)
            {
                // A snapshot without stubs, or the end of the process, has come before a pass could delete it.
                _store.Cache.Delete();
            }
        }

        if (_known.IsSettled || map.Problem is not null || _endedEarly == goal)
        {
            return MoveResult.Idle;
        }

        if (_pass is null)
        {
            (_pass, _left, _leftValues, _replacedValues, _hindrance) = (new(_store, map, goal), [], 0, 0, null);
            if (_isFirstPass && !isRecheck)
            {
                _pass.Resume();
            }

            _isFirstPass = false;
            _pass.Mark(agree: _pass.Rows > 0);
        }

        // A step that throws has moved past rows that it has not corrected, so its pass must not go on.
        var pass = _pass;
        _pass = null;
        var (rows, position) = Walk(pass);
        if (rows is null)
        {
            return End(pass, map, cancellation);
        }

        if (map.IsEarly && rows.ToStub.Count > 0)
        {
            rows = rows with { ToStub = await ConfirmAsync(rows, cancellation).ConfigureAwait(false) };
        }

        await MoveAsync(pass, rows, position, cancellation).ConfigureAwait(false);
        _mayHaveGarbage |= pass.DroppedBytes > 0;
        if (_mayHaveGarbage)
        {
            pass.Compact(isEnd: false, cancellation);
        }

        if (++_steps % StepsPerMark == 0 && _leftValues == 0)
        {
            pass.Mark(agree: true);
        }

        _pass = pass;
        return MoveResult.Working;
    }

    /// <summary>
    /// Invariant: a node that has not reached the table drops only values that the hub has. The owners are ahead of it, so it
    /// may have the only copy of a value that was replaced.
    /// </summary>
    private async Task<List<WantedValue>> ConfirmAsync(MisplacedRows rows, CancellationToken cancellation)
    {
        _hindrance ??= CanDrop ? null : "its disk is too full to drop values. Free disk space";
        if (_hindrance is null && await early.ConfirmAsync(rows.Keyspace, rows.ToStub, cancellation).ConfigureAwait(false) is { } confirmed)
        {
            _replacedValues += rows.ToStub.Count - confirmed.Count;
            return confirmed;
        }

        _hindrance ??= "it drops values only if the hub has them, and cannot reach the hub. It goes on trying";
        return [];
    }

    private (MisplacedRows? Rows, LogPosition Position) Walk(ShardPass pass)
    {
        using var view = _store.AcquireView();
        _estimatedRows = pass.Rows == 0 || _estimatedRows == 0 ? view.Database.Property(ColumnFamily.Data, "rocksdb.estimate-num-keys") : _estimatedRows;
        Volatile.Write(ref _progress, Math.Min(0.99, pass.Rows / Math.Max(1.0, _estimatedRows)));
        Volatile.Write(ref _secondsLeft, (long?)_forecast.Left(_progress)?.TotalSeconds ?? -1);
        return (pass.Step(view, StepBytes), view.Position);
    }

    private async Task MoveAsync(ShardPass pass, MisplacedRows rows, LogPosition position, CancellationToken cancellation)
    {
        if (rows.ToFill.Count + rows.ToStub.Count == 0)
        {
            return;
        }

        var fetch = new ValueFetch(rows.Keyspace, rows.ToFill, position);
        if (rows.ToFill.Count > 0 && _store.Disk.Room == DiskRoom.Enough)
        {
            await resolver.FetchAsync(fetch).WaitAsync(cancellation).ConfigureAwait(false);

            // A node that is cut off may have the only copy in its cache.
            foreach (var i in fetch.Missing())
            {
                fetch.Values[i] = _store.Cache.Find(rows.Keyspace, rows.ToFill[i].Key.Span, rows.ToFill[i].Stub);
            }
        }

        var left = pass.Write(rows, fetch.Values);
        Interlocked.Add(ref _movedBytes, fetch.Values.Sum(value => value?.Length ?? 0));
        _leftValues += left.Count;
        _left.UnionWith(left.Select(wanted => (int)SlotId.Of(rows.Keyspace, wanted.Key.Span).Value));
        if (!_left.IsSubsetOf(_known.Incomplete))
        {
            _known = _known with { Incomplete = [.. _known.Incomplete, .. _left] };
        }
    }

    private MoveResult End(ShardPass pass, ShardMap map, CancellationToken cancellation)
    {
        _known = _known with { Incomplete = _left };
        if (_mayHaveGarbage)
        {
            pass.Compact(isEnd: true, cancellation);
            _mayHaveGarbage = false;
        }

        if (_leftValues > 0)
        {
            _problem = _store.Disk.Room != DiskRoom.Enough
                ? $"it has no room for {_leftValues} values that it is to keep. Free disk space, or give the region more owners"
                : $"it lacks {_leftValues} values that it is to keep, and neither another owner nor the upstream supplies them. It goes on trying";
            return MoveResult.Blocked;
        }

        if (map.IsEarly)
        {
            return EndEarly(pass);
        }

        pass.Mark(agree: false);
        if (pass.TrySettle())
        {
            (_known, _problem) = (_known with { Goal = pass.Goal with { LastChange = null }, IsSettled = true }, null);
            Volatile.Write(ref _progress, 1);
            if (map.KeepsAll)
            {
                _store.Cache.Delete();
            }
        }

        return MoveResult.Working;
    }

    /// <summary>
    /// Does not settle: values that the node is to keep are still to come. Another pass follows when it has reached the table.
    /// </summary>
    private MoveResult EndEarly(ShardPass pass)
    {
        _problem = _hindrance;
        if (_hindrance is not null)
        {
            return MoveResult.Blocked;
        }

        _endedEarly = pass.Goal;
        if (_replacedValues > 0 && _store.Disk.Room != DiskRoom.Enough)
        {
            _problem = $"it keeps {_replacedValues} values that were replaced or deleted since it stopped replicating, "
                + "because it may have their last copy. If it stays low on disk, free disk space, or start it with an empty data directory";
        }

        return MoveResult.Idle;
    }
}
