using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Has the keys deleted whose time is over: while this member leads, it proposes so, and the log decides. Keys go nowhere else and by no
/// other clock, so all nodes lose them at one revision. Owns one loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
/// <param name="random">Part of the operation ids.</param>
internal sealed partial class ExpirySweeper(
    NodeStore store, ISequencer sequencer, ILogClock clock, Func<ulong> random, TimeProvider time, ILogger<ExpirySweeper> logger) : IAsyncDisposable
{
    /// <summary>How often it looks. With the time of a commit this is how late a key goes.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Keys of one round. Puts wait while they are deleted, some 6 µs each: few as long as that keeps up, and more the later the last round was.
    /// </summary>
    private const int MinRoundKeys = 100;
    private const int MaxRoundKeys = 1_000;

    /// <summary>Milliseconds late for each key more.</summary>
    private const int LatePerKey = 5;

    /// <summary>After what time a key is looked for again that could not be read.</summary>
    private static readonly TimeSpan UnreadablePause = TimeSpan.FromMinutes(1);

    private readonly BackgroundLoop _loop = new(LoopKind.Expiry, Period, time, logger);
    private readonly UnreadableRows _unreadable = new(time, logger);
    private readonly ILogger _logger = logger;

    // Everything up to this was deleted, by the log, whoever leads: the next look begins behind it, and does not pass what was deleted before.
    private Expiry _from;
    private Round? _ahead;
    private int _roundKeys = MinRoundKeys;

    // Up to where everything was deleted when the first key had to be left out, and when that was.
    private (Expiry From, long At)? _leftOut;

    // Up to where everything was deleted when this sweep spared its first key. The next sweep begins there.
    private Expiry? _spared;

    /// <summary>Keys that this process had looked at because their time was over.</summary>
    public long Swept { get; private set; }

    /// <summary>The loop; it ends only when stopped.</summary>
    public Task Loop => _loop.Completion;

    /// <summary>Called every few minutes while all sweeps fail: those of another member may work.</summary>
    internal Action OnStuck { get; init; } = static () => { };

    public void Start()
    {
        _loop.OnStuck = _ => OnStuck();
        _loop.Start(store.Loops, SweepAsync);
    }

    private async Task SweepAsync(CancellationToken cancellation)
    {
        while (await SweepOnceAsync(cancellation).ConfigureAwait(false))
        {
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>One round; true where there is more to do at once. Throws <see cref="StorageException"/>.</summary>
    public async Task<bool> SweepOnceAsync(CancellationToken cancellation)
    {
        var hasMore = await RunRoundAsync(cancellation).ConfigureAwait(false);
        if (!hasMore && _spared is { } from)
        {
            (_from, _ahead, _spared) = (from, null, null);
        }

        return hasMore;
    }

    private async Task<bool> RunRoundAsync(CancellationToken cancellation)
    {
        var ahead = _ahead;
        _ahead = null;
        if (!sequencer.Leadership.IsLeader)
        {
            return false;
        }

        if (_leftOut is { } left && time.GetElapsedTime(left.At) >= UnreadablePause)
        {
            (_from, ahead, _leftOut, _spared) = (left.From, null, null, null);
        }

        var found = ahead ?? Look(_from);
        if (found.Due.Count == 0)
        {
            _from = found.End;
            return false;
        }

        var round = Decide(found.Due);
        if (round.Spared > 0)
        {
            // Without a commit the log time stands still, and the next round would find the same keys.
            (_spared, found) = (_spared ?? _from, found with { End = found.Due[^1] });
        }

        List<ReadOnlyMemory<byte>> commands = [.. round.Deletions, .. round.Renewals];
        var commit = commands.Count > 0 ? sequencer.CommitAsync(commands, cancellation).AsTask() : Task.FromResult<CommitOutcome[]>([]);
        var late = found.Now.Value - found.Due[^1].At.Value;
        _roundKeys = (int)Math.Clamp(late / LatePerKey, MinRoundKeys, MaxRoundKeys);

        // The next round is looked for while this one is on its way. Only where it goes on behind this one: what is on its way is there still.
        ahead = found.IsFull && found.End == found.Due[^1] ? Look(found.End) : null;
        var outcomes = (await commit.ConfigureAwait(false)).Take(round.Deletions.Count);
        if (outcomes.FirstOrDefault(outcome => !outcome.IsSuccess) is { Kind: not CommitKind.Unspecified } failed)
        {
            // Nothing is lost: they are found again.
            LogPutOff(found.Due.Count, failed.Kind);
            return false;
        }

        Swept += found.Due.Count - round.Spared;
        (_from, _ahead) = (found.End, ahead);
        return found.IsFull;
    }

    private ExpiryRound Decide(List<Expiry> due)
    {
        using var view = store.AcquireView();
        var round = new ExpiryRound(view, clock.Now, random, _unreadable);
        foreach (var expiries in due.GroupBy(expiry => expiry.Keyspace))
        {
            round.Add(expiries.Key, [.. expiries]);
        }

        return round;
    }

    private Round Look(in Expiry after)
    {
        using var view = store.AcquireView();

        // In this order: the clock is not behind what was applied.
        var applied = view.Progress.LogTime;
        var now = clock.Now;
        var due = ExpiryCursor.ReadDue(view, after, now, _roundKeys);
        var isFull = due.Count == _roundKeys;

        // All that expires by the log time of the View was in it, because a time to live is at least 1 ms. Later than that, something may
        // still come before what was found.
        var end = due.Count > 0 && due[^1].At <= applied ? due[^1] : new Expiry(new(applied.Value + 1), default, default, default);
        ReadAhead(view, due);
        return new(due, end, now, isFull);
    }

    /// <summary>
    /// Apply reads the same rows, and everybody waits for it: it should not have to wait for the disk. A row that cannot be read would end this
    /// member there, and a hub of one again after each restart: it is left out for now. So none may be skipped here, whatever the others cost.
    /// </summary>
    private void ReadAhead(View view, List<Expiry> due)
    {
        for (var i = 0; i < due.Count; i++)
        {
            try
            {
                using var row = view.Get(due[i].Keyspace, due[i].Key.Span);
                _ = row.Found ? row.Row.Revision : Revision.None;
            }
            catch (StorageException e)
            {
                _unreadable.Warn(e);

                // Not from where this round begins: the one before it may be on its way, and fail.
                _leftOut ??= (_spared ?? _from, time.GetTimestamp());
                due.RemoveAt(i--);
            }
        }
    }

    /// <param name="End">Up to here there is nothing else, and never will be.</param>
    /// <param name="IsFull">There may be more that is due.</param>
    private sealed record Round(List<Expiry> Due, Expiry End, LogTime Now, bool IsFull);

    public Task StopAsync() => _loop.DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [LoggerMessage(1, LogLevel.Debug, "Could not delete {Count} expired keys, will retry: {Why}")]
    private partial void LogPutOff(int count, CommitKind why);
}
