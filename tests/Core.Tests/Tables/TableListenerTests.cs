using System.Text;
using CsCheck;
using Quicksilver.Client;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: a listener that fails misses no key. Method: random changes, and a listener that stops within its calls.</summary>
public sealed class TableListenerTests
{
    [Fact]
    public void The_copy_of_a_listener_equals_the_table_after_each_successful_call() => Gen.Int.Sample(seed =>
    {
        var random = new Random(seed);
        var rows = new TableRows<int>(new(new()), null, new(new ProcessHeap(), TimeProvider.System), (_, reason) => Assert.Fail(reason));
        var (listener, copy) = (new TableListener<int>(null), new Dictionary<string, int>());
        for (var step = 1; step < 50; step++)
        {
            // A key often returns to an earlier value.
            var key = $"{random.Next(6)}";
            var value = Encoding.UTF8.GetBytes($"{random.Next(1, 3)}");
            rows.Apply([random.Next(2) == 0 ? new Change.Deleted(key) : new Change.Put(key, new(value, default, default))]);
            var (change, fails) = (listener.ChangeTo(rows.StateAt(default)), random.Next(3) > 0);
            Assert.All(change.Keys, one => Assert.True(change.Current.ContainsKey(one) || change.Previous!.ContainsKey(one)));
            Assert.Distinct(change.Keys);
            var different = change.Keys.Where(one => change.Previous?.GetValueOrDefault(one) != change.Current.GetValueOrDefault(one));
            foreach (var changed in different.Take(fails ? random.Next(3) : int.MaxValue))
            {
                copy[changed] = change.Current.GetValueOrDefault(changed);
            }

            if (fails)
            {
                listener.OnFailed(change);
                continue;
            }

            listener.OnSucceeded(change);
            Assert.Equal(change.Current.ToDictionary(), copy.Where(row => row.Value != 0).ToDictionary());
        }
    });
}
