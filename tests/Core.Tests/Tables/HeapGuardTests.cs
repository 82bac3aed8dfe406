using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: only a load or much growth stops at a full heap. Method: rows over a heap whose figures the test sets.</summary>
public sealed class HeapGuardTests : IHeap
{
    private readonly FakeTimeProvider _time = new();
    private long _live;

    public long LimitBytes => 100 << 20;

    /// <summary>All that is not alive is garbage.</summary>
    public long UsedBytes => LimitBytes;

    public long MeasureLiveBytes() => _live;

    [Fact]
    public void A_large_load_stops_at_a_full_heap_and_a_small_one_does_not()
    {
        _live = LimitBytes;
        NewRows().Apply(Puts(0, 100, 1_000));

        Assert.Throws<InsufficientMemoryException>(() => NewRows().Apply(Puts(0, 5_000, 1_000)));
    }

    [Fact]
    public void A_load_counts_the_map_that_it_has_not_built_yet()
    {
        _live = 85 << 20;
        NewRows().Apply(Puts(0, 5_000, 1_000));

        Assert.Throws<InsufficientMemoryException>(() => NewRows().Apply(Puts(0, 100_000, 0)));
    }

    [Fact]
    public void Small_changes_apply_at_a_full_heap_unless_they_add_up_quickly()
    {
        // The next rows would make the map split its segments.
        var rows = NewRows();
        rows.Apply(Puts(0, 65_536, 0));
        rows.StateAt(default);
        _live = LimitBytes;
        void Grow(int first, TimeSpan pause)
        {
            foreach (var put in Puts(first, 2_000, 1_000))
            {
                rows.Apply([put]);
                rows.StateAt(default);
                _time.Advance(pause);
            }
        }

        Grow(100_000, TimeSpan.FromSeconds(1));
        Grow(100_000, TimeSpan.Zero);

        Assert.Equal(67_536, rows.StateAt(default).Keys.Count(rows.StateAt(default).ContainsKey));
        Assert.Throws<InsufficientMemoryException>(() => Grow(200_000, TimeSpan.Zero));
    }

    [Theory]
    [InlineData(true, 1, true)]
    [InlineData(true, 2, false)]
    [InlineData(false, 1, false)]
    public void A_second_load_shares_only_unchanged_values(bool continuesServed, int revision, bool isShared)
    {
        var first = NewRows();
        first.Apply(Puts(0, 1, 10));
        var served = first.StateAt(default(LogPosition) with { Revision = new(1) });
        var second = NewRows(served);

        second.Apply(Puts(0, 1, 10, revision), continuesServed);

        Assert.Equal(isShared, ReferenceEquals(served.Values.Single(), second.StateAt(default).Values.Single()));
    }

    private TableRows<string> NewRows(TableState<string>? served = null) =>
        new(new(new()), served, new(this, _time), (_, reason) => Assert.Fail(reason));

    private static Change[] Puts(int first, int count, int bytes, int revision = 1)
    {
        var entry = new Entry(Encoding.UTF8.GetBytes(new string('x', bytes)), default, new(revision));
        return [.. Enumerable.Range(first, count).Select(i => new Change.Put($"{i:D6}", entry))];
    }
}
