using Quicksilver.Model;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Testing.Tests;

/// <summary>Goal: each check of a list finds the fault that it is for. Method: whole lists, and the same with one thing wrong.</summary>
public sealed class ListChecksTests
{
    private static readonly VersionedList s_list = new(12, 20);

    [Fact]
    public void Each_part_of_a_change_is_a_mixture_unless_it_is_none_or_all_of_it()
    {
        var changes = s_list.ChangesOf(2);
        for (var applied = 0; applied < 1 << changes.Length; applied++)
        {
            var rows = Apply(Apply([], s_list.ChangesOf(1), 5), changes.Where((_, i) => (applied & (1 << i)) != 0), 9);
            var expected = applied == 0 ? new("a", 1, new(5)) : applied + 1 == 1 << changes.Length ? new ListRead("a", 2, new(9)) : null;
            var read = s_list.Identify("a", rows);
            Assert.Equal(expected, ListChecks.Whole([read]).Count == 0 ? read : null);
        }
    }

    [Fact]
    public void A_half_loaded_list_two_revisions_and_a_changed_byte_are_mixtures()
    {
        var changes = s_list.ChangesOf(1);
        byte[] changed = [.. changes[0].Value.Span[..^1], 0];
        Assert.NotNull(s_list.Identify("a", Apply([], changes[..6], 5)).Mixture);
        Assert.NotNull(s_list.Identify("a", Apply(Apply([], changes[..6], 5), changes[6..], 6)).Mixture);
        Assert.NotNull(s_list.Identify("a", Apply([], [.. changes, Mutation.Put(changes[0].Key, changed)], 5)).Mixture);
    }

    [Theory]
    [InlineData(WriteOutcome.Committed, new long[] { 5, 5 }, true)]
    [InlineData(WriteOutcome.Committed, new long[] { 6 }, false)]
    [InlineData(WriteOutcome.Unknown, new long[] { 6, 6 }, true)]
    [InlineData(WriteOutcome.Unknown, new long[] { 6, 7 }, false)]
    [InlineData(WriteOutcome.NotCommitted, new long[] { }, true)]
    [InlineData(WriteOutcome.NotCommitted, new long[] { 5 }, false)]
    public void An_outcome_must_agree_with_the_revisions_that_were_read(WriteOutcome outcome, long[] revisions, bool isTrue) =>
        Assert.Equal(
            isTrue, ListChecks.All([new(1, outcome, new(5))], [.. revisions.Select(at => new ListRead("a", 1, new(at)))]).Count == 0);

    [Fact]
    public void A_reader_that_goes_back_is_found()
    {
        Assert.Empty(ListChecks.Forward([new("a", 2, new(9)), new("b", 1, new(5))]));
        Assert.Single(ListChecks.Forward([new("a", 2, new(9)), new("a", 1, new(5))]));
    }

    [Fact]
    public void The_largest_list_is_within_one_per_cent_of_the_limit()
    {
        var part = VersionedList.WithLargestValues(Limits.MaxBulkMutations / 100).ChangesOf(1);
        Assert.InRange(100.0 * part.Sum(change => change.Key.Span.Length + change.Value.Length) / Limits.MaxBulkBytes, 0.99, 1);
    }

    private static Dictionary<string, ListValue> Apply(Dictionary<string, ListValue> rows, IEnumerable<Mutation> changes, long revision)
    {
        foreach (var change in changes)
        {
            rows.Remove(change.Key.ToString());
            if (change.Kind == MutationKind.Put)
            {
                rows.Add(change.Key.ToString(), s_list.Parse(change.Value.Span, new(revision)));
            }
        }

        return rows;
    }
}
