using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// Handles a frame without waiting, and returns the work that follows from it, if any. The body is valid only during the call.
/// </summary>
internal delegate IThreadPoolWorkItem? FrameHandler(FrameHead head, in ReadOnlySequence<byte> body);

/// <summary>The loop that reads the frames of a connection, on either side.</summary>
internal static class FrameReader
{
    /// <summary>
    /// Returns when the other side has closed the connection between two frames. Throws <see cref="MalformedDataException"/>, and
    /// what the stream and the handler throw.
    /// Invariant: work never delays the next frame, however long it blocks its thread.
    /// </summary>
    public static async Task RunAsync(PipeReader input, FrameHandler handle, CancellationToken stop)
    {
        IThreadPoolWorkItem? work = null;
        try
        {
            while (true)
            {
                var reading = new ReadBeforeWork(input.ReadAsync(stop), work);
                work = null;
                var result = await reading;
                var buffer = result.Buffer;
                while (FrameFormat.TryRead(ref buffer, out var head, out var body))
                {
                    if (handle(head, body) is { } next)
                    {
                        Queue(work);
                        work = next;
                    }
                }

                if (result.IsCompleted)
                {
                    if (!buffer.IsEmpty)
                    {
                        throw new MalformedDataException("The connection ended inside a frame.");
                    }

                    return;
                }

                input.AdvanceTo(buffer.Start, buffer.End);
            }
        }
        finally
        {
            Queue(work);
            await input.CompleteAsync().ConfigureAwait(false);
        }
    }

    private static void Queue(IThreadPoolWorkItem? work)
    {
        if (work is not null)
        {
            ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
        }
    }

    /// <summary>
    /// Awaits a read, and then gives the thread to the work of the last frame. That saves waking another thread, which is a large
    /// part of a lone call. The loop no longer needs this thread: it goes on wherever the read completes.
    /// </summary>
    private readonly struct ReadBeforeWork(ValueTask<ReadResult> read, IThreadPoolWorkItem? work) : ICriticalNotifyCompletion
    {
        public bool IsCompleted
        {
            get
            {
                var isCompleted = read.IsCompleted;
                Queue(isCompleted ? work : null);
                return isCompleted;
            }
        }

        public ReadBeforeWork GetAwaiter() => this;

        public ReadResult GetResult() => read.Result;

        public void OnCompleted(Action continuation) => throw new NotSupportedException();

        public void UnsafeOnCompleted(Action continuation)
        {
            var next = work;
            read.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(continuation);
            next?.Execute();
        }
    }
}
