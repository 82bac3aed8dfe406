namespace Quicksilver.Core;

/// <summary>
/// Learns how long the answers of one operation take, and so from when on a request is too slow. Any thread may add a duration, and one
/// thread at a time may update the limit.
/// </summary>
/// <remarks>
/// New durations become usual only after half an hour. Otherwise a change that slows an operation would excuse itself.
/// In the first minutes the limit can fall, because the answers of an instance that has just started are slow.
/// </remarks>
internal sealed class UsualDuration
{
    /// <summary>A request is too slow if it takes this many times as long as 19 of 20 requests do.</summary>
    private const int Factor = 5;

    private const int MinSamples = 5;

    /// <summary>This many quick answers in a row end a cold start.</summary>
    private const int WarmSamples = 15;

    private const int Buckets = 40;

    /// <summary>The upper bound of the first bucket, so no limit is below a second. Two buckets double the duration.</summary>
    private static readonly TimeSpan s_shortest = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan s_generation = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan s_warmUp = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan s_minLearning = TimeSpan.FromSeconds(15);

    // Each array is a histogram of durations.
    private readonly int[] _added = new int[Buckets];
    private readonly float[] _latest = new float[Buckets];
    private readonly float[] _fresh = new float[Buckets];
    private readonly float[] _waiting = new float[Buckets];
    private readonly float[] _usual = new float[Buckets];
    private TimeSpan _rotatedAt;
    private long _limit = long.MaxValue;

    /// <summary>The limit is infinite until the usual duration is known.</summary>
    public TimeSpan Limit => new(Volatile.Read(ref _limit));

    public bool IsKnown => Limit < TimeSpan.MaxValue;

    public void Add(TimeSpan duration, int requests)
    {
        var bucket = duration <= s_shortest ? 0 : (int)Math.Ceiling(2 * Math.Log2(duration / s_shortest));
        Interlocked.Add(ref _added[Math.Min(bucket, Buckets - 1)], requests);
    }

    /// <param name="age">The time since the first request of the operation.</param>
    /// <param name="open">How long each of its unfinished requests has taken so far.</param>
    public void Update(TimeSpan age, IEnumerable<TimeSpan> open)
    {
        for (var i = 0; i < Buckets; i++)
        {
            var added = Interlocked.Exchange(ref _added[i], 0);
            _latest[i] += added;
            (IsKnown ? _fresh : _usual)[i] += added;
        }

        if (age < s_warmUp)
        {
            ForgetColdStart(open);
        }

        if (!IsKnown)
        {
            // Of streams and long polls, the short ones end first. So the long ones must have had the time to show.
            var samples = _usual.Sum();
            var limit = LimitOf(_usual);
            if (samples < MinSamples || age < s_minLearning + (2 * limit) || open.Count(duration => duration > limit) > samples / 100)
            {
                return;
            }

            _rotatedAt = age;
        }
        else if (age - _rotatedAt >= s_generation)
        {
            _rotatedAt = age;
            for (var i = 0; i < Buckets; i++)
            {
                _usual[i] = (_usual[i] * 0.75f) + _waiting[i];
                _waiting[i] = _fresh[i];
                _fresh[i] = 0;
            }
        }

        Volatile.Write(ref _limit, LimitOf(_usual).Ticks);
    }

    private void ForgetColdStart(IEnumerable<TimeSpan> open)
    {
        if (_latest.Sum() < WarmSamples)
        {
            return;
        }

        var limit = LimitOf(_latest);
        if (2 * limit < LimitOf(_usual) && open.All(duration => duration < limit))
        {
            _latest.CopyTo(_usual, 0);
        }

        Array.Clear(_latest);
    }

    private static TimeSpan LimitOf(float[] durations)
    {
        var bucket = Buckets - 1;
        var slowest = durations.Sum() / 20;
        while (bucket > 0 && durations[bucket] <= slowest)
        {
            slowest -= durations[bucket--];
        }

        return s_shortest * Factor * Math.Pow(2, bucket / 2.0);
    }
}
