namespace Quicksilver.Core;

/// <summary>What has happened to a reader since its last report.</summary>
[Flags]
internal enum ReaderNews
{
    None = 0,

    /// <summary>A part that reads a prefix has reached a later revision, which may be a change of other keys.</summary>
    Progress = 1,

    /// <summary>A table has changed, as it may do hundreds of times a second.</summary>
    Rows = 2,

    /// <summary>Any other change of a state, a fault or a node.</summary>
    State = 4,

    /// <summary>The application waits for its first report.</summary>
    Start = 8,
}

/// <summary>Decides when news are reported. All times are since the start of the reader. For one thread at a time.</summary>
internal sealed class ReportPace(TimeSpan period, Random random)
{
    /// <summary>Between the reports of steady changes. By default, a receipt waits for twice as long.</summary>
    private readonly TimeSpan _steady = period / 2;

    private TimeSpan _reportedAt;
    private TimeSpan _earliest;
    private TimeSpan _earliestForRows = -period;
    private TimeSpan _due;
    private bool _isUneven;

    /// <param name="least">The time until the next report after a change.</param>
    /// <param name="most">The same without a change.</param>
    /// <param name="isUneven">True if one part has held the report back, so that a receipt may wait for its progress.</param>
    public void OnReported(TimeSpan now, ReaderNews news, TimeSpan least, TimeSpan most, bool isUneven)
    {
        if (IsOfRows(news))
        {
            // After a quiet time, two changes are reported promptly.
            _earliestForRows = Min(Max(_earliestForRows + _steady, now), now + _steady);
        }

        (_reportedAt, _earliest, _due, _isUneven) = (now, now + least, now + most, isUneven);
    }

    /// <summary>Returns when the next report is due. To be called when there are more news.</summary>
    public TimeSpan Plan(TimeSpan now, ReaderNews news)
    {
        // 200 to 500 ms by default. Until then, the node may still be busy sending the same change to other readers.
        var settled = Max(_earliest, now + (period * (0.02 + (0.03 * random.NextDouble()))));
        return _due = Min(_due, news switch
        {
            ReaderNews.None => _due,
            _ when news.HasFlag(ReaderNews.Start) => now,
            _ when news.HasFlag(ReaderNews.State) => _earliest,
            _ when IsOfRows(news) => Max(settled, _earliestForRows),
            _ => Max(settled, _reportedAt + _steady),
        });
    }

    private bool IsOfRows(ReaderNews news) => news.HasFlag(ReaderNews.Rows) || (_isUneven && news.HasFlag(ReaderNews.Progress));

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
