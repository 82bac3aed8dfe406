using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: only a load or much growth stops at a full heap. Method: rows over a heap whose figures the test sets.</summary>
public sealed class HeapGuardTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly TestHeap _heap = new();

    [Fact]
    public void A_large_load_stops_at_a_full_heap_and_a_small_one_does_not()
    {
        _heap.LiveBytes = _heap.LimitBytes;
        NewRows().Apply(Puts(0, 100, 1_000));

        Assert.Throws<InsufficientMemoryException>(() => NewRows().Apply(Puts(0, 5_000, 1_000)));
    }

    [Fact]
    public void A_load_counts_the_map_that_it_has_not_built_yet()
    {
        _heap.LiveBytes = 85 << 20;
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
        _heap.LiveBytes = _heap.LimitBytes;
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
        var second = NewRows(served, continuesServed);

        second.Prepare(RowBlock.Of(Puts(0, 1, 10, revision), isPage: true))();

        Assert.Equal(isShared, ReferenceEquals(served.Values.Single(), second.StateAt(default).Values.Single()));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(8, 0)]
    [InlineData(8, 1)]
    public void Loads_on_one_heap_leave_its_reserve_free_together(int tables, int owedPerByte)
    {
        const int ChangeBytes = 64 << 10;
        var loading = Enumerable.Range(0, tables).ToDictionary(_ => new HeapGuard(_heap, _time), _ => 0L);
        var most = 0L;
        while (loading.Count > 0)
        {
            // In turns, all tables measure at nearly the same time, and so find the same free memory.
            foreach (var guard in loading.Keys.ToArray())
            {
                _heap.LiveBytes += ChangeBytes;
                var owed = loading[guard] += owedPerByte * ChangeBytes;
                most = Math.Max(most, _heap.LiveBytes + loading.Values.Sum());
                if (Record.Exception(() => guard.AfterChange((1 + owedPerByte) * ChangeBytes, ChangeBytes, owed)) is { } error)
                {
                    Assert.IsType<InsufficientMemoryException>(error);
                    loading.Remove(guard);
                    guard.Dispose();
                }
            }
        }

        // The reserve has 10 MiB, and one table may take its step of 2 MiB from it.
        Assert.InRange(most, 80 << 20, 92 << 20);
        Assert.Equal(0, _heap.ClaimedBytes);
    }

    [Fact]
    public void A_table_claims_memory_only_until_it_publishes()
    {
        var rows = NewRows();
        rows.Apply(Puts(0, 5_000, 1_000));
        Assert.NotEqual(0, _heap.ClaimedBytes);

        rows.StateAt(default);

        Assert.Equal(0, _heap.ClaimedBytes);
    }

    private TableRows<string> NewRows(TableState<string>? served = null, bool continuesServed = false) =>
        new(new(new()), served, new(_heap, _time), (_, reason) => Assert.Fail(reason)) { ContinuesServed = continuesServed };

    private static Change[] Puts(int first, int count, int bytes, int revision = 1)
    {
        var entry = new Entry(Encoding.UTF8.GetBytes(new string('x', bytes)), default, new(revision));
        return [.. Enumerable.Range(first, count).Select(i => new Change.Put($"{i:D6}", entry))];
    }
}
