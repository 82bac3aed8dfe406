using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// How the hub's time was set back after it had jumped ahead (docs/internals/design/time.md). Log time never goes back, so these convert
/// between it and the wall clock. Immutable.
/// </summary>
internal sealed class TimeCorrections
{
    /// <summary>Of their row in <see cref="RolloutNames.Keyspace"/>, which every replica has and only the hub can write.</summary>
    public const string RowKey = "hub-time";

    public static readonly TimeCorrections None = new([]);

    /// <summary>Oldest first: the time to which the hub was set, and by how many milliseconds.</summary>
    private readonly (long To, long By)[] _steps;

    private TimeCorrections((long To, long By)[] steps) => (_steps, Offset) = (steps, TimeSpan.FromMilliseconds(steps.Sum(one => one.By)));

    public bool IsEmpty => _steps.Length == 0;

    /// <summary>How far log time is ahead of the hub's time now.</summary>
    public TimeSpan Offset { get; }

    /// <summary>The wall clock at the last correction; none if there was none.</summary>
    public LogTime LastAt => IsEmpty ? LogTime.None : new(_steps[^1].To);

    /// <summary>The row, and the form in answers and backups; null if there are none.</summary>
    public string? Text =>
        IsEmpty ? null : string.Concat(_steps.Select(step => string.Create(CultureInfo.InvariantCulture, $"{step.To} {step.By}\n")));

    /// <summary>Reads <see cref="Text"/>, and skips lines of another form.</summary>
    public static TimeCorrections Parse(string? text)
    {
        static bool TryRead(string word, out long value) =>
            long.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out value)
            && value <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        return string.IsNullOrEmpty(text) ? None : text.Split('\n').Aggregate(None, (all, line) =>
            line.Split(' ') is [var first, var second] && TryRead(first, out var to) && TryRead(second, out var by)
                ? all.With(new(to), TimeSpan.FromMilliseconds(by))
                : all);
    }

    public TimeCorrections With(LogTime to, TimeSpan by) => new([.. _steps, (to.Value, (long)by.TotalMilliseconds)]);

    /// <summary>Exact for a time of the wall clock from <see cref="LastAt"/> on, and otherwise the latest that it can have been.</summary>
    public LogTime ToLog(LogTime wall) => wall.Add(Offset);

    /// <summary>As <see cref="ToLog"/>, if the jumps that were corrected after that time had not happened yet.</summary>
    public LogTime ToEarliestLog(LogTime wall) => new(wall.Value + _steps.Where(step => step.To <= wall.Value).Sum(step => step.By));

    /// <summary>
    /// A correction moves the times that were in the future when it was made. Invariant: a log time that had passed by then is not
    /// later than that correction, so nothing that has expired seems to have time left.
    /// </summary>
    public LogTime ToWall(LogTime log)
    {
        var time = log.Value;
        foreach (var (to, by) in _steps)
        {
            time = time > to ? Math.Max(1, time - by) : time;
        }

        return new(time);
    }

    /// <summary>As <see cref="ToWall"/>, but a wrong time counts as that of its correction: never too early, for deleting by age.</summary>
    public LogTime ToLatestWall(LogTime log) =>
        new(_steps.Aggregate(log.Value, (time, step) => time > step.To ? Math.Max(step.To, time - step.By) : time));

    public DateTimeOffset ToDate(LogTime log) => DateTimeOffset.FromUnixTimeMilliseconds(ToWall(log).Value);
}
