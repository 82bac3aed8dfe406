using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Outcomes of the commands that were handed over together, and what the answer said beside them.</summary>
internal readonly record struct MergedOutcomes(ArraySegment<CommitOutcome> Outcomes, AnswerContext Context);

/// <summary>
/// Merges what many callers commit at the same time: while one call is on its way, the next gathers; a lone commit goes at once.
/// No timer gathers them. Measured 1.5 to 2 times the write rate at 64 callers (docs/internals/profiles.md).
/// </summary>
/// <param name="send">Sends one call. An exception is the fate of all its commands.</param>
/// <param name="span">How the span of a call is called in a trace.</param>
internal sealed class CommitMerger(Func<CommitManyRequest, Task<CommitManyAnswer>> send, string span = Traces.Call)
{
    /// <summary>Most commands that wait for the call before; beyond it the answer is Overloaded.</summary>
    public const int MaxWaitingCommands = 65_536;

    /// <summary>Most bytes of commands that wait.</summary>
    public const long MaxWaitingBytes = 64L << 20;

    /// <summary>What Overloaded tells the caller to wait.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a call without an answer holds up the commands behind it.</summary>
    internal static readonly TimeSpan HoldFor = TimeSpan.FromMilliseconds(500);

    /// <summary>A small call without an answer for this long is sent once more.</summary>
    internal static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(2);

    /// <summary>Most calls that were overtaken and are still in flight. Beyond it commands wait: the node is slow, and has not lost a call.</summary>
    internal const int MaxLateCalls = 4;

    /// <summary>Bytes per second of the slowest link: a large call gets that much more time, or its copy would only compete with it.</summary>
    private const double SlowestLink = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _waiting = new();
    private int _waitingCommands;
    private long _waitingBytes;
    private bool _calling;
    private int _lateCalls;
    private int _bulkCalls;
    private long _bulkBytes;

    /// <summary>
    /// If set, a call whose answer is late is overtaken and repeated, and <see cref="BulkCommands"/> go at once in calls of their own. Null:
    /// calls are made strictly one after the other, each once.
    /// </summary>
    internal TimeProvider? Time { get; init; }

    private sealed class Waiting(IReadOnlyList<ReadOnlyMemory<byte>> commands, Deadline? deadline, CancellationToken cancellation)
    {
        /// <summary>True where the caller is gone: what was not sent by then is not sent any more.</summary>
        public bool IsAbandoned => cancellation.IsCancellationRequested;

        /// <summary>False once the caller may have gone on to its next write, which a copy of this one would overwrite.</summary>
        public bool MayBeRepeated => !IsAbandoned && deadline?.Left != TimeSpan.Zero;

        public IReadOnlyList<ReadOnlyMemory<byte>> Commands { get; } = commands;

        public int Bytes { get; } = commands.Sum(command => command.Length);

        public TraceOrigin? Origin { get; } = TraceOrigin.Now;

        public TaskCompletionSource<MergedOutcomes> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>
    /// Commits commands in this order, possibly together with others'. Cancelling means that the caller stops waiting; they may
    /// be committed all the same. Throws what the call threw.
    /// </summary>
    public Task<MergedOutcomes> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation) =>
        CommitAsync(commands, null, cancellation);

    /// <param name="deadline">When the caller stops waiting; null if only its token says so.</param>
    internal Task<MergedOutcomes> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, Deadline? deadline, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(commands);
        var waiting = new Waiting(commands, deadline, cancellation);
        if (Time is not null && BulkCommands.AreIn(commands))
        {
            _ = SendBulkAsync(waiting);
            return waiting.Done.Task.WaitAsync(cancellation);
        }

        List<Waiting>? batch = null;
        lock (_gate)
        {
            // A lone one is let in whatever its size: a limit that refuses it for ever would be a dead end.
            if (_waiting.Count > 0 && (_waitingCommands + commands.Count > MaxWaitingCommands || _waitingBytes + waiting.Bytes > MaxWaitingBytes))
            {
                return Task.FromResult(new MergedOutcomes(CommitOutcome.Overloaded(RetryAfter).Repeat(commands.Count), default));
            }

            _waiting.Enqueue(waiting);
            _waitingCommands += commands.Count;
            _waitingBytes += waiting.Bytes;
            if (!_calling)
            {
                batch = TakeBatch();
                _calling = batch.Count > 0;
            }
        }

        if (batch is not null)
        {
            _ = SendAsync(batch);
        }

        return waiting.Done.Task.WaitAsync(cancellation);
    }

    /// <summary>Merging gains it nothing. In the queue it would hold up small writes, and wait a round trip for each MiB.</summary>
    private async Task SendBulkAsync(Waiting waiting)
    {
        var bytes = Interlocked.Add(ref _bulkBytes, waiting.Bytes);
        if (bytes > MaxWaitingBytes && bytes > waiting.Bytes)
        {
            waiting.Done.TrySetResult(new(CommitOutcome.Overloaded(RetryAfter).Repeat(waiting.Commands.Count), default));
        }
        else if (!waiting.IsAbandoned)
        {
            // With many in flight a late answer means a queue at the hub, which copies of them all would double.
            await CallAsync([waiting], repeats: Interlocked.Increment(ref _bulkCalls) <= MaxLateCalls).ConfigureAwait(false);
            Interlocked.Decrement(ref _bulkCalls);
        }

        Interlocked.Add(ref _bulkBytes, -waiting.Bytes);
    }

    /// <summary>Sends a batch, and then what has gathered meanwhile, one call after the other.</summary>
    private async Task SendAsync(List<Waiting> batch)
    {
        while (batch.Count > 0)
        {
            var call = CallAsync(batch);
            if (Time is { } time && !await EndsAsync(call, HoldFor, time).ConfigureAwait(false) && Volatile.Read(ref _lateCalls) < MaxLateCalls)
            {
                _ = CountLateAsync(call);
            }
            else
            {
                await call.ConfigureAwait(false);
            }

            // Let the callers that were just answered come back with their next commands, or they would split into two
            // alternating halves and batches would be half as large.
            await default(PoolYield);
            lock (_gate)
            {
                batch = TakeBatch();
                _calling = batch.Count > 0;
            }
        }
    }

    private static async ValueTask<bool> EndsAsync(Task call, TimeSpan within, TimeProvider time)
    {
        await call.WaitAsync(within, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.IsCompleted;
    }

    private async Task CountLateAsync(Task call)
    {
        Interlocked.Increment(ref _lateCalls);
        await call.ConfigureAwait(false);
        Interlocked.Decrement(ref _lateCalls);
    }

    /// <summary>Sends a batch, and gives each of its callers the answer or the exception. Throws nothing.</summary>
    private async Task CallAsync(List<Waiting> batch, bool repeats = true)
    {
        using var traced = CarriedTrace.StartShared(span, batch.ConvertAll(waiting => waiting.Origin));
        try
        {
            var commands = batch.SelectMany(waiting => waiting.Commands).ToList();
            traced.Span?.SetTag(Traces.CommandsTag, commands.Count);
            var lists = batch.ConvertAll(waiting => waiting.Commands);
            var request = new CommitManyRequest(CommandBatch.Pack(commands))
            {
                Authors = AuthoredCommands.AuthorsOf(lists), Credentials = AuthoredCommands.CredentialsOf(lists),
            };
            var call = send(request);
            if (repeats && Time is { } time
                && !await EndsAsync(call, RepeatAfter + TimeSpan.FromSeconds(request.Commands.Length / SlowestLink), time).ConfigureAwait(false)
                && batch.TrueForAll(waiting => waiting.MayBeRepeated))
            {
                call = RepeatedCall.AnswerAsync(
                    call, RepeatAsync(request), commands.Count, early => Answer(batch, commands.Count, early, onlySettled: true), time);
            }

            Answer(batch, commands.Count, await call.ConfigureAwait(false));
        }
        catch (Exception e)
        {
            traced.Span.Fails(e);
            foreach (var waiting in batch)
            {
                waiting.Done.TrySetException(e);
                _ = waiting.Done.Task.Exception;
            }
        }
    }

    /// <summary>What the second call throws at once must not be taken for the outcome of the first.</summary>
    private async Task<CommitManyAnswer> RepeatAsync(CommitManyRequest request) => await send(request).ConfigureAwait(false);

    private static void Answer(List<Waiting> batch, int commands, CommitManyAnswer answer, bool onlySettled = false)
    {
        if (answer.Outcomes.Length != commands)
        {
            throw new MalformedDataException($"{commands} commands were answered by {answer.Outcomes.Length} outcomes.");
        }

        var start = 0;
        foreach (var waiting in batch)
        {
            var outcomes = new ArraySegment<CommitOutcome>(answer.Outcomes, start, waiting.Commands.Count);
            if (!onlySettled || outcomes.All(RepeatedCall.IsSettled))
            {
                waiting.Done.TrySetResult(new(outcomes, answer.Context));
            }

            start += waiting.Commands.Count;
        }
    }

    private List<Waiting> TakeBatch()
    {
        var batch = new List<Waiting>();
        var commands = 0;
        var bytes = 0;
        while (_waiting.TryPeek(out var next)
            && (batch.Count == 0
                || (commands + next.Commands.Count <= Limits.MaxCommandsPerBatch && bytes + next.Bytes <= Limits.MaxBatchBytes)))
        {
            _waiting.Dequeue();
            _waitingCommands -= next.Commands.Count;
            _waitingBytes -= next.Bytes;
            if (next.IsAbandoned)
            {
                next.Done.TrySetCanceled();
                continue;
            }

            batch.Add(next);
            commands += next.Commands.Count;
            bytes += next.Bytes;
        }

        return batch;
    }
}
