namespace Quicksilver.Cluster;

/// <summary>How fast a count grows, between the moments at which that is asked: it costs nothing while nobody does. Safe for concurrent use.</summary>
internal sealed class RateMeter(TimeProvider time)
{
    /// <summary>Who asks again sooner hears the same.</summary>
    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private (long Count, long At)? _before;
    private double _perSecond;

    /// <summary>A second, since it was asked before; 0 for the first time, and where the count fell.</summary>
    public double Of(long count)
    {
        lock (_gate)
        {
            var now = time.GetTimestamp();
            if (_before is not { } before)
            {
                _before = (count, now);
            }
            else if (time.GetElapsedTime(before.At, now) is var passed && passed >= Shortest)
            {
                _perSecond = Math.Max(0, count - before.Count) / passed.TotalSeconds;
                _before = (count, now);
            }

            return _perSecond;
        }
    }
}
