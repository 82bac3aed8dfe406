using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// One request of a watch that its node answers in parts, each as soon as there is a change. It lasts no longer than a
/// request with one answer. It has one consumer at a time.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds nothing.")]
internal sealed class WatchStream(GrpcCalls node, LogPosition start, TimeProvider time) : IPartReceiver
{
    /// <summary>A slow consumer asks again after this time, because its session takes the clock of an answer as current.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(5);

    private readonly long _startedAt = time.GetTimestamp();
    private readonly CancellationTokenSource _cancelled = new();
    private readonly Lock _gate = new();
    private readonly ReceivedChanges _received = new(start);
    private Task<WatchAnswer?>? _last;
    private TaskCompletionSource? _arrived;

    public GrpcCalls Node => node;

    /// <summary>True once the consumer has got the last answer.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Sends the request. False if it cannot go as a frame.</summary>
    public bool TryStart(KeyspaceId keyspace, Core.WatchRequest request)
    {
        _last = node.TryStream(keyspace, request, this, _cancelled.Token);
        _last?.ObserveException();
        _last?.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(Execute);
        return _last is not null;
    }

    public bool Continues(LogPosition cursor) => _received.Continues(cursor) && time.GetElapsedTime(_startedAt) < MaxAge;

    /// <summary>Returns the next answer for a cursor that the stream continues, or null if that needs a new request.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<WatchAnswer?> NextAsync(Revision cursor)
    {
        WatchAnswer? changes;
        while (!TryTakeChanges(cursor, out changes, out var arrived))
        {
            await arrived.ConfigureAwait(false);
        }

        if (changes is not null)
        {
            return changes;
        }

        IsOver = true;
        return await _last!.ConfigureAwait(false) is { } last ? _received.EndWith(last, cursor) : null;
    }

    /// <summary>False if the caller must await <paramref name="arrived"/>, and then call this again.</summary>
    /// <param name="changes">Null if only the last answer is left.</param>
    public bool TryTakeChanges(Revision cursor, out WatchAnswer? changes, [NotNullWhen(false)] out Task? arrived)
    {
        lock (_gate)
        {
            // Invariant: all parts are added, under this lock, before the node's last answer completes the task.
            changes = _received.After(cursor);
            arrived = changes is not null || _last!.IsCompleted ? null : (_arrived ??= new()).Task;
            return arrived is null;
        }
    }

    /// <summary>Tells the node, where the request counts against the limit of its principal.</summary>
    public void Cancel() => _cancelled.Cancel();

    public void Accept(in ReadOnlySequence<byte> part)
    {
        var answer = ReadResponse.Parser.ParseFrom(part).ToWatchAnswer();
        lock (_gate)
        {
            _received.Add(answer);
        }
    }

    /// <summary>Continues the consumer on this thread.</summary>
    public void Execute()
    {
        TaskCompletionSource? arrived;
        lock (_gate)
        {
            (arrived, _arrived) = (_arrived, null);
        }

        arrived?.SetResult();
    }
}
