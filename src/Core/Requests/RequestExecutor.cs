using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Begins the operations of one client, and makes its reads over a link until they are answered or the deadline passes.</summary>
internal sealed class RequestExecutor(ILink link, QuicksilverClientOptions options, TimeProvider time)
{
    /// <summary>How often one read follows an answer to another ring. Nodes of several regions behind one address never agree.</summary>
    public const int MaxMoves = 4;

    private readonly HedgedReads? _hedged = link is LinkPair pair ? new(pair, time) : null;
    private bool _isClosed;

    public TimeProvider Time => time;

    /// <summary>Null for a client that keeps no second node.</summary>
    public LinkPair? Pair { get; } = link as LinkPair;

    /// <summary>Starts the clock of one operation. All its calls share it. Throws <see cref="ObjectDisposedException"/> once it is closed.</summary>
    /// <param name="limit">What the operation says; null for the client's.</param>
    public Deadline Begin(TimeSpan? limit = null)
    {
        ThrowIfClosed();
        return new(time, limit ?? options.Deadline);
    }

    /// <summary>Null for the clients inside a node.</summary>
    public ClientInstruments? Instruments { get; set; }

    public ClientInstruments.Timing Measure(string operation) => Instruments?.Start(operation) ?? default;

    /// <summary>True where an operation has the client's deadline.</summary>
    public bool IsUsual(TimeSpan? limit) => limit is null || limit == options.Deadline;

    /// <summary>
    /// No operation begins any more, and none is tried again: without a link each would try until its deadline, and a watch for ever. False
    /// where that was said before.
    /// </summary>
    public bool Close() => !Interlocked.Exchange(ref _isClosed, true);

    public bool IsClosed => Volatile.Read(ref _isClosed);

    private void ThrowIfClosed() => ObjectDisposedException.ThrowIf(IsClosed, typeof(QuicksilverClient));

    /// <summary>Makes a read that does not look up a keyspace. Returns Ok or a final refusal, and throws for a transient one.</summary>
    /// <param name="session">As for <see cref="ReadRetryPolicy"/>.</param>
    public ValueTask<TAnswer> ReadAsync<TAnswer>(
        Func<INodeCalls, ValueTask<TAnswer>> call, Session? session, ReadOptions read, Deadline deadline, CancellationToken cancellation)
        where TAnswer : class, IReadAnswer => ReadAsync((_, node) => call(node), null, session, read, deadline, cancellation);

    /// <summary>
    /// The loop of every read; <see cref="ReadRetryPolicy"/> decides. A cancellation is not sent to the node, except by a watch
    /// with credentials: a read ends there by itself, and the means to send it would cost every call.
    /// </summary>
    /// <param name="keyspace">
    /// Is looked up for <paramref name="call"/>. If it is not null, only Ok is returned, and the session has seen it.
    /// </param>
    /// <remarks>The result is pooled, so it must not reach an application, which may block on it.</remarks>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<TAnswer> ReadAsync<TAnswer>(
        Func<KeyspaceInfo, INodeCalls, ValueTask<TAnswer>> call, KeyspaceClient? keyspace, Session? session, ReadOptions read,
        Deadline deadline, CancellationToken cancellation)
        where TAnswer : class, IReadAnswer
    {
        cancellation.ThrowIfCancellationRequested();
        CarriedTrace.SetCurrent();
        var policy = new ReadRetryPolicy(session, read, keyspace?.Name, options.MinBackoff);
        for (var moves = 0; ;)
        {
            ThrowIfClosed();
            var found = keyspace is null ? default : await keyspace.Binding.ResolveAsync(read, deadline, cancellation).ConfigureAwait(false);
            TAnswer? answer = null;
            LinkSession? connection = null;
            ReadDecision next;
            try
            {
                connection = Pair?.FallbackFor(read) ?? await link.ConnectAsync(deadline.Left, cancellation).ConfigureAwait(false);
                var called = call(found!, connection.Node);
                if (called.IsCompletedSuccessfully)
                {
                    // A node in this process has it at hand.
                    answer = called.Result;
                }
                else if (policy.MayHedge<TAnswer>() && Pair?.SpareFor(connection) is not null)
                {
                    answer = await _hedged!.WaitAsync(called, connection, call, found!, deadline, cancellation).ConfigureAwait(false);
                }
                else
                {
                    using var watch = typeof(TAnswer) == typeof(WatchAnswer) ? Pair?.BeginWait(isWatch: true) : null;
                    answer = await CallWaiter<TAnswer>.For(called, time).TakeAsync(connection, deadline.Left, cancellation).ConfigureAwait(false);
                }

                next = policy.OnAnswer(answer, deadline);
            }
            catch (QuicksilverException e) when (connection?.Node is IGatewayCalls
                && e is { Code: QuicksilverErrorCode.Unavailable, Outcome: WriteOutcome.NotCommitted })
            {
                next = policy.OnNotAdmitted(e, deadline);
            }
            catch (QuicksilverException e) when (e.Outcome != WriteOutcome.NotAWrite)
            {
                // A link does not know what it was wanted for.
                throw new QuicksilverException(e.Code, (ThreadPoolWatch.Explain(e, deadline) ?? e).Message, WriteOutcome.NotAWrite, e);
            }
            catch (Grpc.Core.RpcException e) when (cancellation.IsCancellationRequested)
            {
                throw new OperationCanceledException(e.Status.Detail, e, cancellation);
            }
            catch (Exception e) when (e is not (QuicksilverException or OutOfMemoryException) && !cancellation.IsCancellationRequested)
            {
                ThrowIfClosed();
                Pair?.Check(connection);
                next = policy.OnUnanswered(e, deadline);
            }

            switch (next.Step)
            {
                case ReadStep.Accept:
                    if (keyspace is not null)
                    {
                        session?.Learn(answer!.Context, answer.Context.Position);
                        if (moves++ < MaxMoves && keyspace.Binding.Follow(found!.Id, answer!.Context))
                        {
                            continue;
                        }

                        // History does not say whether a keyspace is staged, and no application runs on it.
                        if (answer is not HistoryAnswer
                            && keyspace.Reports?.OnRead(found!.Id, answer!.Context) is { IsCompleted: false } first)
                        {
                            await first.WaitAsync(deadline.Left, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                        }
                    }

                    return answer!;
                case ReadStep.Fail:
                    throw (answer is null ? ThreadPoolWatch.Explain(next.Failure!, deadline) : null) ?? next.Failure!;
                case ReadStep.Pause:
                    await Task.Delay(next.Pause, time, cancellation).ConfigureAwait(false);
                    break;
                case ReadStep.ResolveAgain:
                    keyspace!.Binding.Forget();
                    break;
            }
        }
    }
}
