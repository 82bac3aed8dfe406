using System.Security.Cryptography;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>Views that comparisons hold for a while. Bounded in number and time, whether anybody asks again or not: a View holds back compaction.</summary>
internal sealed class PinnedViews(NodeStore store, TimeProvider time) : IDisposable
{
    private const int MaxPins = 4;

    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(15);

    /// <summary>A hash that is not polled for this long ends, with its pin: the next comparison would wait for it.</summary>
    private static readonly TimeSpan Abandoned = TimeSpan.FromSeconds(40);

    private readonly Lock _gate = new();
    private readonly Dictionary<long, Pinned> _pins = [];
    private readonly SemaphoreSlim _hashing = new(1);
    private readonly BackgroundLoop _sweeper = new(LoopKind.Comparisons, SweepPeriod, time);
    private bool _disposed;
    private long _last;

    /// <summary>What is hashed: see <see cref="StateHash.Compute(View, View, Revision, CancellationToken, Subscription?)"/>.</summary>
    internal readonly record struct HashOrder(Revision At, Subscription? Only, bool ByStubs);

    private sealed class Pinned(View view, long at) : IDisposable
    {
        public View View => view;

        public long UsedAt { get; set; } = at;

        /// <summary>Has the records up to the revision that is compared. The log may be truncated during the first of several hashes.</summary>
        public View? Log { get; set; }

        /// <summary>The last one that was asked for.</summary>
        public Job? Job { get; set; }

        public void Dispose()
        {
            Job?.Dispose();
            Log?.Dispose();
            view.Dispose();
        }
    }

    private sealed class Job(HashOrder order) : IDisposable
    {
        private readonly CancellationTokenSource _stop = new();

        public HashOrder Order => order;

        public CancellationToken Stop => _stop.Token;

        public Task<StateHashes> Done { get; set; } = null!;

        public double Share { get; set; }

        /// <summary>The source has no timer, and the hash may still read its token.</summary>
        public void Dispose() => _ = _stop.CancelAsync();
    }

    /// <summary>Is called on the hashing thread before it starts. Tests delay it there.</summary>
    internal Action? BeforeHash { get; init; }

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
            _pins.Add(_last, new(view, time.GetTimestamp()));
            _sweeper.Start(store.Loops, Sweep);
            return (_last, view.Progress);
        }
    }

    /// <summary>Hashes a pinned View with the log up to <paramref name="at"/> laid over, and lets the pin go unless it is kept. Null where it is gone.</summary>
    /// <param name="only">The keyspaces to hash beside the catalog; null for all that are held.</param>
    public async Task<StateHashes?> HashAsync(long pin, Revision at, Subscription? only, bool keep, CancellationToken cancellation)
    {
        try
        {
            return (await PollAsync(pin, new(at, only, ByStubs: false), wait: null, cancellation).ConfigureAwait(false)).Hashes;
        }
        finally
        {
            if (!keep)
            {
                Release(pin);
            }
        }
    }

    /// <summary>
    /// Starts a hash unless it runs, renews the pin, and waits. Returns the hashes, or the part that is done, or neither if the pin is gone.
    /// The hash ends with its pin, or when another one of that pin is asked for.
    /// </summary>
    /// <param name="wait">Null for as long as it takes.</param>
    internal async Task<(StateHashes? Hashes, double? Share)> PollAsync(long pin, HashOrder order, TimeSpan? wait, CancellationToken cancellation)
    {
        while (Start(pin, order) is { } job)
        {
            await ((Task)job.Done.WaitAsync(wait ?? SweepPeriod, time, cancellation)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            if (job.Done.IsCompleted)
            {
                return (job.Done.IsCanceled ? null : await job.Done.ConfigureAwait(false), null);
            }

            if (wait is not null)
            {
                return (null, job.Share);
            }
        }

        return default;
    }

    private Job? Start(long pin, HashOrder order)
    {
        lock (_gate)
        {
            ReleaseOld();
            if (!_pins.TryGetValue(pin, out var pinned))
            {
                return null;
            }

            pinned.UsedAt = time.GetTimestamp();
            if (pinned.Job?.Order != order)
            {
                if (!(pinned.Log?.Position.Revision >= order.At))
                {
                    var log = store.AcquireView();
                    pinned.Log?.Dispose();
                    pinned.Log = log;
                }

                pinned.Job?.Dispose();
                pinned.Job = new(order);
                pinned.Job.Done = RunAsync(pinned.Job, pinned.View, pinned.Log!);
            }

            return pinned.Job;
        }
    }

    private async Task<StateHashes> RunAsync(Job job, View view, View log)
    {
        // Its own references: the pin may be let go meanwhile.
        view.TryAcquire();
        log.TryAcquire();
        using (view)
        using (log)
        {
            // One at a time: each reads the whole state.
            await _hashing.WaitAsync(job.Stop).ConfigureAwait(false);
            try
            {
                return await Task.Run(
                    () =>
                    {
                        BeforeHash?.Invoke();
                        return StateHash.Compute(view, log, job.Order.At, job.Order.Only, job.Order.ByStubs, job.Stop, share => job.Share = share);
                    },
                    job.Stop).ConfigureAwait(false);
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
                pinned.Dispose();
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

    private static TimeSpan LifetimeOf(Pinned pinned) => pinned.Job is { Done.IsCompleted: false } ? Abandoned : INodeGrain.PinLifetime;

    private void ReleaseOld()
    {
        foreach (var (pin, pinned) in _pins.Where(pinned => time.GetElapsedTime(pinned.Value.UsedAt) > LifetimeOf(pinned.Value)).ToList())
        {
            pinned.Dispose();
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
                pinned.Dispose();
            }

            _pins.Clear();
        }

        // Not the semaphore: a hash that is ending gives it back.
    }
}
