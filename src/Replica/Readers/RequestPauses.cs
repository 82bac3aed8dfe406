namespace Quicksilver.Replica;

/// <summary>
/// Learns how long reports may lack an operation that is in use. Callers poll or come in bursts, and the operations of a large application
/// take turns in its reports. Times are seconds since the node started. It is not thread-safe.
/// </summary>
internal sealed class RequestPauses
{
    /// <summary>A pause is unusual if it is this many times as long as the longest of the latest ones.</summary>
    private const int Margin = 3;

    /// <summary>The latest pauses are those of two groups of this size.</summary>
    private const int PausesOfGroup = 30;

    private const int EnoughPauses = 10;

    /// <summary>Shorter pauses are counted together, so that the reports of many instances do not crowd the long pauses out.</summary>
    private const double ShortestSeconds = 5;

    private double _uncounted;
    private (double Former, double Present) _longest;
    private long _count;
    private double? _requestedAt;

    /// <summary>True if enough pauses have been seen.</summary>
    public bool IsKnown => _count >= EnoughPauses;

    /// <summary>The longest pause that is still usual.</summary>
    public double Limit => Margin * Math.Max(ShortestSeconds, Math.Max(_longest.Former, _longest.Present));

    public void Add(double now, CountedTime time)
    {
        // The time of changes that were taken back is not a pause.
        var pause = _requestedAt is { } at ? 60 * time.MinutesSince(at, now) : 0;
        _requestedAt = now;
        _longest.Present = Math.Max(_longest.Present, pause);
        _uncounted += pause;
        if (_uncounted >= ShortestSeconds)
        {
            _uncounted = 0;
            _longest = ++_count % PausesOfGroup == 0 ? (_longest.Present, 0) : _longest;
        }
    }
}
