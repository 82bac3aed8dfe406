using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>Goal: a size is exact or marked, and each request does bounded work. Method: a real store, counted in steps.</summary>
public sealed class KeyspaceCounterTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;
    private readonly KeyspaceCounter _counter;

    public KeyspaceCounterTests() => (_hub, _counter) = (new(_directory.Sub("hub")), new(_time));

    [Fact]
    public void A_small_keyspace_is_exact_after_each_change()
    {
        Put(0, 3_000);
        Assert.Equal(new(3_000, 27_000, true, false), Measure());
        _hub.ApplyOne(_hub.Commands.DeletePrefix(HubStore.Flags, "002"));
        Assert.Equal(new(2_000, 18_000, true, false), Measure());
    }

    [Fact]
    public void A_large_keyspace_is_estimated_until_a_count_has_seen_no_change()
    {
        Put(0, 120_000);
        _hub.Store.Flush();
        var first = Measure();
        Assert.Equal((false, true), (first.IsExact, first.IsCounting));
        Assert.InRange(first.Keys, 108_000, 132_000);

        _hub.ApplyOne(_hub.Commands.Delete(HubStore.Flags, "000000"));
        Assert.InRange(PassedRows.During(() => Measure()), 1, KeyspaceCounter.StepWork + 10);
        Assert.Equal(new(120_000, 1_080_000, false, false), Measure());

        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([false, false, true], new[] { Measure(), Measure(), Measure() }.Select(size => size.IsExact));
        Assert.Equal(0, PassedRows.During(() => Assert.Equal(119_999, Measure().Keys)));
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private void Put(int first, int count)
    {
        foreach (var part in Enumerable.Range(first, count).Chunk(Limits.MaxMutations))
        {
            _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [.. part.Select(i => Mutation.Put($"{i:D6}", "vv", "m"))]));
        }
    }

    private MeasuredSize Measure()
    {
        using var view = _hub.Store.AcquireView();
        long work = KeyspaceCounter.StepWork;
        return _counter.Measure(view, view.FindKeyspace(HubStore.Flags)!, [default], ref work);
    }
}
