using System.Security.Cryptography;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>Views that comparisons hold for a while. Bounded in number and time, whether anybody asks again or not: a View holds back compaction.</summary>
public sealed class PinnedViews(NodeStore store, TimeProvider time) : IDisposable
{
    private const int MaxPins = 4;

    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private readonly Dictionary<long, (View View, long At)> _pins = [];
    private readonly SemaphoreSlim _hashing = new(1);
    private readonly BackgroundLoop _sweeper = new(LoopKind.Comparisons, SweepPeriod, time);
    private bool _disposed;
    private long _last;

    /// <summary>Pins the current View; null where as many as allowed are pinned.</summary>
    public (long Pin, StoreProgress Progress)? Pin()
    {
        lock (_gate)
        {
            ReleaseOld();
            if (_disposed || _pins.Count >= MaxPins)
            {
                return null;
            }

            var view = store.AcquireView();

            // A caller must not guess the pin of another one.
            _last += RandomNumberGenerator.GetInt32(1, int.MaxValue);
            _pins.Add(_last, (view, time.GetTimestamp()));
            _sweeper.Start(store.Loops, Sweep);
            return (_last, view.Progress);
        }
    }

    /// <summary>Hashes a pinned View with the log up to <paramref name="at"/> laid over, and lets the pin go unless it is kept. Null where it is gone.</summary>
    /// <param name="only">The keyspaces to hash beside the catalog; null for all that are held.</param>
    public Task<StateHashes?> HashAsync(long pin, Revision at, Subscription? only, bool keep, CancellationToken cancellation) =>
        HashAsync(pin, at, only, keep, byStubs: false, cancellation);

    /// <param name="byStubs">True for version 2 of the hash.</param>
    internal async Task<StateHashes?> HashAsync(long pin, Revision at, Subscription? only, bool keep, bool byStubs, CancellationToken cancellation)
    {
        View view;
        lock (_gate)
        {
            ReleaseOld();
            if (!_pins.TryGetValue(pin, out var pinned))
            {
                return null;
            }

            view = pinned.View;
            if (keep)
            {
                // Its own reference: the pin may be let go meanwhile.
                view.TryAcquire();
            }
            else
            {
                _pins.Remove(pin);
            }
        }

        using (view)
        {
            // One at a time: each reads the whole state.
            await _hashing.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                using var log = store.AcquireView();
                return await Task.Run(() => StateHash.Compute(view, log, at, only, byStubs, cancellation), cancellation).ConfigureAwait(false);
            }
            finally
            {
                _hashing.Release();
            }
        }
    }

    /// <summary>Lets a pin go that is not asked for any more. Nothing happens where it is gone.</summary>
    public void Release(long pin)
    {
        lock (_gate)
        {
            if (_pins.Remove(pin, out var pinned))
            {
                pinned.View.Dispose();
            }
        }
    }

    private void Sweep()
    {
        lock (_gate)
        {
            ReleaseOld();
        }
    }

    private void ReleaseOld()
    {
        foreach (var (pin, pinned) in _pins.Where(pinned => time.GetElapsedTime(pinned.Value.At) > INodeGrain.PinLifetime).ToList())
        {
            pinned.View.Dispose();
            _pins.Remove(pin);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            _sweeper.Dispose();
            foreach (var pinned in _pins.Values)
            {
                pinned.View.Dispose();
            }

            _pins.Clear();
        }

        _hashing.Dispose();
    }
}
