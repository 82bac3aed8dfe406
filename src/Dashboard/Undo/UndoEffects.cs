using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Dashboard;

/// <summary>What only the earlier values tell about an undo: which of them have expired, and which flags lose a segment.</summary>
/// <param name="Steps">A step whose value has expired is a deletion. Deletions are last, so that a renamed key is never missing.</param>
/// <param name="Warnings">Those of <see cref="SegmentCheck"/>.</param>
internal sealed record UndoEffects(List<UndoStep> Steps, List<string> Warnings)
{
    /// <summary>A larger change is that of a data set, and its preview does not read the further values.</summary>
    private const int MaxValues = 2_000;

    public static async Task<UndoEffects> ReadAsync(
        LoggedClient client, string keyspace, List<UndoStep> steps, DateTimeOffset now, CancellationToken cancellation)
    {
        var (history, check) = (client.HistoryOf(keyspace), new SegmentCheck());
        HashSet<UndoStep> expired = [];
        var values = new PastValues(history, null, cancellation)
            .ReadInOrderAsync([.. steps.Where(step => step.Version is not null).Take(MaxValues)]);
        await foreach (var (step, entry) in values.ConfigureAwait(false))
        {
            if (entry!.ExpiresAt <= now)
            {
                expired.Add(step);
            }
            else
            {
                check.Put(step.Key, entry.Value.Span, replaces: step.IsThere);
            }
        }

        var byDeletion = steps.ToLookup(step => step.Version is null || expired.Contains(step));
        var deletions = byDeletion[true].Where(step => step.IsThere).Select(step => step with { Version = null }).ToList();
        deletions.ForEach(step => check.Delete(step.Key));
        List<string> warnings = [];
        await check.RunAsync(client.Keyspace(keyspace), warnings.Add, cancellation).ConfigureAwait(false);
        return new([.. byDeletion[false], .. deletions], warnings);
    }
}
