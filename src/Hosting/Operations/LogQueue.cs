using System.Diagnostics.CodeAnalysis;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>
/// The lines that wait for the standard streams of the process, and the one thread that writes them. Safe for concurrent use.
/// Invariant: no caller waits for a stream, unless the operator has asked for that. If nothing reads the streams, the queue fills,
/// and further lines are dropped and counted.
/// </summary>
/// <param name="maxChars">The limit for the text of all lines that wait.</param>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "It lives until the process ends.")]
internal sealed class LogQueue(int maxChars, TimeProvider time) : ILogBacklog
{
    /// <summary>A line that cannot be written, for example to a full disk, is tried again after this time.</summary>
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan FlushPeriod = TimeSpan.FromMilliseconds(10);

    private readonly object _gate = new();
    private readonly Queue<(TextWriter Stream, string Text)> _lines = new();
    private readonly SemaphoreSlim _waiting = new(0);
    private int _chars;
    private long _added;
    private long _written;
    private long _dropped;
    private long _reported;

    public static LogQueue OfProcess { get; } = new(2 << 20, TimeProvider.System);

    /// <inheritdoc/>
    public long Added => Interlocked.Read(ref _added);

    /// <inheritdoc/>
    public long Written => Interlocked.Read(ref _written);

    /// <inheritdoc/>
    public bool HasRoom => Fill < 0.5;

    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>The limit for the number of lines that wait, which replaces the limit for their text. Null for none.</summary>
    public int? MaxLines { get; set; }

    /// <summary>True if a caller waits while the queue is full, so that no line is dropped.</summary>
    public bool WaitsIfFull { get; set; }

    private double Fill => MaxLines is { } lines ? (double)(Added - Written) / lines : (double)Volatile.Read(ref _chars) / maxChars;

    /// <summary>Queues a text with its line break. If the queue is full, it drops the text or waits.</summary>
    public void Offer(TextWriter stream, string text)
    {
        lock (_gate)
        {
            while (WaitsIfFull && Fill >= 1)
            {
                Monitor.Wait(_gate);
            }

            if (Fill < 1)
            {
                Add(stream, text);
            }
            else
            {
                Interlocked.Increment(ref _dropped);
            }
        }
    }

    /// <summary>Queues a text even if the queue is full. Only the few messages of a start and an exit may use this.</summary>
    public void Add(TextWriter stream, string text)
    {
        lock (_gate)
        {
            _lines.Enqueue((stream, text));
            _chars += text.Length;
            if (Interlocked.Increment(ref _added) == 1)
            {
                new Thread(WriteAll) { IsBackground = true, Name = "log writer" }.UnsafeStart();
            }
        }

        _waiting.Release();
    }

    /// <summary>The number of dropped lines that no earlier call has returned; 0 while the queue has no room for a report.</summary>
    public long TakeDropped()
    {
        lock (_gate)
        {
            var count = HasRoom ? Dropped - _reported : 0;
            _reported += count;
            return count;
        }
    }

    /// <summary>Returns when the lines that wait now are written, or when <paramref name="limit"/> has passed.</summary>
    public async Task FlushAsync(TimeSpan limit)
    {
        for (var (wanted, began) = (Added, time.GetTimestamp()); Written < wanted && time.GetElapsedTime(began) < limit;)
        {
            await Task.Delay(FlushPeriod, time);
        }
    }

    private void WriteAll()
    {
        while (true)
        {
            _waiting.Wait();
            (TextWriter Stream, string Text) line;
            lock (_gate)
            {
                line = _lines.Dequeue();
            }

            while (!TryWrite(line.Stream, line.Text))
            {
                Task.Delay(RetryPause, time).GetAwaiter().GetResult();
            }

            lock (_gate)
            {
                _chars -= line.Text.Length;
                Interlocked.Increment(ref _written);
                Monitor.PulseAll(_gate);
            }
        }
    }

    private bool TryWrite(TextWriter stream, string text)
    {
        try
        {
            stream.Write(text);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
        catch (Exception e) when (e is ObjectDisposedException or UnauthorizedAccessException or ArgumentException)
        {
            // The stream is closed, or its file has reached the size limit of the process. It will never take the line.
            Interlocked.Increment(ref _dropped);
            return true;
        }
    }
}
