using Grpc.Core;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The link of a client, and a spare to a second node. The spare takes all calls while the first link has no session, or while its node
/// is silent or paused. The first link still chooses its gateway by the order of preference. Owns its links. Safe for concurrent use.
/// </summary>
/// <param name="isTransferring">True while parts of large values are on their way. A ping may then wait behind them.</param>
internal sealed partial class LinkPair(GatewayLink first, SpareLink spare, Func<bool> isTransferring, TimeProvider time, ILogger logger) : ILink
{
    /// <summary>A program that makes fewer calls, or ends sooner than <see cref="SpareAfter"/>, does not pay for a spare.</summary>
    public const int CallsBeforeSpare = 8;

    /// <summary>Only a write of at most this size has its node checked.</summary>
    public const int SmallWriteBytes = 16 * 1024;

    public static readonly TimeSpan SpareAfter = TimeSpan.FromSeconds(2);

    /// <summary>The search in other regions starts this much later, because a spare makes it unnecessary.</summary>
    public static readonly TimeSpan OtherRegionAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>The node of the first link is silent if it does not answer a ping in this time, and the spare does.</summary>
    public static readonly TimeSpan SilenceLimit = TimeSpan.FromMilliseconds(250);

    /// <summary>A node that is only overloaded must not get a new connection from each client several times a second.</summary>
    public static readonly TimeSpan DropPeriod = TimeSpan.FromSeconds(5);

    /// <summary>The node is pinged this often while a watch or a write waits: they may rightly take long.</summary>
    public static readonly TimeSpan WaitCheckPeriod = TimeSpan.FromMilliseconds(500);

    private readonly long _began = time.GetTimestamp();
    private readonly Lock _gate = new();

    // Not disposed: a check may begin beside the disposal. It holds nothing that has to be given back.
    private readonly CancellationTokenSource _stop = new();
    private volatile LinkSession? _silent;
    private volatile bool _isStarted;
    private ITimer? _waitCheck;
    private int _calls;
    private int _writes;
    private int _waiting;
    private int _isChecking;
    private long? _droppedAt;

    /// <inheritdoc/>
    public LinkSession? Current =>
        first.Current is { } own && !ReferenceEquals(own, _silent) && !spare.IsFirstPaused ? own : spare.Current ?? first.Current;

    /// <inheritdoc/>
    public string? Outage => Current is null ? first.Outage : null;

    /// <inheritdoc/>
    public Task Unreachable => first.Unreachable;

    /// <inheritdoc/>
    public TimeSpan? SinceFirstTurn => first.SinceFirstTurn;

    /// <summary>The link to another region, which only readers have. It never takes the calls of the first link.</summary>
    public SpareLink? OtherRegion { get; init; }

    /// <summary>Readers that name a second node need it from their start.</summary>
    public TimeSpan StartsSpareAfter { get; init; } = SpareAfter;

    public TimeSpan RoundTrip => spare.RoundTrip;

    /// <summary>The session that can answer in place of another one; null if there is none.</summary>
    public LinkSession? SpareFor(LinkSession session) => spare.Current is { } other && !ReferenceEquals(other, session) ? other : null;

    /// <summary>The node at which a reader watches beside that of a session: the spare, or else a node of another region.</summary>
    public INodeCalls? SecondForReader(LinkSession session) => SpareFor(session)?.Node ?? OtherRegion?.Fallback;

    /// <summary>The session for a part of a large value while changes come from another region; null for any other read.</summary>
    public LinkSession? FallbackFor(ReadOptions read) =>
        read.IsPart && OtherRegion?.Fallback is { IsAhead: true } node ? node.Session : null;

    /// <inheritdoc/>
    public ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (!_isStarted && Interlocked.Increment(ref _calls) >= CallsBeforeSpare)
        {
            StartSpare();
        }

        return Current is { } session ? new(session) : first.ConnectAsync(timeout, cancellation);
    }

    /// <summary>Has the first node checked until the result is disposed, because a call that is not sent twice waits.</summary>
    /// <param name="isWatch">A watch makes few calls, so it does not wait for <see cref="CallsBeforeSpare"/>.</param>
    public WaitingCall BeginWait(bool isWatch)
    {
        Interlocked.Increment(ref _waiting);

        // A write that follows the leader gets its session without ConnectAsync.
        if (!_isStarted && (isWatch || Interlocked.Increment(ref _writes) >= CallsBeforeSpare))
        {
            StartSpare();
        }

        return new(this);
    }

    public readonly struct WaitingCall(LinkPair links) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref links._waiting);
    }

    private void StartSpare()
    {
        lock (_gate)
        {
            if (_isStarted)
            {
                return;
            }

            _isStarted = true;

            // The loops outlive the scopes and the trace of the call that starts them.
            using var suppressed = ExecutionContext.IsFlowSuppressed() ? default(AsyncFlowControl?) : ExecutionContext.SuppressFlow();
            var left = StartsSpareAfter - time.GetElapsedTime(_began);
            var delay = left > TimeSpan.Zero ? left : TimeSpan.Zero;
            spare.Start(delay);
            OtherRegion?.Start(delay + OtherRegionAfter);
            _waitCheck = time.CreateTimer(_ => CheckForWaiting(), null, WaitCheckPeriod, WaitCheckPeriod);
        }
    }

    private void CheckForWaiting()
    {
        if (Volatile.Read(ref _waiting) > 0)
        {
            Check(first.Current);
        }
    }

    /// <summary>Finds out in the background whether the node of a session is silent, because a call over it is late or has failed.</summary>
    public void Check(LinkSession? session)
    {
        if (session is not null && ReferenceEquals(session, first.Current) && SpareFor(session) is { } other && !isTransferring()
            && Interlocked.Exchange(ref _isChecking, 1) == 0)
        {
            _ = CheckAsync(session, other);
        }
    }

    private async Task CheckAsync(LinkSession own, LinkSession other)
    {
        try
        {
            var limit = 4 * RoundTrip > SilenceLimit ? 4 * RoundTrip : SilenceLimit;
            var answer = PingAsync(own);
            if (await IsAnsweredAsync(answer, limit).ConfigureAwait(false))
            {
                return;
            }

            // The spare is asked afterwards. If this process has stalled and not the node, the first answer arrives meanwhile.
            if (!await IsAnsweredAsync(PingAsync(other), limit).ConfigureAwait(false) || answer is { IsCompleted: true, Result: true })
            {
                return;
            }

            _silent = own;
            var untilDrop = DropPeriod - (_droppedAt is { } at ? time.GetElapsedTime(at) : DropPeriod);
            if (untilDrop > TimeSpan.Zero && await AnswersAgainAsync(answer, untilDrop).ConfigureAwait(false))
            {
                return;
            }

            if (ReferenceEquals(own, first.Current) && spare.Current is not null)
            {
                // Reads, watches and writes that wait for the node are then repeated at the spare.
                _droppedAt = time.GetTimestamp();
                LogSilent(logger, own.Gateway, other.Gateway);
                first.Drop(own);
            }
        }
        finally
        {
            _silent = null;
            Volatile.Write(ref _isChecking, 0);
        }
    }

    /// <summary>Waits for the whole time, unless the node answers.</summary>
    private async Task<bool> AnswersAgainAsync(Task<bool> answer, TimeSpan limit)
    {
        var over = Task.Delay(limit, time, _stop.Token);
        if (await IsAnsweredAsync(answer, limit).ConfigureAwait(false))
        {
            return true;
        }

        await over.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return false;
    }

    private async Task<bool> IsAnsweredAsync(Task<bool> answer, TimeSpan limit)
    {
        await ((Task)answer).WaitAsync(limit, time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answer is { IsCompleted: true, Result: true };
    }

    /// <summary>True if the node has answered. A refusal, such as that of a rate limit, is an answer too. Never throws.</summary>
    private static async Task<bool> PingAsync(LinkSession session)
    {
        try
        {
            await session.Node.PingAsync().AsTask().WaitOrAbandonAsync(session).ConfigureAwait(false);
            return true;
        }
        catch (Exception e)
        {
            return e is QuicksilverException or RpcException { StatusCode: StatusCode.ResourceExhausted };
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        lock (_gate)
        {
            _isStarted = true;
            _waitCheck?.Dispose();
        }

        await _stop.CancelAsync().ConfigureAwait(false);

        // The other links use the dialer of the first link.
        if (OtherRegion is not null)
        {
            await OtherRegion.DisposeAsync().ConfigureAwait(false);
        }

        await spare.DisposeAsync().ConfigureAwait(false);
        await first.DisposeAsync().ConfigureAwait(false);
    }

    [LoggerMessage(3, LogLevel.Information, "Gateway {Gateway} does not answer. Calls go to the second node at {Spare}")]
    private static partial void LogSilent(ILogger logger, string gateway, string spare);
}
