namespace Quicksilver.Sequencing;

/// <summary>The times by which requests are judged, as log times and durations in milliseconds.</summary>
/// <param name="Changed">When the ring got the change.</param>
/// <param name="Watched">Since when this leader has counted. It begins again with each ring.</param>
/// <param name="End">When the bake ends if nothing is in doubt.</param>
internal readonly record struct BakeTimes(long Changed, long Watched, long End, long Bake, long Now)
{
    public const long Minute = 60_000;

    /// <summary>A collapse that began later than the change must last this long, as a rise of failures must.</summary>
    public const long LateCollapseMilliseconds = 3 * Minute;

    /// <summary>For how long this leader has counted.</summary>
    public double Minutes => (double)(Now - Watched) / Minute;

    /// <summary>The three equal parts of that time.</summary>
    public (long Start, long End)[] Thirds
    {
        get
        {
            var third = (Now - Watched) / 3;
            return [(Watched, Watched + third), (Watched + third, Now - third), (Now - third, Now)];
        }
    }

    /// <summary>How long an operation must have done as usual before an outage counts as over.</summary>
    public long Calm => Math.Clamp(Bake / 2, Minute, 10 * Minute);

    /// <summary>How much longer a ring bakes while requests are in doubt.</summary>
    public long Extension => Math.Clamp(2 * Bake, 2 * Minute, 20 * Minute);

    /// <summary>When the time for a doubt is over. That is before the gate loses its patience, so that the hold has the counts.</summary>
    public long DeadlineOf(long doubtedSince) => Math.Min(Math.Max(End, doubtedSince) + Extension, doubtedSince + (29 * Minute));
}
