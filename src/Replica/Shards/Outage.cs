namespace Quicksilver.Replica;

/// <summary>Tells a source of values that is down from one that is only reconnecting. Safe for concurrent use.</summary>
internal sealed class Outage(TimeProvider time)
{
    /// <summary>A source that has failed for this long is known to be down. A link fails over to another node in less.</summary>
    public static readonly TimeSpan DownAfter = TimeSpan.FromSeconds(1);

    /// <summary>A failure after this time without a call begins a new outage: the source may have been up in between.</summary>
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private (long First, long Last)? _failures;

    public void OnAnswer()
    {
        lock (_gate)
        {
            _failures = null;
        }
    }

    /// <summary>The source has not answered for a fetch, which is worth a retry unless the source is known to be down.</summary>
    public void OnFailure(ValueFetch fetch)
    {
        lock (_gate)
        {
            var now = time.GetTimestamp();
            var since = _failures is var (first, last) && time.GetElapsedTime(last, now) < ForgetAfter ? first : now;
            _failures = (since, now);
            if (time.GetElapsedTime(since, now) < DownAfter)
            {
                fetch.IsWorthRetry = true;
            }
        }
    }
}
