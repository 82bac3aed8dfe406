using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>How everything is looked through for damage.</summary>
internal sealed record ScrubOptions
{
    /// <summary>Most bytes of rows and records a second. Default 4 MiB; 0 for never.</summary>
    public long BytesPerSecond { get; init; } = KnownSettings.ScrubBytesPerSecond.Default;

    /// <summary>Time between the beginnings of two passes. Default 1 day.</summary>
    public TimeSpan Every { get; init; } = KnownSettings.ScrubEvery.Default;
}

/// <summary>
/// Looks through a store for damage in the background, at most at a rate and with a tenth of a processor. Owns one loop, from
/// <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
/// <param name="onDamage">
/// Called once for damage that was found, with whether the store was filled anew for damage since it was last seen whole; it is looked for again
/// when the store was filled anew.
/// </param>
internal sealed partial class Scrubber(
    NodeStore store, ScrubOptions options, Action<StorageException, bool> onDamage, TimeProvider time, ILogger<Scrubber> logger) : IAsyncDisposable
{
    private const int StepBytes = 256 * 1024;
    private const int ShareOfProcessor = 10;

    /// <summary>A step that takes long has waited for a busy machine, and would make the pass last for ever.</summary>
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(2);

    /// <summary>Passes in a row that the disk must fail: it may have been busy, or the process out of files.</summary>
    private const int MaxFailedReads = 3;

    /// <summary>Time until the next pass where the disk failed one, and the first of the waits between copies that are all damaged.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan MaxTimer = TimeSpan.FromDays(30);

    private static readonly TimeSpan MarkPeriod = TimeSpan.FromSeconds(30);

    private readonly ScrubMark _mark = new(store);
    private volatile Running? _running;
    private readonly BackgroundLoop _loop = new(LoopKind.Scrub, Pause, time, logger);
    private readonly ILogger _logger = logger;
    private long _copies;
    private int _failedReads;
    private int _healed;

    // 0 for never.
    private long _passedAt;

    /// <param name="Share">About the part of the pass that is done, 0 to 1.</param>
    internal sealed record Running(double Share, TimeSpan? Left);

    /// <summary>Null between two passes, and at the start of one.</summary>
    internal Running? Progress => _running;

    /// <summary>What is damaged, or null.</summary>
    public StorageException? Damage { get; private set; }

    /// <summary>Passes that found nothing.</summary>
    public long Passes { get; private set; }

    /// <summary>Time since the last of them ended; null for none.</summary>
    public TimeSpan? SincePass => Volatile.Read(ref _passedAt) is not 0 and var at ? time.GetElapsedTime(at) : null;

    /// <summary>Bytes looked at.</summary>
    public long Bytes { get; private set; }

    public void Start()
    {
        if (options.BytesPerSecond > 0)
        {
            _loop.Start(store.Loops, TimeSpan.Zero, _ => StepAsync());
        }
    }

    private async ValueTask<TimeSpan> StepAsync()
    {
        var begun = time.GetTimestamp();
        await PassAsync().ConfigureAwait(false);
        _running = null;
        _mark.Delete();
        return await RestAsync(begun).ConfigureAwait(false);
    }

    /// <summary>One pass, at its pace; it ends early where damage is found. Throws only where it is cancelled.</summary>
    private async Task PassAsync()
    {
        _copies = store.Progress.FullCopies;
        var walk = new ScrubPass(store) { After = _mark.Read() };
        var (forecast, markedAt) = (new Forecast(time), time.GetTimestamp());
        try
        {
            while (true)
            {
                _loop.Stopping.ThrowIfCancellationRequested();
                var start = time.GetTimestamp();
                var bytes = walk.Step(StepBytes);
                if (bytes == 0)
                {
                    break;
                }

                Bytes += bytes;
                if (time.GetElapsedTime(markedAt) >= MarkPeriod)
                {
                    markedAt = time.GetTimestamp();
                    _mark.Write(_copies, walk.After);
                    var done = walk.Share;
                    _running = new(done, forecast.Left(done));
                }

                var worked = time.GetElapsedTime(start);
                var due = TimeSpan.FromSeconds((double)bytes / options.BytesPerSecond);
                var share = (ShareOfProcessor - 1) * worked;
                var rest = share < LongestRest ? share : LongestRest;
                await WaitAsync(due - worked > rest ? due - worked : rest).ConfigureAwait(false);
            }

            Volatile.Write(ref _passedAt, time.GetTimestamp());
            Passes++;
            (_failedReads, _healed, Damage) = (0, 0, null);
            LogPassed(walk.Rows, walk.Records);
        }
        catch (StorageException) when (store.Progress.FullCopies != _copies)
        {
            // Of what is not there any more.
            Damage = null;
        }
        catch (StorageException e) when (e.Fault == StorageFault.Io && ++_failedReads < MaxFailedReads)
        {
            LogFailedRead(e.Message);
        }
        catch (StorageException e)
        {
            await SayAsync(e).ConfigureAwait(false);
        }
    }

    private async Task SayAsync(StorageException damage)
    {
        Damage = damage;
        _failedReads = 0;
        LogDamaged(damage.Message);
        if (_healed > 0)
        {
            // The copy has it as well. Copies of everything, one after the other, would take the sources' time and mend nothing.
            var wait = Pause * Math.Pow(2, Math.Min(_healed, 20));
            LogDamagedAgain(_healed);
            await WaitAsync(wait < options.Every ? wait : options.Every).ConfigureAwait(false);
            if (store.Progress.FullCopies != _copies)
            {
                // One came meanwhile for another reason; the next pass says what it is worth.
                return;
            }
        }

        onDamage(damage, _healed > 0);
    }

    /// <summary>Waits for the repair of what is damaged. Returns the time until the next pass.</summary>
    private async Task<TimeSpan> RestAsync(long begun)
    {
        if (_failedReads > 0)
        {
            return Pause < options.Every ? Pause : options.Every;
        }

        if (Damage is null && store.Progress.FullCopies != _copies)
        {
            // A copy came under the pass, which saw what was there before: nobody has looked at it yet.
            return TimeSpan.Zero;
        }

        while (Damage is not null && time.GetElapsedTime(begun) < options.Every)
        {
            // Another copy mends it; for all else it is looked at again when its time has come.
            await Task.Delay(TimeSpan.FromSeconds(1), time, _loop.Stopping).ConfigureAwait(false);
            if (store.Progress.FullCopies != _copies)
            {
                Damage = null;
                _healed++;
                return TimeSpan.Zero;
            }
        }

        return options.Every - time.GetElapsedTime(begun);
    }

    /// <summary>A timer of the runtime takes 49 days at most, and a setting may say a year.</summary>
    private async Task WaitAsync(TimeSpan pause)
    {
        for (var left = pause; left > TimeSpan.Zero; left -= MaxTimer)
        {
            await Task.Delay(left < MaxTimer ? left : MaxTimer, time, _loop.Stopping).ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [LoggerMessage(1, LogLevel.Information, "Scrub completed: {Rows} rows, {Records} records, no corruption")]
    private partial void LogPassed(long rows, long records);

    [LoggerMessage(3, LogLevel.Warning, "Scrub interrupted by a disk error, retrying: {What}. Check the disk: the third failure in a row counts as corruption")]
    private partial void LogFailedRead(string what);

    [LoggerMessage(4, LogLevel.Error, "{Copies} snapshots installed because of corruption; the last one is corrupted too. Check the log of its upstream")]
    private partial void LogDamagedAgain(int copies);

    [LoggerMessage(2, LogLevel.Error, "Scrub found corruption: {What}. See docs/troubleshooting.md#quicksilvercorruption")]
    private partial void LogDamaged(string what);
}
