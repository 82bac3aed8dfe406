using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Makes a keyspace equal to the input of a replacement, whatever others write between the comparison and the commit.</summary>
internal sealed class OtherWriters(
    IKeyspace keyspace, StoredRows stored, Importer importer, DeletionCheck deletions, ImportSettings settings,
    CancellationToken cancellation)
{
    /// <param name="write">Writes the list of the importer.</param>
    public async Task WriteOverAsync(LogPosition start, Func<Task> write)
    {
        var seen = (await stored.AskHubAsync(settings.Prefix).ConfigureAwait(false)).Position;
        if (seen.History != start.History)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, "The hub was restored while the rows were compared. Nothing was changed; start again.",
                WriteOutcome.NotCommitted);
        }

        if (await importer.Keys.MayHaveChangedAsync(start.Revision, seen.Revision.Next, cancellation).ConfigureAwait(false))
        {
            await AddRepairsAsync(importer.List, start.Revision, new(long.MaxValue)).ConfigureAwait(false);
        }

        await write().ConfigureAwait(false);

        // No condition covers a whole keyspace, so a write of the last moment is taken back afterwards.
        var end = importer.Tally.Transactions > 0 ? importer.Revision : importer.Revision.Next;
        if (importer.List.Reason == BatchReason.None
            && await importer.Keys.MayHaveChangedAsync(seen.Revision, end, cancellation).ConfigureAwait(false))
        {
            var late = new ListWriter(keyspace, settings.List, cancellation);
            await using var closing = late.ConfigureAwait(false);
            await AddRepairsAsync(late, start.Revision, end).ConfigureAwait(false);
            await late.WriteAsync().ConfigureAwait(false);
        }
    }

    private async Task AddRepairsAsync(ListWriter list, Revision start, Revision before)
    {
        List<ImportRow> rows;
        try
        {
            rows = await importer.Keys.RepairAsync(start, before, importer.List.MayChange, cancellation).ToListAsync(cancellation)
                .ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (!e.IsTransient)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable,
                "Another writer has changed keys after they were compared, and their history cannot be read. Start again.",
                WriteOutcome.NotCommitted, e);
        }

        var addedByOthers = rows.Count(row => !row.IsPut);
        if (deletions.Add(addedByOthers, addedByOthers, importer.Keys.Count) is { } refusal)
        {
            var text = KnownTexts.ReplaceNothingChanged(refusal.Message, "The keys that another writer has just added stay");
            throw importer.List.Written == 0 ? refusal : new QuicksilverException(refusal.Code, text, WriteOutcome.Committed);
        }

        foreach (var row in rows.Where(row => row.Expires is null || row.Expires > settings.Time.GetUtcNow()))
        {
            if (row.IsPut)
            {
                importer.Tally.Reopen();
            }

            await list.AddAsync(row).ConfigureAwait(false);
        }
    }
}
