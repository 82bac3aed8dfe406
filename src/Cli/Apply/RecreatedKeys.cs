using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>
/// Warns of keys that a plan creates again. A deletion leaves no mark, so it is not drift, but it may have been an emergency fix.
/// </summary>
internal static class RecreatedKeys
{
    /// <summary>The history of each key is a search in the change log.</summary>
    private const int MaxKeys = 100;

    public static async Task WarnAsync(Invocation run, IKeyspace keyspace, ApplyPlan plan)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        limit.CancelAfter(run.Deadline / 4);
        var created = plan.Steps.Where(step => step.Action == ApplyAction.Create).Select(step => step.Key).Take(MaxKeys);
        try
        {
            foreach (var keys in created.Chunk(10))
            {
                var pages = await Task.WhenAll(keys.Select(key => keyspace.History.ReadPageAsync(key, null, 1, limit.Token).AsTask()));
                foreach (var (key, page) in keys.Zip(pages))
                {
                    // The deletion of a prefix is in the history of all keys below it, also of those that have never existed.
                    if (page.Versions is [{ Entry: null } deletion]
                        && await keyspace.History.GetAsync(key, new(deletion.Revision.Value - 1), false, limit.Token) is not null)
                    {
                        run.Warn($"'{key}' was deleted at revision {deletion.Revision}, and this plan creates it again. "
                            + "If that deletion was a fix, remove the key from the files.");
                    }
                }
            }
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException && !run.Cancellation.IsCancellationRequested)
        {
            // The plan does not depend on the history, which can be slow to search, truncated, or hidden from this caller.
        }
    }
}
