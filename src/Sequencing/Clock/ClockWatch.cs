using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Compares the wall clocks of the hub's members with each other and with log time. It tells the <see cref="HubLogClock"/> what a majority
/// shows, logs a difference, and remembers in a file until when log time was wrong. Owns one loop.
/// </summary>
/// <param name="members">The voting members.</param>
internal sealed partial class ClockWatch(
    HubLogClock clock, NodeStore store, RaftNodeOptions raft, Func<IReadOnlyList<HubMember>> members, Func<bool> isLeading, TimeProvider time,
    ILogger logger) : IAsyncDisposable
{
    public const string FileName = "clock";

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(15);

    /// <summary>Until the clocks of a majority are known, the pause doubles from this up to <see cref="Period"/>.</summary>
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    private readonly string _path = Path.Combine(raft.LogDirectory, FileName);
    private readonly BackgroundLoop _loop = new(LoopKind.Clocks, Period, time, logger);
    private readonly ILogger _logger = logger;
    private readonly Lock _gate = new();
    private TimeSpan _pause = FirstPause;
    private bool _wasOwnClockWrong;
    private bool _wasLogTimeWrong;

    public void Start()
    {
        clock.SkewedUntil = Load();
        _loop.Start(store.Loops, TimeSpan.Zero, _ => StepAsync());
    }

    /// <summary>
    /// Before a leader stamps its first entry. If the other members do not tell their time, as older builds, its own clock counts.
    /// </summary>
    public async Task BeforeLeadingAsync()
    {
        clock.TakeCorrections();
        if (!((ILogClock)clock).IsConfirmed || members().Count == 1)
        {
            await CheckAsync().ConfigureAwait(false);
        }

        clock.BeginTerm();
    }

    private async ValueTask<TimeSpan> StepAsync()
    {
        var pause = _pause;
        _pause = 2 * pause < Period ? 2 * pause : Period;
        return await CheckAsync().ConfigureAwait(false) ? Period : pause;
    }

    /// <returns>True if the clocks of a majority agree.</returns>
    public async Task<bool> CheckAsync()
    {
        var voters = members();
        var answers = await Task.WhenAll(voters.Select(AskAsync)).ConfigureAwait(false);
        var readings = answers.OfType<Reading>().ToList();
        if (MajorityClock.Of(readings.Select(reading => reading.Offset), voters.Count) is not { } majority)
        {
            return false;
        }

        lock (_gate)
        {
            var offset = clock.TakeCorrections();
            if (voters is [var only] && only.Node == raft.Self)
            {
                clock.TrustOwnClock();
            }
            else
            {
                clock.Hear(majority);
            }

            Remember(new(readings.Max(reading => reading.SkewedUntil.Value)));
            Compare(majority, offset);
        }

        return majority.IsConclusive;
    }

    /// <param name="Offset">Of a member's wall clock from this one's.</param>
    private sealed record Reading(TimeSpan Offset, LogTime SkewedUntil);

    private async Task<Reading?> AskAsync(HubMember member)
    {
        if (member.Node == raft.Self)
        {
            return new(TimeSpan.Zero, clock.SkewedUntil);
        }

        // Members without a gateway have no card.
        var card = raft.Gateway is null ? null : await CardOfAsync(member).ConfigureAwait(false);
        if (card is null || ClockSkew.Of(card.WallClock, time.GetUtcNow()) is not { } offset)
        {
            return null;
        }

        return new(offset, card.History == store.Progress.Position.History ? card.SkewedUntil : LogTime.None);
    }

    private async Task<MemberCard?> CardOfAsync(HubMember member)
    {
        try
        {
            using var limit = new CancellationTokenSource(AskTimeout, time);
            using var bound = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _loop.Stopping);
            return await MemberCard.AskAsync(member, raft.Transport, bound.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Raft reports what is wrong with a member. It must not keep this one from leading.
            return null;
        }
    }

    private void Compare(MajorityClock majority, TimeSpan offset)
    {
        var own = majority.DistanceOf(TimeSpan.Zero);
        if (ClockSkew.IsTooLarge(own) && !_wasOwnClockWrong)
        {
            LogOwnClockWrong(ClockSkew.Describe(own));
        }

        _wasOwnClockWrong = ClockSkew.IsTooLarge(own);

        // Only the leader's log time gets into the log.
        var now = clock.Now;
        var skew = isLeading() ? majority.DistanceOf(ClockSkew.Of(now, time.GetUtcNow()) - offset ?? TimeSpan.Zero) : TimeSpan.Zero;
        if (ClockSkew.IsTooLarge(skew))
        {
            Remember(now);
            if (!_wasLogTimeWrong)
            {
                LogLogTimeWrong(ClockSkew.Describe(skew));
            }
        }

        _wasLogTimeWrong = ClockSkew.IsTooLarge(skew);
    }

    private void Remember(LogTime skewedUntil)
    {
        if (skewedUntil <= clock.SkewedUntil)
        {
            return;
        }

        clock.SkewedUntil = skewedUntil;
        try
        {
            DurableFile.Replace(_path, Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{skewedUntil.Value}\n")));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The store reports a disk that is full. It stays in memory, and the other members have it too.
        }
    }

    private LogTime Load()
    {
        try
        {
            var text = File.Exists(_path) ? File.ReadLines(_path).FirstOrDefault() : null;
            return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value) ? new(value) : LogTime.None;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A member starts without this file.
            return LogTime.None;
        }
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [LoggerMessage(40, LogLevel.Warning, "The clock of this node is {Skew} the clocks of the other hub members, and is not used. Check NTP")]
    private partial void LogOwnClockWrong(string skew);

    [LoggerMessage(41, LogLevel.Warning, "The hub's time is {Skew} the clocks of its members. Commands that take a time need a revision instead. See docs/troubleshooting.md#quicksilverclockskew")]
    private partial void LogLogTimeWrong(string skew);
}
