using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Prints the warnings of a <see cref="SegmentCheck"/>. They are only advice, so the check fails no command.</summary>
internal static class SegmentWarnings
{
    public static Task WarnAsync(this SegmentCheck check, Invocation run, string keyspace) => AdviseAsync(() =>
        check.RunAsync(run.Client.Keyspace(keyspace), warning => run.Warn(warning), run.Cancellation));

    /// <summary>For keys that have just been written, whose values the command does not have.</summary>
    public static Task WarnOfStoredAsync(Invocation run, string keyspace, IEnumerable<Key> keys) => AdviseAsync(async () =>
    {
        var check = new SegmentCheck();
        var read = ReadOptions.Linearizable with { WithLargeValues = false };
        foreach (var some in keys.Take(Limits.MaxMutations).Chunk(100))
        {
            foreach (var (key, entry) in some.Zip(await run.Client.Keyspace(keyspace).GetManyAsync(some, read, run.Cancellation)))
            {
                _ = entry is null ? check.Delete(key) : check.Put(key, entry.Value.Span);
            }
        }

        await check.WarnAsync(run, keyspace);
    });

    private static async Task AdviseAsync(Func<Task> check)
    {
        try
        {
            await check();
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            // A write that has succeeded must not look like a failure.
        }
    }
}
