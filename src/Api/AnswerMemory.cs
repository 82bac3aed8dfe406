using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// What the values of answers with many keys may take of this process, of all callers together: whoever reads slowly keeps his until he has read them.
/// Any number of callers at the same time.
/// </summary>
/// <param name="maxBytes">At least the longest answer.</param>
internal sealed class AnswerMemory(long maxBytes)
{
    private long _taken;

    /// <summary>An eighth of what the process may have.</summary>
    public AnswerMemory()
        : this(Math.Max(Limits.MaxReadBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8))
    {
    }

    /// <summary>Counts entries until the end of a request. Throws <see cref="QuicksilverException"/> (Overloaded) where others have taken too much.</summary>
    /// <param name="entries">Null for a key that does not exist.</param>
    public void Take(HttpContext request, IEnumerable<Entry?> entries) =>
        request.Response.RegisterForDispose(Take(entries.Sum(static entry => entry is null || entry.IsLeftOut ? 0L : entry.Value.Length)));

    /// <summary>Counts a part of a watch's initial state until the result is disposed; null for other events.</summary>
    public IDisposable? Take(WatchEvent? told) => told is WatchEvent.Loading loading
        ? Take(loading.Changes.Sum(static change => change is Change.Put put ? (long)put.Key.Span.Length + put.Entry.Value.Length : 0))
        : null;

    /// <summary>Counts bytes until the result is disposed.</summary>
    public IDisposable Take(long bytes)
    {
        if (Interlocked.Add(ref _taken, bytes) > maxBytes)
        {
            Interlocked.Add(ref _taken, -bytes);
            throw new QuicksilverException(QuicksilverErrorCode.Overloaded, "The node has no memory for this answer: other callers have not read theirs yet. Try again, or ask for fewer keys.")
            {
                RetryAfter = TimeSpan.FromSeconds(1),
            };
        }

        return new Share(this, bytes);
    }

    private sealed class Share(AnswerMemory memory, long bytes) : IDisposable
    {
        private long _bytes = bytes;

        public void Dispose() => Interlocked.Add(ref memory._taken, -Interlocked.Exchange(ref _bytes, 0));
    }
}
