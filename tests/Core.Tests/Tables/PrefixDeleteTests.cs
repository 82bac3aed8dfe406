using System.Text;
using CsCheck;
using Quicksilver.Client;
using Quicksilver.Model;
using static Quicksilver.Core.Tests.TestRows;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a prefix delete removes exactly the keys that start with its bytes, and does not visit the others. Method: random keys beside
/// a dictionary, keys whose hashes collide, and the counted work at two sizes.
/// </summary>
public sealed class PrefixDeleteTests
{
    /// <summary>UTF-16 and UTF-8 order these characters differently, and some share their first bytes or their first surrogate.</summary>
    private static readonly string[] s_characters = ["a", "ä", "ö", "\uFFFC", "\U0001F600", "\U0001F601", "\U0001F680"];

    [Fact]
    public void A_prefix_may_end_inside_any_character() => Gen.Int.Sample(
        seed =>
        {
            var random = new Random(seed);
            Key RandomKey() => string.Concat(random.GetItems(s_characters, random.Next(1, 7)));
            var model = Enumerable.Range(0, 2_000).Select(_ => RandomKey()).Distinct().ToDictionary(key => key, key => Put(key, "").Entry);
            var rows = NewRows<string>(new(new()));
            rows.Load(PutsOf(model));
            for (var step = 0; step < 20; step++)
            {
                var key = RandomKey().Span;
                var prefix = step == 0 ? Key.From([0x80]) : Key.From(key[..random.Next(1, Math.Min(key.Length, 8) + 1)]);
                Change[] changes = [new Change.PrefixDeleted(prefix), .. Enumerable.Range(0, 200).Select(_ => Put(RandomKey(), ""))];
                rows.Apply(changes);
                changes.ApplyTo(model);

                Assert.True(rows.StateAt(default).Keys.Select(Key.From).ToHashSet().SetEquals(model.Keys), $"Step {step} has other keys.");
            }
        },
        iter: 8);

    [Fact]
    public void Keys_with_the_same_hash_are_told_apart_within_a_range_and_between_ranges()
    {
        string[] keys = [.. Colliding(i => $"a{i}"), .. Colliding(i => $"{(i % 2 == 0 ? 'b' : 'y')}{i}", (one, other) => one[0] != other[0])];
        foreach (var deleted in keys)
        {
            var content = new TableContent<int>([], _ => true);

            // The further keys come out of order, so they split the ranges that have the colliding ones.
            string[] all = [.. keys, .. Enumerable.Range(0, 3_000).Select(i => $"{"aby"[i % 3]}{i}.")];
            Array.ForEach(all, key => content.Set(new(key, 0, TableMap.HashOf(key), 0)));
            foreach (var prefix in (string[])[deleted, "b", "a", "y"])
            {
                content.RemovePrefix(Encoding.UTF8.GetBytes(prefix));
                all = [.. all.Where(key => !key.StartsWith(prefix, StringComparison.Ordinal))];

                Assert.True(TableMap.RowsOf(content.Map.Snapshot()).Select(row => row.Key).ToHashSet().SetEquals(all), $"'{prefix}' has left other keys.");
            }
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_search_for_a_prefix_looks_up_two_ranges_at_any_size(bool ascends)
    {
        foreach (var count in (int[])[3_000, 30_000])
        {
            var (map, lookups) = (new TableMapBuilder<int>(), 0);
            var order = new KeyOrder((hash, found) =>
            {
                lookups++;
                map.FindKeys(hash, found);
            });
            foreach (var key in Enumerable.Range(0, count).Select(i => $"{(ascends ? i : i * 7_919 % count):D6}"))
            {
                map.Set(key, 0, bytes: 0);
                order.Add(key, TableMap.HashOf(key));
            }

            lookups = 0;

            Assert.Equal(10, order.WithPrefix("00123").Distinct().Count());
            Assert.InRange(lookups, 10, 512);
        }
    }

    [Fact]
    public void A_prefix_delete_allocates_about_as_much_in_ten_times_the_rows()
    {
        Assert.InRange(Measure(40_000), 1, 2 * Measure(4_000));

        static long Measure(int count)
        {
            var rows = NewRows<string>(new(new()));
            rows.Load(Enumerable.Range(0, count).Select(i => Put($"{i:D6}", "")));
            rows.StateAt(default);
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 100; i < 120; i++)
            {
                rows.Apply([new Change.PrefixDeleted($"{i:D5}")]);
                Assert.Equal(count - (10 * (i - 99)), rows.StateAt(default).Count);
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    /// <summary>Hashes have 32 bits, so about 100,000 keys have a pair.</summary>
    private static string[] Colliding(Func<int, string> keyOf, Func<string, string, bool>? isWanted = null)
    {
        var seen = new Dictionary<uint, int>();
        for (var i = 0; ; i++)
        {
            var hash = TableMap.HashOf(keyOf(i));
            if (!seen.TryAdd(hash, i) && isWanted?.Invoke(keyOf(seen[hash]), keyOf(i)) != false)
            {
                return [keyOf(seen[hash]), keyOf(i)];
            }
        }
    }
}
