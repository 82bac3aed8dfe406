namespace Quicksilver.Core;

/// <summary>The requests that an instance has answered, and how many of them have failed.</summary>
/// <param name="Total">Since the instance began to count.</param>
/// <param name="Recent">Within <see cref="RequestWindow.Length"/>.</param>
internal readonly record struct RequestFigures(long Total, long Failed, long Recent, long RecentFailed);

/// <summary>Remembers the counts of the last hour. It is not thread-safe.</summary>
internal sealed class RequestWindow(TimeProvider time)
{
    /// <summary>Long enough that a short outage of a dependency says little about the usual rate of failures.</summary>
    public static readonly TimeSpan Length = TimeSpan.FromHours(1);

    private readonly Queue<(long At, long Total, long Failed)> _earlier = new([(time.GetTimestamp(), 0, 0)]);

    /// <summary>Takes the counts since the instance began to count, and adds those of the last hour.</summary>
    public RequestFigures Read(long total, long failed)
    {
        _earlier.Enqueue((time.GetTimestamp(), total, failed));
        while (time.GetElapsedTime(_earlier.Peek().At) > Length)
        {
            _earlier.Dequeue();
        }

        var first = _earlier.Peek();
        return new(total, failed, total - first.Total, failed - first.Failed);
    }
}
