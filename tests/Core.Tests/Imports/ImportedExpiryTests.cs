using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

// Goal: a second import of a row with a fixed end writes nothing, however fast the first commit was.
// Method: the stored expiry is computed as the hub does, from its clock and the time to live in whole milliseconds.
public sealed class ImportedExpiryTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000), End = Start.AddDays(1);

    [Fact]
    public void A_key_does_not_expire_before_its_end_if_the_hub_commits_it_in_the_same_millisecond()
    {
        for (var ticks = 0; ticks < TimeSpan.TicksPerMillisecond; ticks += 100)
        {
            var now = Start.AddTicks(ticks);
            var timeToLive = (long)Row().ToMutation(new FakeTimeProvider(now)).TimeToLive!.Value.TotalMilliseconds;
            Assert.Equal(End.ToUnixTimeMilliseconds(), now.ToUnixTimeMilliseconds() + timeToLive);
        }
    }

    [Theory]
    [InlineData(-1000, false)]
    [InlineData(-999, true)]
    [InlineData(-1, true)]
    [InlineData(0, true)]
    [InlineData(2000, true)]
    [InlineData(2001, false)]
    public void A_row_is_unchanged_if_only_the_delay_and_the_clock_of_the_hub_have_moved_its_end(int storedLaterByMs, bool isUnchanged)
    {
        var row = Row();
        row.CompareWith(new("1"u8.ToArray(), default, new(1)) { ExpiresAt = End.AddMilliseconds(storedLaterByMs) });
        Assert.Equal(isUnchanged ? RowOutcome.Unchanged : RowOutcome.Changed, row.Outcome);
    }

    private static ImportRow Row() => new(Mutation.Put("a", "1"), 1) { Expires = End };
}
