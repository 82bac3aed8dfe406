using Quicksilver.Api;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Runs a <see cref="SegmentCheck"/> for a command.</summary>
internal static class SegmentChecks
{
    /// <summary>To be called before the write. A push must also leave the flags of the rings with their segments.</summary>
    public static async Task ThrowIfPartingAsync(this SegmentCheck check, Invocation run, WriteTarget target)
    {
        foreach (var keyspace in new[] { target.Keyspace.Name.Value, target.Served }.Distinct())
        {
            await check.ThrowIfPartingAsync(run.Client.Keyspace(keyspace), run.Cancellation);
        }
    }

    /// <summary>To be called before the keys are pushed from the writers' keyspace.</summary>
    public static async Task ThrowIfPushPartsAsync(Invocation run, string staged, IEnumerable<Key> keys)
    {
        var (check, next) = (new SegmentCheck(), run.Client.Keyspace(RolloutNames.Next(staged)));
        var read = ReadOptions.Linearizable with { WithLargeValues = false };
        foreach (var some in keys.Chunk(100))
        {
            foreach (var (key, entry) in some.Zip(await next.GetManyAsync(some, read, run.Cancellation)))
            {
                _ = entry is null ? check.Delete(key) : check.Put(key, entry.Value.Span);
            }
        }

        await check.ThrowIfPartingAsync(run.Client.Keyspace(RolloutNames.Stable(staged)), run.Cancellation);
    }

    public static async Task WarnAsync(this SegmentCheck check, Invocation run, string keyspace)
    {
        try
        {
            await check.RunAsync(run.Client.Keyspace(keyspace), warning => run.Warn(warning), run.Cancellation);
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            // A write that has succeeded must not look like a failure.
        }
    }
}
