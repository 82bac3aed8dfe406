using Quicksilver.Core;

namespace Quicksilver.Cluster;

internal enum ReaderHealth
{
    Healthy,
    Unhealthy,
    Silent,
    ShutDown,
    Starting,
    Crashed,
}

/// <summary>One reader, from the records that the nodes of one region have of it.</summary>
/// <param name="Last">The record with its last report.</param>
/// <param name="LastHealthy">The record with its last healthy report; null if it was never healthy.</param>
/// <param name="UnhealthyAges">Of some of the unhealthy reports since then, and of two at least if there were two.</param>
/// <param name="Problem">Of the last of these; empty if there is none.</param>
internal sealed record Reader(ReaderRecord Last, ReaderRecord? LastHealthy, TimeSpan[] UnhealthyAges, string Problem, ReaderHealth Health)
{
    /// <summary>Nodes answer at slightly different times, so the report just before a shutdown can seem to be later by this much.</summary>
    private static readonly TimeSpan MaxSkew = TimeSpan.FromSeconds(2);

    public string Application => Last.Application;

    /// <summary>The record with its first report, if it was seen to start.</summary>
    public ReaderRecord? First { get; private init; }

    /// <inheritdoc cref="ReaderRecord.StartAge"/>
    public TimeSpan? StartAge => First?.StartAge;

    /// <inheritdoc cref="ReaderRecord.Causes"/>
    public int[]? Causes { get; private init; }

    /// <inheritdoc cref="ReaderReport.Reasons"/>
    public ReaderReasons Reasons { get; private init; }

    /// <summary>The time since the first report of the newest of its causes.</summary>
    public TimeSpan ProblemAge { get; private init; }

    /// <summary>A node may not have the first unhealthy report any more. The failure must not seem to become more recent by that.</summary>
    public TimeSpan UnhealthyFor => UnhealthyAges.Append((LastHealthy?.HealthyAge - ReaderRecord.SilenceLimit) ?? TimeSpan.Zero).Max();

    /// <summary>Such as <c>shop</c> for <c>shop@web-1</c>, <c>shop2</c> and <c>shop-7d9f8-xkqzv</c>.</summary>
    public static string ApplicationOf(string instance)
    {
        if (instance.IndexOf('@', StringComparison.Ordinal) is > 0 and var at)
        {
            return instance[..at];
        }

        var digit = instance.AsSpan().IndexOfAnyInRange('0', '9');
        var end = digit < 0 ? instance.Length : instance.AsSpan(0, digit).LastIndexOfAny("-_. ") is > 0 and var word ? word : digit;
        return end == 0 || Guid.TryParse(instance, out _) ? "unnamed" : instance[..end];
    }

    public static IEnumerable<Reader> Merge(IEnumerable<ReaderRecord> records) =>
        records.GroupBy(record => (record.Principal, record.Id)).Select(Of);

    private static Reader Of(IEnumerable<ReaderRecord> all)
    {
        // Nearly all readers are healthy and known to one node, and each survey merges all of them.
        if (all is IList<ReaderRecord> and [{ UnhealthyAges: [] } only])
        {
            return new(only, only.HealthyAge is null ? null : only, [], only.Problem, HealthOf(only, only.IsShutDown, isUnhealthy: false))
            {
                First = only, Reasons = only.Reasons,
            };
        }

        var last = all.MinBy(record => record.Age)!;
        var records = all.Where(record => record.Keyspace == last.Keyspace).ToList();
        last = records.Find(record => record.IsCrashed && record.Age <= last.Age + MaxSkew) ?? last;
        var healthy = records.Where(record => record.HealthyAge is not null).MinBy(record => record.HealthyAge);
        var since = last.IsCrashed && healthy?.HealthyAge < last.Age ? last.Age : healthy?.HealthyAge ?? TimeSpan.MaxValue;
        TimeSpan[] unhealthy = [.. records.SelectMany(record => record.UnhealthyAges).Where(age => age <= since)];
        var isShutDown = records.Exists(record => record.IsShutDown && record.Age <= last.Age + MaxSkew);
        var reader = new Reader(last, healthy, unhealthy, "", HealthOf(last, isShutDown, unhealthy.Length > 0))
        {
            First = records.MaxBy(record => record.StartAge),
        };
        if (unhealthy.Length == 0)
        {
            return reader;
        }

        var latest = records.Where(record => record.UnhealthyAges.Length > 0).MinBy(record => record.UnhealthyAges[^1])!;
        TimeSpan AgeOf(int cause) => records.Max(record => Array.IndexOf(record.Causes ?? [], cause) is >= 0 and var i
            ? record.UnhealthyAges[^1] + record.CauseDurations![i]
            : TimeSpan.Zero);
        return reader with
        {
            Problem = latest.Problem, Causes = latest.Causes, Reasons = latest.Reasons,
            ProblemAge = (latest.Causes ?? []).Select(AgeOf).Append(reader.UnhealthyFor).Min(),
        };
    }

    private static ReaderHealth HealthOf(ReaderRecord last, bool isShutDown, bool isUnhealthy) => last switch
    {
        { IsCrashed: true } => ReaderHealth.Crashed,
        _ when isShutDown => ReaderHealth.ShutDown,
        _ when last.Age >= ReaderRecord.SilenceLimit => ReaderHealth.Silent,
        { IsStarting: true } => ReaderHealth.Starting,
        _ => isUnhealthy ? ReaderHealth.Unhealthy : ReaderHealth.Healthy,
    };
}
