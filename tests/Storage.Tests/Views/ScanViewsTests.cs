using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>Goal: the Views for scans are released in time. Method: a real store with a clock and a disk that the test sets.</summary>
public sealed class ScanViewsTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;
    private long _freeBytes = long.MaxValue;

    public ScanViewsTests() =>
        _hub = new(_directory.Sub("hub"), options: StoreOptions.For(NodeId.Parse("hub-0"), () => _freeBytes) with { Time = _time });

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    /// <summary>Returns a View that only the scans hold.</summary>
    private View Keep()
    {
        using var view = _hub.Store.AcquireView();
        _hub.Store.ScanViews.Keep(HubStore.Flags, view.Position.Revision.Next, view);
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", $"{view.Position.Revision}"));
        return view;
    }

    private static bool IsHeld(View view)
    {
        using var held = view.TryAcquire() ? view : null;
        return held is not null;
    }

    private void Use(View view)
    {
        using var found = _hub.Store.ScanViews.Acquire(HubStore.Flags, view.Position.Revision, out _);
        Assert.Same(view, found);
    }

    [Fact]
    public void An_unused_view_goes_after_minutes_and_a_used_one_at_its_age()
    {
        var (used, unused) = (Keep(), Keep());
        var step = ScanViews.MaxIdle / 2;
        for (var age = step; age <= ScanViews.MaxAge; age += step)
        {
            Use(used);
            _time.Advance(step);
            Assert.Equal((age < ScanViews.MaxAge, age < ScanViews.MaxIdle), (IsHeld(used), IsHeld(unused)));
        }
    }

    [Fact]
    public void The_least_recently_used_view_makes_room()
    {
        var views = Enumerable.Range(0, ScanViews.MaxViews).Select(_ => Keep()).ToList();
        _time.Advance(TimeSpan.FromSeconds(1));
        Use(views[0]);
        views.Add(Keep());
        Assert.Same(views[1], Assert.Single(views, view => !IsHeld(view)));
    }

    [Fact]
    public void A_low_disk_and_a_closed_store_hold_no_view()
    {
        var before = Keep();
        _freeBytes = 1;
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(IsHeld(before));
        Assert.False(IsHeld(Keep()));

        _freeBytes = long.MaxValue;
        _time.Advance(TimeSpan.FromSeconds(1));
        var last = Keep();
        Assert.True(IsHeld(last));
        _hub.Reopen();
        Assert.False(IsHeld(last));
    }
}
