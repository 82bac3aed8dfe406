using Quicksilver.Core;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: a table's changes are reported in time, and cheaply. Method: ten minutes of changes in simulated time.</summary>
public sealed class ReportPaceTests
{
    [Theory]
    [InlineData(10, 5_000)]
    [InlineData(100, 5_000)]
    [InlineData(1_500, 5_000)]
    [InlineData(6_000, 500)]
    [InlineData(25_000, 500)]
    public void Lone_change_is_reported_promptly_and_steady_changes_share_reports(int gapMilliseconds, int longestMilliseconds)
    {
        var period = StateReporter.DefaultPeriod;
        var pace = new ReportPace(period, new(gapMilliseconds));
        var (news, due, changedAt, reports) = (ReaderNews.None, TimeSpan.Zero, 0, 0);
        for (var at = 0; at < 600_000; at += 10)
        {
            var now = TimeSpan.FromMilliseconds(at);
            if (now >= due)
            {
                Assert.True(news == ReaderNews.None || (at - changedAt >= 200 && at - changedAt <= longestMilliseconds), $"{changedAt} to {at}");
                pace.OnReported(now, news, period / 10, period, isUneven: false);
                (news, due, reports) = (ReaderNews.None, pace.Plan(now, ReaderNews.None), reports + 1);
            }

            if (at > 0 && at % gapMilliseconds == 0 && news == ReaderNews.None)
            {
                (news, due, changedAt) = (ReaderNews.Rows, pace.Plan(now, ReaderNews.Rows), at);
            }
        }

        Assert.InRange(reports, 60, 123);
    }
}
