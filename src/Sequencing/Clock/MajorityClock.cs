using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>What a majority of the hub's wall clocks shows, as offsets from this member's. A minority of wrong clocks cannot move both.</summary>
/// <param name="AtLeast">The clocks of a majority show this or more.</param>
/// <param name="AtMost">The clocks of a majority show this or less.</param>
internal readonly record struct MajorityClock(TimeSpan AtLeast, TimeSpan AtMost)
{
    /// <summary>False if the members that answered disagree, and the missing ones would decide.</summary>
    public bool IsConclusive => !ClockSkew.IsTooLarge(AtMost - AtLeast);

    /// <summary>Null if fewer than a majority have answered.</summary>
    /// <param name="offsets">One for each member that has answered; zero for this one.</param>
    public static MajorityClock? Of(IEnumerable<TimeSpan> offsets, int members)
    {
        var sorted = offsets.Order().ToList();
        var majority = (members / 2) + 1;
        return sorted.Count < majority ? null : new(sorted[^majority], sorted[majority - 1]);
    }

    /// <summary>How far an offset is ahead of the majority, or behind it if negative; zero if a majority does not contradict it.</summary>
    public TimeSpan DistanceOf(TimeSpan offset) => offset - TimeSpan.FromTicks(Math.Clamp(offset.Ticks, AtLeast.Ticks, AtMost.Ticks));
}
