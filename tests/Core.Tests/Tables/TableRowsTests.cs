using System.Globalization;
using System.Text;
using CsCheck;
using Quicksilver.Client;
using Quicksilver.Model;
using static Quicksilver.Core.Tests.TestRows;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: the states of a table are exact and never change. Method: random changes beside a dictionary, and invalid values.</summary>
public sealed class TableRowsTests
{
    private static HeapGuard NewGuard() => new(new ProcessHeap(), TimeProvider.System);

    [Fact]
    public void Each_state_equals_a_dictionary_and_knows_its_changed_keys() => Gen.Int.Sample(
        seed =>
        {
            var random = new Random(seed);
            var rows = new TableRows<int>(new(new()), null, NewGuard(), (_, reason) => Assert.Fail(reason));
            var (model, counter) = (new Dictionary<Key, Entry>(), 0);
            List<(TableState<int> State, Dictionary<string, int> Expected)> states = [(rows.StateAt(default), [])];
            for (var step = 0; step < 30; step++)
            {
                Change[] changes = [.. Enumerable.Range(0, random.Next(1 << random.Next(10))).Select(_ => RandomChange(random, ++counter))];
                rows.Apply(changes);
                changes.ApplyTo(model);
                states.Add((rows.StateAt(default), model.ToDictionary(row => $"{row.Key}", row => int.Parse(row.Value.Text, CultureInfo.InvariantCulture))));
            }

            Assert.Equal(model.Sum(row => 64 + row.Key.Span.Length + row.Value.Length), rows.Bytes);
            foreach (var (before, (state, expected)) in states.Zip(states.Skip(1)))
            {
                Assert.Equal((expected.Count, expected.Count), (state.Count, state.Intersect(expected).Count()));
                Assert.True(expected.Keys.Concat(before.Expected.Keys).All(key => state.GetValueOrDefault(key) == expected.GetValueOrDefault(key)));
                var changed = expected.Except(before.Expected).Concat(before.Expected.Except(expected)).Select(row => row.Key).Distinct();
                Assert.Equal(changed.Order(), new TableChange<int>(before.State, state).Keys.Order());
            }
        },
        iter: 30);

    [Fact]
    public void An_invalid_value_costs_only_its_key()
    {
        List<string> reasons = [];
        var rows = new TableRows<int>(new(new()), null, NewGuard(), (_, reason) => reasons.Add(reason));
        rows.Apply([Put("kept", "1"), Put("p/replaced", "2"), Put("deleted", "3")]);
        rows.Apply([new Change.Deleted("deleted")]);
        Change[] bad = [Put("kept", "secret"), Put("p/replaced", "secret"), Put("deleted", "secret"), Put(Key.From([0x80]), "4"), Put("good", "5")];
        rows.Apply([new Change.PrefixDeleted("p/"), .. bad]);
        var state = rows.StateAt(default);
        var reloaded = new TableRows<int>(new(new()), state, NewGuard(), (_, _) => { });
        reloaded.Apply(bad);

        Assert.All([state, reloaded.StateAt(default)], one => Assert.Equal([1, 2, 5], one.Values.Order()));
        Assert.Equal(4, state.InvalidKeys.Count);
        Assert.All(reasons, reason => Assert.DoesNotContain("secret", reason, StringComparison.Ordinal));
        rows.Apply([new Change.PrefixDeleted("p/"), Put("kept", "6"), new Change.Deleted("deleted"), new Change.Deleted(Key.From([0x80]))]);
        Assert.Empty(rows.StateAt(default).InvalidKeys);
    }

    private static Change RandomChange(Random random, int value) => random.Next(400) switch
    {
        0 => new Change.PrefixDeleted(Key.From(Encoding.UTF8.GetBytes($"ä{random.Next(10)}").AsSpan(0, random.Next(1, 4)))),
        < 100 => new Change.Deleted($"ä{random.Next(2_000)}"),
        _ => Put($"ä{random.Next(2_000)}", $"{value}"),
    };
}
