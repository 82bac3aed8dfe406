using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>What one principal may send to this process, so that he alone is told when it is too much. Safe for concurrent use.</summary>
/// <param name="place">What messages call this process.</param>
internal sealed class PrincipalLimits(TimeProvider time, string place = "node")
{
    /// <summary>Shortest pause that is asked for, so that the next call can take several writes.</summary>
    private const double MinPauseSeconds = 0.1;

    private readonly ConcurrentDictionary<string, Usage> _usage = new();

    /// <summary>What a principal has used. Its own lock.</summary>
    internal sealed class Usage
    {
        public int Calls { get; set; }

        public int Watches { get; set; }

        /// <summary>Writes that the limit has not made up for yet, as of <see cref="At"/>. Those of one second may come at once.</summary>
        public double Writes { get; set; }

        public long At { get; set; }
    }

    /// <summary>A request that counts until this is disposed.</summary>
    internal sealed class Admission(Usage usage, string place) : IDisposable
    {
        private Usage? _usage = usage;
        private bool _isWatch;

        /// <summary>True if the principal has a limit of its own, which counts watches, too.</summary>
        public bool HasOwnLimit => OwnLimit is not null;

        public int? OwnLimit { get; init; }

        /// <summary>True if the principal's own limit permits no further request now.</summary>
        public bool IsAtOwnLimit => _usage?.Calls >= OwnLimit;

        /// <summary>How many of its writes are within the limit, and the outcome of those behind them; null if all are.</summary>
        public (int Admitted, CommitOutcome Others)? Limited { get; init; }

        /// <summary>Counts the request as a watch from now on. Once, before it is disposed. Throws <see cref="QuicksilverException"/> (Overloaded) if there are too many.</summary>
        /// <param name="isSecond">True if its reader has another watch. Such watches get only half of a limit.</param>
        public void CountAsWatch(bool isSecond = false)
        {
            if (isSecond && _usage is { } used && (HasOwnLimit ? used.Calls > OwnLimit / 2 : used.Watches >= AccessRule.DefaultMaxWatches / 2))
            {
                throw Refuse("The principal's remaining watches are kept for readers that have none", TimeSpan.FromMinutes(1), writes: 0);
            }

            if (HasOwnLimit || _usage is not { } counted)
            {
                return;
            }

            lock (counted)
            {
                if (counted.Watches >= AccessRule.DefaultMaxWatches)
                {
                    throw Refuse(
                        $"A principal may have {AccessRule.DefaultMaxWatches} watches at a time at this {place}",
                        TimeSpan.FromSeconds(1), writes: 0);
                }

                counted.Calls--;
                counted.Watches++;
                _isWatch = true;
            }
        }

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _usage, null) is { } counted)
            {
                lock (counted)
                {
                    counted.Calls -= _isWatch ? 0 : 1;
                    counted.Watches -= _isWatch ? 1 : 0;
                }
            }
        }
    }

    /// <summary>Counts a request. Throws <see cref="QuicksilverException"/> (Overloaded) if there are too many, or none of its writes is within the limit.</summary>
    /// <param name="rule">The principal's; null for one that has none.</param>
    /// <param name="writes">How many writes it has.</param>
    public Admission Take(string principal, AccessRule? rule, int writes)
    {
        var maxCalls = rule?.MaxCalls ?? AccessRule.DefaultMaxCalls;
        var usage = _usage.GetOrAdd(principal, static _ => new());
        lock (usage)
        {
            if (usage.Calls >= maxCalls)
            {
                throw Refuse($"'{principal}' may send {maxCalls} requests at a time to this {place}", TimeSpan.FromSeconds(1), writes);
            }

            var limited = writes > 0 && rule?.MaxWrites is { } maxWrites ? TakeWrites(principal, usage, maxWrites, writes) : null;
            usage.Calls++;
            return new(usage, place) { Limited = limited, OwnLimit = rule?.MaxCalls };
        }
    }

    /// <summary>As <see cref="Take"/>, until the request ends.</summary>
    public Admission Admit(HttpContext request, string principal, AccessRule? rule, int writes)
    {
        var admission = Take(PrincipalSet.Shown(principal), rule, writes);
        request.Response.RegisterForDispose(admission);
        request.Features.Set(admission);
        return admission;
    }

    private (int Admitted, CommitOutcome Others)? TakeWrites(string principal, Usage usage, int maxWrites, int writes)
    {
        var now = time.GetTimestamp();
        var used = Math.Clamp(usage.Writes - (time.GetElapsedTime(usage.At, now).TotalSeconds * maxWrites), 0, maxWrites);
        var admitted = (int)Math.Min(writes, maxWrites - used);
        (usage.Writes, usage.At) = (used + admitted, now);
        if (admitted == writes)
        {
            return null;
        }

        var why = $"'{principal}' may send {maxWrites} writes a second to this {place}";
        var pause = TimeSpan.FromSeconds(Math.Max(MinPauseSeconds, (usage.Writes + 1 - maxWrites) / maxWrites));
        return admitted == 0 ? throw Refuse(why, pause, writes) : (admitted, CommitOutcome.Of(CommitKind.Overloaded, default, (int)pause.TotalMilliseconds, why));
    }

    private static QuicksilverException Refuse(string why, TimeSpan after, int writes) =>
        new(QuicksilverErrorCode.Overloaded, $"{why}. Send fewer, or raise the limit with qs access grant.", writes > 0 ? WriteOutcome.NotCommitted : WriteOutcome.NotAWrite) { RetryAfter = after };
}
