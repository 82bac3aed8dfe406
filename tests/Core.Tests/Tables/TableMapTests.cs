namespace Quicksilver.Core.Tests;

/// <summary>Goal: the rows of a scan are all there for whatever call comes next. Method: each call of the builder, compared with a dictionary.</summary>
public sealed class TableMapTests
{
    public static MatrixTheoryData<int, string> Cases => new([0, 1, 2, 9_000], ["snapshot", "find", "put first", "put last", "remove", "remove many"]);

    [Fact]
    public void A_change_of_a_large_map_leaves_the_last_snapshot_as_it_was_and_shares_its_other_rows()
    {
        var map = new TableMapBuilder<int>();
        Enumerable.Range(0, 50_000).ToList().ForEach(i => map.Set($"{i}", i, bytes: 1));
        var before = map.Snapshot();
        map.Set("7", -1, bytes: 1);
        var after = map.Snapshot();

        Assert.Equal((7, -1), (TableMap.Find(before, "7").Value, TableMap.Find(after, "7").Value));
        var copied = after.SelectMany(group => group).Except(before.SelectMany(group => group));
        Assert.InRange(TableMap.RowsOf<int>([[.. copied]]).Count(), 1, 200);
    }

    [Fact]
    public void The_difference_of_two_snapshots_has_each_changed_key_once_while_the_map_grows_and_shrinks()
    {
        var (random, map) = (new Random(1), new TableMapBuilder<int>());
        var (before, had) = (map.Snapshot(), new HashSet<string>());
        for (var round = 0; round < 120; round++)
        {
            var (has, touched) = (had.ToHashSet(), new HashSet<string>());
            for (var left = round % 2 == 0 ? 2 : random.Next(2_000); left > 0; left--)
            {
                var key = $"key {random.Next(20_000)}";
                touched.Add(key);
                if (random.Next(120) >= round)
                {
                    map.Set(key, round, bytes: 1);
                    has.Add(key);
                }
                else
                {
                    map.Remove(key);
                    has.Remove(key);
                }
            }

            var after = map.Snapshot();
            Assert.Equal(touched.Where(key => had.Contains(key) || has.Contains(key)).Order(), TableDifference.KeysOf(before, after).Order());
            (before, had) = (after, has);
        }
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void Each_call_sees_the_rows_of_a_scan(int count, string call)
    {
        var map = new TableMapBuilder<int>();
        Dictionary<string, int> expected = [];
        for (var i = 0; i < count; i++)
        {
            Put(i, i);
        }

        switch (call)
        {
            case "find":
                Assert.Equal(count > 0, map.Find("0000").Key is not null);
                break;
            case "put first":
                Put(0, -1);
                break;
            case "put last":
                Put(count - 1, -1);
                break;
            case "remove":
                map.Remove("0000");
                expected.Remove("0000");
                break;
            case "remove many":
                expected.Keys.Where(key => key.EndsWith('0')).ToList().ForEach(key => map.Remove(key));
                expected = expected.Where(row => !row.Key.EndsWith('0')).ToDictionary();
                break;
        }

        Assert.Equal((expected.Count, 10L * expected.Count), (map.Count, map.Bytes));
        var segments = map.Snapshot();
        Assert.Equal(expected.Keys.Order(), TableMap.RowsOf(segments).Select(row => row.Key).Order());
        Assert.All(expected, row => Assert.Equal(row.Value, TableMap.Find(segments, row.Key).Value));

        void Put(int number, int value)
        {
            map.Set($"{number:D4}", value, bytes: 10);
            expected[$"{number:D4}"] = value;
        }
    }
}
