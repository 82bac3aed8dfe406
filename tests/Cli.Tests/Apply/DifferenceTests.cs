using System.Text;
using Quicksilver.Cli.Differences;
using Quicksilver.Client;

namespace Quicksilver.Cli.Tests.Apply;

/// <summary>Goal: a difference leaves out no change in silence. Method: seeded edits, and the changes applied to the old text.</summary>
public sealed class DifferenceTests
{
    [Fact]
    public void Changes_turn_the_old_text_into_the_new_one()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            string Text(int length) => random.GetString("abc\n", length);
            var before = Text(seed < 5 ? 80_000 : random.Next(12));
            var after = string.Concat(before.Select(c => random.Next(seed < 5 ? 500 : 3) == 0 ? Text(random.Next(4)) : $"{c}"));
            var patched = TextChanges.Find(before, after, "\n").Reverse().Aggregate(
                before, (text, change) => text[..change.OldStart] + after[change.NewStart..change.NewEnd] + text[change.OldEnd..]);
            Assert.True(after == patched, $"seed {seed}");
        }
    }

    [Fact]
    public async Task Difference_that_is_too_long_says_so()
    {
        static Entry Lines(string word) => new(
            Encoding.UTF8.GetBytes(string.Join('\n', Enumerable.Range(0, 50_000).Select(i => i % 20 == 0 ? word : $"{i}"))),
            default, default);
        var text = await ValueDifference.DescribeAsync(Lines("old"), Lines("new"), TestContext.Current.CancellationToken);
        Assert.EndsWith("  - old\n  + new\n  ... (more changes are not shown)", text, StringComparison.Ordinal);
    }
}
