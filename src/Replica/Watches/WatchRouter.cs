using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Reads each new record of the change log once, and wakes only the watches that it concerns. It runs while watches wait.
///
/// Invariant: a watch is armed before it reads the log itself. Its own read then covers all that the router had scanned, and the router
/// all that follows, so no change falls between them. Whatever the router cannot rule out wakes the watch, which then reads for itself.
/// </summary>
internal sealed class WatchRouter(NodeStore store, WatchHandlerOptions options, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<KeyspaceId, PrefixIndex> _byKeyspace = [];
    private readonly HashSet<WaitingWatch> _all = [];
    private readonly List<WaitingWatch> _found = [];

    /// <summary>How far the log is scanned; null while the loop does not run.</summary>
    private StoreProgress? _scanned;

    private long _woken;

    /// <summary>How many watches it has woken.</summary>
    public long Woken => Volatile.Read(ref _woken);

    /// <summary>How far the log is scanned; none while no watch waits.</summary>
    public Revision Scanned => Volatile.Read(ref _scanned)?.Position.Revision ?? Revision.None;

    public WakeQueue Queue { get; } = new();

    /// <summary>Whether a keyspace is a copy of a staged one that this region does not read. Its watches may have to move.</summary>
    public Func<View, KeyspaceId, bool> IsOtherCopy { get; init; } = static (_, _) => false;

    /// <summary>The next change after a revision will wake the watch, once. Returns what was scanned since it was last armed.</summary>
    public Unchanged Arm(WaitingWatch watch, Revision after)
    {
        lock (_gate)
        {
            Disarm(watch, UpToScanned);
            watch.After = after;
            if (!watch.IsIndexed)
            {
                if (!_byKeyspace.TryGetValue(watch.Keyspace, out var index))
                {
                    _byKeyspace[watch.Keyspace] = index = new();
                }

                index.Add(watch);
                _all.Add(watch);
                watch.IsIndexed = true;
            }

            if (_scanned is null)
            {
                _scanned = store.Progress;

                // The loop outlives the request that starts it, and must not keep its trace.
                ThreadPool.UnsafeQueueUserWorkItem(static router => _ = router.RunAsync(), this, preferLocal: false);
            }

            return watch.Unchanged;
        }
    }

    /// <summary>Sets <see cref="WaitingWatch.Unchanged"/>, unless the watch was woken and has it already.</summary>
    public void Remove(WaitingWatch watch)
    {
        lock (_gate)
        {
            Disarm(watch, UpToScanned);
            if (!_all.Remove(watch))
            {
                return;
            }

            watch.IsIndexed = false;
            var index = _byKeyspace[watch.Keyspace];
            index.Remove(watch);
            if (index.IsEmpty)
            {
                _byKeyspace.Remove(watch.Keyspace);
            }
        }
    }

    private Unchanged UpToScanned => _scanned is null ? default : new(_scanned, _scanned.Position.Revision);

    private static void Disarm(WaitingWatch watch, Unchanged unchanged)
    {
        if (watch.After is not null)
        {
            (watch.After, watch.Unchanged) = (null, unchanged);
        }
    }

    /// <summary>Ends at the first change that finds no watch. In between it holds nothing of the store.</summary>
    private async Task RunAsync()
    {
        while (true)
        {
            var next = store.NextView;
            var (scanned, woken) = (_scanned!, Woken);
            lock (_gate)
            {
                if (_all.Count == 0 || options.Stopping.IsCancellationRequested)
                {
                    WakeAll(scanned: null);
                    return;
                }
            }

            Scan(scanned);
            if (Woken == woken && _scanned!.Position != scanned.Position)
            {
                // Many small writes that nobody follows are scanned together.
                await Task.Delay(options.Pace, time).ConfigureAwait(false);
            }

            await next.ConfigureAwait(false);
        }
    }

    private void Scan(StoreProgress scanned)
    {
        try
        {
            using var view = store.AcquireView();
            var isScanned = Unchanged.IsSameLog(scanned, view.Progress) && TryScan(view, scanned.Position.Revision);
            lock (_gate)
            {
                if (isScanned)
                {
                    _scanned = view.Progress;
                    return;
                }

                WakeAll(view.Progress);
            }
        }
        catch (Exception)
        {
            // Even a lack of memory must not end the router, which nothing would start again.
            // Each watch reads for itself, and reports the cause if it concerns it.
            lock (_gate)
            {
                WakeAll(store.Progress);
            }
        }
    }

    /// <summary>False if the log lacks some of the records, or has so many that each watch had better read its own keyspace.</summary>
    private bool TryScan(View view, Revision after)
    {
        var (last, progress) = (view.Position.Revision, view.Progress);
        if (last == after)
        {
            return true;
        }

        if (after.Next < progress.Oldest || last.Value - after.Value > options.MaxRecords)
        {
            return false;
        }

        var access = view.FindKeyspace(AccessPolicy.Keyspace)?.Id;
        var rollouts = view.FindKeyspace(RolloutNames.Keyspace)?.Id;
        var (records, chains) = (0L, new KeyspaceChains());
        using var log = view.OpenLog();
        for (var more = log.Seek(after.Next); more && log.Revision <= last; more = log.Next())
        {
            // A replica of some keyspaces has only their records.
            if (progress.Subscription.IsAll && log.Revision.Value != after.Value + ++records)
            {
                return false;
            }

            // Cursors move past the records of their keyspace without reading them, so these are checked as a watch would.
            var record = RecordView.Parse(log.Record);
            record = IsWatched(record.Header.Keyspace) ? chains.Check(view, log.Record, log.Revision) : record;
            lock (_gate)
            {
                Route(view, record, access, rollouts);
            }
        }

        return !progress.Subscription.IsAll || records == last.Value - after.Value;
    }

    private bool IsWatched(KeyspaceId keyspace)
    {
        lock (_gate)
        {
            return _byKeyspace.ContainsKey(keyspace);
        }
    }

    private void Route(View view, in RecordView record, KeyspaceId? access, KeyspaceId? rollouts)
    {
        var (keyspace, revision) = (record.Header.Keyspace, record.Header.Revision);
        if (keyspace == KeyspaceId.Catalog)
        {
            // The keyspace may be deleted, or the one with the access rights.
            var missing = _byKeyspace.Keys.Where(watched => watched != keyspace && view.FindKeyspace(watched) is null).ToHashSet();
            _found.AddRange(_all.Where(watch => missing.Contains(watch.Keyspace) || (access is null && watch.HasPrincipal)));
        }
        else if (keyspace == access)
        {
            _found.AddRange(_all.Where(static watch => watch.HasPrincipal));
        }
        else if (keyspace == rollouts)
        {
            _found.AddRange(_all.Where(watch => IsOtherCopy(view, watch.Keyspace)));
        }
        else if (record.IsBulk)
        {
            _byKeyspace.GetValueOrDefault(keyspace)?.Find(BulkManifest.Read(record.Manifest), _found);
        }

        WakeFound(view, revision);
        var mutations = new ByteReader(record.MutationBytes);
        var left = mutations.ReadCount(Limits.MaxMutations, "the number of mutations");
        for (; left > 0 && _byKeyspace.TryGetValue(keyspace, out var index); left--)
        {
            index.Find(MutationFormat.Read(ref mutations), _found);
            WakeFound(view, revision);
        }
    }

    private void WakeFound(View view, Revision revision)
    {
        foreach (var watch in _found)
        {
            if (watch.After is { } after && after < revision)
            {
                Wake(watch, new(view.Progress, new(revision.Value - 1)), _found.Count);
            }
        }

        _found.Clear();
    }

    /// <summary>The watches keep what was scanned before: they need not read it, and the log may no longer have it.</summary>
    private void WakeAll(StoreProgress? scanned)
    {
        foreach (var watch in _all)
        {
            if (watch.After is not null)
            {
                Wake(watch, UpToScanned, _all.Count);
            }
        }

        _found.Clear();
        _scanned = scanned;
    }

    /// <param name="together">About how many watches are woken with it.</param>
    private void Wake(WaitingWatch watch, Unchanged unchanged, int together)
    {
        Disarm(watch, unchanged);
        _woken++;
        if (together > WakeQueue.BatchSize)
        {
            Queue.Add(watch);
        }
        else
        {
            watch.Wake();
        }
    }
}
