using Quicksilver.Api;
using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>Warns of flags whose new schedule passes the rings before it takes effect.</summary>
internal static class ScheduleWarnings
{
    private const int MaxWarnings = 5;

    /// <summary>So that an import of large values is not read back at once.</summary>
    private const int KeysPerRead = 100;

    private static readonly ReadOptions Read = new() { WithLargeValues = false };

    /// <param name="next">The writers' copy of a staged keyspace.</param>
    /// <param name="keys">That a command has written there.</param>
    public static async Task ReportAsync(Invocation run, string next, IEnumerable<Key> keys)
    {
        try
        {
            await foreach (var (flag, at) in FindAsync(run, next, keys).Take(MaxWarnings))
            {
                run.Warn(
                    $"'{flag.Name}' changes by its schedule on {FlagWords.Time(at, TimeZoneInfo.Local)}. If the rings bake before that "
                    + "time, no ring will test this, and it then takes effect in all regions at the same moment. "
                    + $"To test it ring by ring, leave out the schedule, and run 'qs flag on {next} {Shell.Word(flag.Name)}' or 'off' at that time.");
            }
        }
        catch (QuicksilverException)
        {
            // This is only advice, and a writer needs no right to read.
        }
    }

    private static async IAsyncEnumerable<(Flag Flag, DateTimeOffset At)> FindAsync(Invocation run, string next, IEnumerable<Key> keys)
    {
        var stable = run.Client.Keyspace(RolloutNames.Stable(RolloutNames.AsNext(next)!));
        foreach (var part in keys.Chunk(KeysPerRead))
        {
            foreach (var (key, entry) in part.Zip(await run.Client.Keyspace(next).GetManyAsync(part, Read, run.Cancellation)))
            {
                if (Scheduled(key, entry) is { } flag && FlagSchedule.NextChange(flag, TimeProvider.System.GetUtcNow()) is { } at
                    && FlagSchedule.IsNew(flag, Scheduled(key, await stable.GetAsync(key, Read, run.Cancellation))))
                {
                    yield return (flag, at);
                }
            }
        }
    }

    /// <summary>Null if the value cannot be a flag with a time window, so that other values are not parsed.</summary>
    private static Flag? Scheduled(Key key, Entry? entry) =>
        entry is { IsLeftOut: false } && new StoredFlag(key, $"{key}", entry) is var stored
        && stored.Text?.Contains(nameof(FilterKind.TimeWindow), StringComparison.OrdinalIgnoreCase) == true ? stored.Read() : null;
}
