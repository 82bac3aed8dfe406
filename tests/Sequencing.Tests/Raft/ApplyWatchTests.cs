using Microsoft.Extensions.Time.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: a member that is slow says how late it is. Method: four looks a second, each at one entry more, and fake time.</summary>
public sealed class ApplyWatchTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly ApplyWatch _watch;
    private long _committed;
    private long _applied;

    public ApplyWatchTests() => _watch = new(_time);

    /// <summary>Some seconds later, in which entries are applied so long after they were committed.</summary>
    private double LatenessAfter(double seconds, double delay, bool isStalled = false)
    {
        for (var look = 0; look < seconds * 4; look++)
        {
            _committed += isStalled ? 0 : 1;
            _applied = Math.Max(_applied, _committed - (long)(delay * 4));
            _time.Advance(TimeSpan.FromMilliseconds(250));
            _watch.Look(new(_committed), new(_applied), isStalled);
        }

        return _watch.Lateness.TotalSeconds;
    }

    [Fact]
    public void A_member_is_as_late_as_it_applies_what_was_committed()
    {
        Assert.Equal(0, LatenessAfter(seconds: 2, delay: 0.25));
        Assert.Equal(10, LatenessAfter(seconds: 30, delay: 10));
        Assert.Equal(20, LatenessAfter(seconds: 10, delay: 100));
        Assert.Equal(0, LatenessAfter(seconds: 1, delay: 0));
    }

    [Fact]
    public void A_member_whose_disk_stalls_gets_later_although_it_has_applied_all_that_it_knows()
    {
        Assert.Equal(0, LatenessAfter(seconds: 2, delay: 0));
        Assert.Equal(5, LatenessAfter(seconds: 5, delay: 0, isStalled: true));
        Assert.Equal(0, LatenessAfter(seconds: 1, delay: 0));
    }
}
