using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>How a read needs the values behind stubs.</summary>
/// <param name="IsScan">True if they enter the cache only as far as <see cref="CacheAdmission"/> allows, and never the row cache.</param>
/// <param name="MayDefer">As <see cref="GetManyRequest.MayDefer"/>.</param>
/// <param name="Hops">As <see cref="GetManyRequest.Hops"/>.</param>
internal readonly record struct ValueNeed(KeyspaceId Keyspace, bool IsScan = false, bool MayDefer = false, byte Hops = 0);

/// <summary>
/// One read on a node with stubs. The read runs against a View and notes the values that it lacks. These are fetched without holding the View, and the read runs
/// again, against the View that is current then. So each answer is of one View, whose rights were judged. For one thread at a time.
/// </summary>
internal sealed class StubRead(ValueResolver resolver, ValueNeed need)
{
    /// <summary>How long the callers of a merged read wait for values that only some of them need.</summary>
    public static readonly TimeSpan DeferAfter = TimeSpan.FromMilliseconds(5);

    /// <summary>A further fetch is needed only if the cache or the change log has lost a value between two runs.</summary>
    private const int MaxFetches = 4;

    private List<WantedValue>? _missing;

    // Null for a value that no source had.
    private Dictionary<WantedValue, byte[]?>? _known;
    private LogPosition _position;
    private int _fetches;
    private int _runs;
    private bool _wasOverloaded;
    private bool _isWorthRetry;
    private bool _fillsCache = !need.IsScan;

    /// <summary>True if the last run lacked values, so that its result is not an answer.</summary>
    public bool HasMissing => _missing is not null;

    public bool IsFirstRun => _runs == 1;

    /// <summary>True if a page of a scan should end before a value that is missing: its rows have changed between runs more than once.</summary>
    public bool IsImpatient => _fetches >= MaxFetches - 1;

    /// <summary>Runs the read against a View.</summary>
    public TAnswer Run<TAnswer>(View view, Func<View, StubRead?, TAnswer> read)
    {
        (_position, _missing) = (view.Position, null);
        _runs++;
        var answer = read(view, this);
        if (_missing is not { } missing || _fetches == 0)
        {
            return answer;
        }

        // What has changed since the first run is in the change log of this very View, so a busy key cannot starve the read.
        var fetch = NewFetch(missing);
        LocalValues.FindInLog(view, fetch);
        Remember(fetch, isFinal: false);
        (_missing, _runs) = (null, _runs + 1);
        return read(view, this);
    }

    /// <summary>Gives a row that is not a stub. False if its value is not at hand; that is noted.</summary>
    public bool TryResolve(View view, ReadOnlySpan<byte> key, ref DataRow row)
    {
        byte[]? value = null;
        var wanted = _known is null ? default(WantedValue?) : new(Key.From(key), row.Revision, row.Stub);
        if (!(wanted is { } asked && _known!.TryGetValue(asked, out value)) && (value = resolver.Store.Cache.Find(need.Keyspace, key, row.Stub)) is not null)
        {
            OnCached(1);
            if (wanted is { } found)
            {
                _known![found] = value;
            }
            else if (!need.IsScan)
            {
                view.OfferResolved(need.Keyspace, key, row.WithValue(value));
            }
        }

        if (value is null)
        {
            (_missing ??= []).Add(wanted ?? new(Key.From(key), row.Revision, row.Stub));
            return false;
        }

        row = row.WithValue(value);
        return true;
    }

    /// <summary>Values were found in a cache: the one on disk, or that of rows.</summary>
    public void OnCached(int values)
    {
        if (IsFirstRun && values > 0)
        {
            resolver.Counts.Add(ValueSource.Cache, values);
        }
    }

    /// <summary>A run of a scan has made a page. See <see cref="CacheAdmission.AdmitPage"/>.</summary>
    public void OnPage(ReadOnlySpan<byte> cursor, long bytes, ReadOnlySpan<byte> next) =>
        _fillsCache = resolver.Admission.AdmitPage(cursor, bytes, next);

    /// <summary>A page has ended before the row whose value was missing last.</summary>
    public void ForgetMissing() => _missing = null;

    /// <summary>
    /// Fetches what the last run lacked. True if the read is to run again. False if it has failed, or if it may defer and <see cref="DeferAfter"/> has passed:
    /// the fetch goes on then, and fills the cache.
    /// </summary>
    /// <param name="isPaused">True if the node does not apply, so that it cannot catch up with a source.</param>
    public async ValueTask<bool> FetchAsync(bool isPaused, CancellationToken cancellation)
    {
        var missing = _missing!;
        _missing = null;
        var failed = _known is null ? 0 : missing.Count(_known.ContainsKey);
        if (failed > 0 || ++_fetches > MaxFetches)
        {
            resolver.Counts.Add(ValueSource.Nobody, need.MayDefer ? 0 : Math.Max(failed, 1));
            _isWorthRetry |= failed == 0;
            return false;
        }

        var fetch = NewFetch(missing);
        var fetching = resolver.FetchSharedAsync(fetch);
        if (need.MayDefer && !fetching.IsCompleted)
        {
            await fetching.WaitAsync(DeferAfter, resolver.Time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!fetching.IsCompleted)
            {
                _ = fetching.ContinueWith(static late => late.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
                return false;
            }
        }

        await fetching.WaitAsync(cancellation).ConfigureAwait(false);
        if (!need.MayDefer && !isPaused)
        {
            await resolver.CatchUpAsync(fetch, cancellation).ConfigureAwait(false);
        }

        (_wasOverloaded, _isWorthRetry) = (fetch.IsOverloaded, fetch.IsWorthRetry);
        Remember(fetch, isFinal: true);
        return true;
    }

    /// <summary>What to answer after <see cref="FetchAsync"/> has returned false.</summary>
    public (ReadStatus Status, string? Problem) Refusal
    {
        get
        {
            if (_wasOverloaded)
            {
                return (ReadStatus.Overloaded, null);
            }

            return (
                _isWorthRetry ? ReadStatus.ValueUnavailable : ReadStatus.NoValueSource,
                $"The key exists, but node '{resolver.Store.Options.Node}' does not keep its value, "
                    + "and neither an owner of its shard nor the upstream has supplied it");
        }
    }

    private ValueFetch NewFetch(List<WantedValue> missing) =>
        new(need.Keyspace, missing, _position) { Hops = need.Hops, FillsCache = _fillsCache, OnValue = resolver.OnValue };

    /// <param name="isFinal">True if all sources were asked.</param>
    private void Remember(ValueFetch fetch, bool isFinal)
    {
        _known ??= [];
        for (var i = 0; i < fetch.Wanted.Count; i++)
        {
            if (isFinal || !fetch.IsMissing(i))
            {
                _known[fetch.Wanted[i]] = fetch.Values[i];
            }
        }
    }
}
