using Quicksilver.Contracts;

namespace Quicksilver.Client;

internal enum ReaderHealth
{
    Healthy,
    Unhealthy,
    Silent,
    ShutDown,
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

    public static IEnumerable<Reader> Merge(IEnumerable<ReaderRecord> records) =>
        records.GroupBy(record => (record.Principal, record.Id)).Select(Of);

    private static Reader Of(IEnumerable<ReaderRecord> all)
    {
        var last = all.MinBy(record => record.Age)!;
        var records = all.Where(record => record.Keyspace == last.Keyspace).ToList();
        var healthy = records.Where(record => record.HealthyAge is not null).MinBy(record => record.HealthyAge);
        var since = healthy?.HealthyAge ?? TimeSpan.MaxValue;
        TimeSpan[] unhealthy = [.. records.SelectMany(record => record.UnhealthyAges).Where(age => age <= since)];
        if (unhealthy.Length == 0)
        {
            return new(last, healthy, [], "", Presence() ?? ReaderHealth.Healthy);
        }

        var problem = records.Where(record => record.UnhealthyAges.Length > 0).MinBy(record => record.UnhealthyAges[^1])!.Problem;
        return new(last, healthy, unhealthy, problem, Presence() ?? ReaderHealth.Unhealthy);

        ReaderHealth? Presence()
        {
            if (records.Exists(record => record.IsShutDown && record.Age <= last.Age + MaxSkew))
            {
                return ReaderHealth.ShutDown;
            }

            return last.Age >= ReaderRecord.SilenceLimit ? ReaderHealth.Silent : null;
        }
    }
}
