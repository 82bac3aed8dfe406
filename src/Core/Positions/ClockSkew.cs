using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The difference between log time and a wall clock.</summary>
internal static class ClockSkew
{
    /// <summary>Up to this, log time counts as the wall clock. It covers the latency of a call, and machines without NTP.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(10);

    /// <summary>Positive if log time is ahead of the wall clock; null if log time is not known.</summary>
    public static TimeSpan? Of(LogTime log, DateTimeOffset wall) =>
        log == LogTime.None ? null : TimeSpan.FromMilliseconds(log.Value - wall.ToUnixTimeMilliseconds());

    public static bool IsTooLarge(TimeSpan? skew) => skew > Tolerance || skew < -Tolerance;

    /// <summary><c>30 d ahead of</c> or <c>14 s behind</c>.</summary>
    public static string Describe(TimeSpan skew) => skew < TimeSpan.Zero ? $"{Duration(skew)} behind" : $"{Duration(skew)} ahead of";

    /// <summary>Without its sign, as people say it: <c>14 s</c>, <c>3 min</c>.</summary>
    public static string Duration(TimeSpan time) => Math.Abs(time.TotalSeconds) switch
    {
        < 2 * 60 and var seconds => string.Create(CultureInfo.InvariantCulture, $"{seconds:0} s"),
        < 2 * 3600 and var seconds => string.Create(CultureInfo.InvariantCulture, $"{seconds / 60:0} min"),
        < 2 * 86_400 and var seconds => string.Create(CultureInfo.InvariantCulture, $"{seconds / 3600:0} h"),
        var seconds => string.Create(CultureInfo.InvariantCulture, $"{seconds / 86_400:0} d"),
    };
}
