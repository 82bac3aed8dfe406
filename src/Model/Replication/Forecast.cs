using System.Globalization;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Estimates the time that a long job still needs, from its rate since it was first looked at. Not thread-safe.</summary>
internal sealed class Forecast(TimeProvider time)
{
    /// <summary>A shorter time says nothing of the rate.</summary>
    private static readonly TimeSpan Least = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Most = TimeSpan.FromDays(365);

    private (long At, double Share)? _first;

    /// <summary>Null while the rate is not known.</summary>
    /// <param name="share">Of the job that is done, 0 to 1. A smaller one than before is of a job that has started again.</param>
    public TimeSpan? Left(double share)
    {
        if (_first is not var (at, first) || share < first)
        {
            _first = (time.GetTimestamp(), share);
            return null;
        }

        var elapsed = time.GetElapsedTime(at);
        return elapsed >= Least && share > first
            ? TimeSpan.FromSeconds(Math.Clamp(elapsed.TotalSeconds * (1 - share) / (share - first), 0, Most.TotalSeconds))
            : null;
    }

    /// <summary>As <c>43 %, about 4m left</c>.</summary>
    public string Describe(double share) => Describe(share, Left(share));

    /// <inheritdoc cref="Describe(double)"/>
    public static string Describe(double share, TimeSpan? left) => string.Create(
        CultureInfo.InvariantCulture, $"{(int)(100 * Math.Clamp(share, 0, 1))} %{(left is { } known ? $", about {Rounded(known)} left" : "")}");

    /// <summary>As <c>4m</c>.</summary>
    public static string Rounded(TimeSpan left)
    {
        var unit = left.TotalMinutes < 2 ? TimeSpan.FromSeconds(1) : left.TotalDays < 1 ? TimeSpan.FromMinutes(1) : TimeSpan.FromHours(1);
        return Durations.Format(unit * Math.Max(1, Math.Round(left / unit)));
    }
}
