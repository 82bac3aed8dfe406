using CsCheck;
using Quicksilver.Client;
using Quicksilver.Model;
using static Quicksilver.Core.Tests.TestRows;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: each index of each state has exactly the rows of that state, for ever. Method: random changes and reloads, after which all
/// states are searched and compared with the rows that they had when they were made.
/// </summary>
public sealed class TableIndexTests
{
    private static readonly string[] s_tags = ["a", "A", "b", "c", "d", "e", "f", "g"];

    /// <summary>A value is a list of tags. A dash stands for null, and an exclamation mark makes this index throw.</summary>
    private static readonly TableIndex<string, string> s_byFirst = new(value => value.Contains('!') ? throw new FormatException() : TagsOf(value)?[0]);
    private static readonly TableIndex<string, string> s_byAny = new(keys: TagsOf, StringComparer.OrdinalIgnoreCase);
    private static readonly TableIndex<string, int> s_byLength = new(value => value.Length);

    [Fact]
    public void The_indexes_of_each_state_equal_its_rows() => Gen.Int.Sample(
        seed =>
        {
            var random = new Random(seed);
            var parser = new TableParser<string>(new() { Indexes = { s_byFirst, s_byAny, s_byLength }, Validate = value => value != "invalid" });
            var (rows, stored, keys) = (NewRows(parser), new Dictionary<Key, Entry>(), random.GetItems([20, 150, 400], 1)[0]);
            List<(TableState<string> State, Dictionary<string, string> Rows)> states = [(rows.StateAt(default), [])];
            for (var revision = 1; revision <= 30; revision++)
            {
                List<Change> changes = random.Next(5) == 0 ? [new Change.PrefixDeleted(random.Next(3) == 0 ? "k" : $"k{random.Next(4)}")] : [];
                var named = Enumerable.Range(0, random.Next(1 << random.Next(9))).Select(_ => $"k{random.Next(keys)}").Distinct().ToArray();
                changes.AddRange(named.Select(key => random.Next(4) == 0 ? new Change.Deleted(key) : (Change)Put(key, RandomValue(random), revision)));
                changes.ApplyTo(stored);
                if (random.Next(6) == 0)
                {
                    rows = NewRows(parser, states[^1].State, parsesAhead: random.Next(2) == 0);
                    rows.Load(PutsOf(stored));
                }
                else
                {
                    rows.Apply(changes);
                }

                var expected = stored.Select(row => (Key: $"{row.Key}", row.Value.Text))
                    .Select(row => (row.Key, Text: row.Text is "invalid" or "a!" ? states[^1].Rows.GetValueOrDefault(row.Key) : row.Text))
                    .Where(row => row.Text is not null).ToDictionary(row => row.Key, row => row.Text!);
                states.Add((rows.StateAt(default(LogPosition) with { Revision = new(revision) }), expected));
            }

            states.ForEach(one => Check(one.State, one.Rows));
        },
        iter: 20);

    [Fact]
    public void A_value_for_which_an_index_throws_is_invalid_and_keeps_its_last_row()
    {
        var rows = NewRows<string>(new(new() { Indexes = { s_byLength, s_byFirst } }));
        rows.Apply([Put("kept", "a")]);
        rows.StateAt(default);
        rows.Apply([Put("kept", "b!"), Put("new", "b!")]);
        var state = rows.StateAt(default);

        Assert.Equal("An index of the table threw FormatException for the value.", state.InvalidKeys["kept"]);
        Assert.Equal([new("kept", "a")], state.Find(s_byFirst, "a"));
        Assert.Empty(state.Find(s_byLength, 2));
    }

    [Fact]
    public void The_state_of_a_fake_answers_for_any_index()
    {
        var random = new Random(1);
        var rows = Enumerable.Range(0, 100).ToDictionary(i => $"k{i}", _ => RandomValue(random).TrimEnd('!'));

        Check(new(rows), rows);
    }

    [Fact]
    public void An_index_that_the_table_does_not_keep_is_refused()
    {
        TableOptions<string>[] tables = [new(), new() { Indexes = { s_byAny } }];
        foreach (var state in tables.Select(options => NewRows<string>(new(options)).StateAt(default)))
        {
            Assert.Contains("Indexes", Assert.Throws<InvalidOperationException>(() => state.Find(s_byFirst, "a")).Message, StringComparison.Ordinal);
            Assert.Throws<InvalidOperationException>(() => state.At(new(2)).Find(s_byFirst, null));
        }
    }

    private static void Check(TableState<string> state, Dictionary<string, string> rows)
    {
        AssertRows(_ => true, state);
        Assert.Empty(state.Find(s_byFirst, null));
        for (var i = 0; i < s_tags.Length; i++)
        {
            var tag = s_tags[i];
            AssertRows(value => TagsOf(value)?[0] == tag, state.Find(s_byFirst, tag));
            AssertRows(value => TagsOf(value)?.Contains(tag, StringComparer.OrdinalIgnoreCase) == true, state.Find(s_byAny, tag));
            AssertRows(value => value.Length == i, state.Find(s_byLength, i));
        }

        void AssertRows(Func<string, bool> isWanted, IReadOnlyCollection<KeyValuePair<string, string>> found)
        {
            var expected = rows.Where(row => isWanted(row.Value)).ToList();
            Assert.Equal((expected.Count, Show(expected)), (found.Count, Show(found)));
        }

        static string Show(IEnumerable<KeyValuePair<string, string>> some) => string.Concat(some.OrderBy(row => row.Key, StringComparer.Ordinal));
    }

    private static string?[]? TagsOf(string value) => value is "" ? null : Array.ConvertAll(value.Split(' '), tag => tag is "-" ? null : tag);

    private static string RandomValue(Random random) => random.Next(20) switch
    {
        0 => "invalid",
        1 => "a!",
        _ => string.Join(' ', random.GetItems([.. s_tags, "-"], random.Next(4))),
    };
}
