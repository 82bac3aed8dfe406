using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// Fetches each value once, however many callers want it at the same time. A fetch takes no cancellation token, so it does not
/// depend on the caller that started it. Safe for concurrent use.
/// </summary>
/// <param name="fetchAll">Asks the sources. It must not wait for a call that comes back to this instance.</param>
internal sealed class SharedFetches(Func<ValueFetch, Task> fetchAll)
{
    /// <summary>Most values in flight, and most bytes of them. Beyond that a read is answered Overloaded.</summary>
    public const int MaxValues = 20_000, MaxBytes = 64 << 20;

    private readonly Lock _gate = new();
    private readonly Dictionary<(KeyspaceId, WantedValue), Flight> _flights = [];
    private long _bytes;

    /// <summary>One value in flight. It ends when the value has come, without waiting for the others of its fetch.</summary>
    private sealed class Flight(bool isCached) : TaskCompletionSource<Landing>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private bool _isCached = isCached;

        /// <summary>True if an earlier caller has cached the value.</summary>
        public bool IsCachedBefore(ValueFetch caller) =>
            caller.FillsCache ? Interlocked.Exchange(ref _isCached, true) : Volatile.Read(ref _isCached);
    }

    /// <param name="Value">Null if no source had it; <paramref name="Fetch"/> says why.</param>
    private readonly record struct Landing(ValueFetch Fetch, byte[]? Value, ValueSource Source);

    public async Task FetchAsync(ValueFetch fetch)
    {
        var missing = fetch.Missing();
        if (!TryJoin(fetch, missing, out var started, out var flights))
        {
            fetch.IsOverloaded = true;
            return;
        }

        if (started.Count > 0)
        {
            await RunAsync(fetch, started).ConfigureAwait(false);
        }

        for (var i = 0; i < missing.Count; i++)
        {
            var (shared, value, source) = await flights[i].Task.ConfigureAwait(false);
            if (value is null)
            {
                fetch.OnFailed(shared);
            }
            else if (fetch.IsMissing(missing[i]))
            {
                fetch.TryTake(missing[i], value, flights[i].IsCachedBefore(fetch) ? ValueSource.Cache : source);
            }
        }
    }

    /// <param name="started">The numbers of the values that were not in flight yet.</param>
    /// <param name="flights">In the order of <paramref name="missing"/>.</param>
    private bool TryJoin(ValueFetch fetch, List<int> missing, out List<int> started, out List<Flight> flights)
    {
        var (keyspace, wanted) = (fetch.Keyspace, fetch.Wanted);
        lock (_gate)
        {
            started = [.. missing.DistinctBy(i => wanted[i]).Where(i => !_flights.ContainsKey((keyspace, wanted[i])))];
            var bytes = started.Sum(i => wanted[i].Stub.Length);
            if (_flights.Count + started.Count > MaxValues || _bytes + bytes > MaxBytes)
            {
                flights = [];
                return false;
            }

            _bytes += bytes;
            started.ForEach(i => _flights.Add((keyspace, wanted[i]), new(fetch.FillsCache)));
            flights = missing.ConvertAll(i => _flights[(keyspace, wanted[i])]);
            return true;
        }
    }

    private async Task RunAsync(ValueFetch first, List<int> numbers)
    {
        List<Flight> flights;
        lock (_gate)
        {
            flights = numbers.ConvertAll(i => _flights[(first.Keyspace, first.Wanted[i])]);
        }

        var shared = new ValueFetch(first.Keyspace, numbers.ConvertAll(i => first.Wanted[i]), first.Position)
        {
            Hops = first.Hops, FillsCache = first.FillsCache, OnValue = OnValue,
        };
        try
        {
            await fetchAll(shared).ConfigureAwait(false);
        }
        finally
        {
            for (var i = 0; i < numbers.Count; i++)
            {
                // A value that another thread has just taken may not have been announced yet.
                if (shared.IsMissing(i))
                {
                    Land(flights[i], shared.Wanted[i], new(shared, null, ValueSource.Nobody));
                }
            }
        }

        void OnValue(ValueFetch fetch, int number, ValueSource source)
        {
            var value = fetch.Values[number]!;
            try
            {
                // It enters the cache before the flight ends, so that a later caller finds one of the two.
                first.TryTake(numbers[number], value, source);
            }
            finally
            {
                Land(flights[number], fetch.Wanted[number], new(fetch, value, source));
            }
        }
    }

    private void Land(Flight flight, WantedValue wanted, Landing landing)
    {
        lock (_gate)
        {
            if (flight.TrySetResult(landing))
            {
                _flights.Remove((landing.Fetch.Keyspace, wanted));
                _bytes -= wanted.Stub.Length;
            }
        }
    }
}
