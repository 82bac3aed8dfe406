using Quicksilver.Api;
using Quicksilver.Client;

namespace Quicksilver.Dashboard;

/// <summary>What only the earlier values tell about an undo: which of them have expired, and which flags lose a segment.</summary>
/// <param name="Steps">A step whose value has expired is a deletion. Deletions are last, so that a renamed key is never missing.</param>
/// <param name="Warnings">Those of <see cref="SegmentCheck"/>.</param>
internal sealed record UndoEffects(List<UndoStep> Steps, List<string> Warnings)
{
    /// <summary>Each value costs a request. A larger change is that of a data set, and its further values are not read.</summary>
    private const int MaxValues = 2_000;

    private const int ReadsAtOnce = 10;

    public static async Task<UndoEffects> ReadAsync(
        LoggedClient client, string keyspace, List<UndoStep> steps, DateTimeOffset now, CancellationToken cancellation)
    {
        var (history, check) = (client.HistoryOf(keyspace), new SegmentCheck());
        HashSet<UndoStep> expired = [];
        foreach (var part in steps.Where(step => step.Version is not null).Take(MaxValues).Chunk(ReadsAtOnce))
        {
            var reads = part.Select(step => history.ReadTargetAsync(step, null, cancellation).AsTask());
            foreach (var (step, entry) in part.Zip(await Task.WhenAll(reads).ConfigureAwait(false)))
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
        }

        var byDeletion = steps.ToLookup(step => step.Version is null || expired.Contains(step));
        var deletions = byDeletion[true].Where(step => step.IsThere).Select(step => step with { Version = null }).ToList();
        deletions.ForEach(step => check.Delete(step.Key));
        List<string> warnings = [];
        await check.RunAsync(client.Keyspace(keyspace), warnings.Add, cancellation).ConfigureAwait(false);
        return new([.. byDeletion[false], .. deletions], warnings);
    }
}
