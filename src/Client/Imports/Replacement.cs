using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>One call of <see cref="KeyspaceReplaceExtensions"/>. It checks the application's rows, and gives them to an importer.</summary>
internal sealed class Replacement(IKeyspace keyspace, ReplaceOptions options, CancellationToken cancellation)
{
    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(options.Prefix ?? "");
    private readonly List<Key> _added = [], _changed = [], _deleted = [];

    public async Task<ReplaceResult> RunAsync(IAsyncEnumerable<Mutation> rows)
    {
        if (options is { MaxDeletes: < 0 } or { MaxDeletePercent: not (null or (>= 0 and <= 100)) })
        {
            throw new ArgumentException("MaxDeletes must not be negative, and MaxDeletePercent must be 0 to 100. For no limit, set MaxDeletePercent to 100.");
        }

        var settings = new ImportSettings
        {
            Prefix = _prefix, IsReplacement = true, IsDryRun = options.DryRun, OverridesGuard = options.OverrideGuard, OnRow = Remember,
            MaxDeletes = options.MaxDeletes, MaxDeletePercent = options.MaxDeletePercent,
        };
        var importer = new Importer(keyspace, settings, cancellation);
        var tally = importer.Tally;
        try
        {
            await ImportAsync(importer, rows).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            await importer.DrainAsync().ConfigureAwait(false);
            if (e is not QuicksilverException cause || options.DryRun || tally.Written + tally.Unknown == 0)
            {
                throw;
            }

            throw Interrupted(cause, tally);
        }

        if (!options.DryRun && keyspace is IClientKeyspace { Client: { Session: { } seen } client })
        {
            var written = (KeyspaceClient)client.Keyspace(keyspace.Name.Value);
            KeyspaceStaging.Imply(written, seen.Position with { Revision = importer.Revision }, _prefix);
        }

        var changed = tally[RowOutcome.Changed] + tally[RowOutcome.Uncompared];
        return new(tally[RowOutcome.Added], changed, tally[RowOutcome.Deleted], tally[RowOutcome.Unchanged])
        {
            IsAtomic = importer.IsAtomic, Revision = importer.Revision, AddedKeys = _added, ChangedKeys = _changed, DeletedKeys = _deleted,
        };
    }

    private async Task ImportAsync(Importer importer, IAsyncEnumerable<Mutation> rows)
    {
        // The rows are the application's code, which must stay on the scheduler of a grain.
        await ThrowIfUnreadableAsync().ConfigureAwait(true);
        await foreach (var put in rows.WithCancellation(cancellation).ConfigureAwait(true))
        {
            var row = new ImportRow(put, importer.Keys.Count + 1);
            if (ProblemOf(row, importer.Keys) is { } problem)
            {
                throw new ArgumentException($"Row {row.Line} {problem}. No key was deleted.", nameof(rows));
            }

            await importer.AddAsync(row).ConfigureAwait(true);
        }

        if (!options.KeepMissing)
        {
            if (importer.Keys.Count == 0)
            {
                throw new ArgumentException(
                    "There are no rows, so no key was deleted. To delete all keys on purpose, delete the prefix or the keyspace.", nameof(rows));
            }

            await importer.DeleteMissingAsync().ConfigureAwait(false);
        }

        await importer.FinishAsync().ConfigureAwait(false);
    }

    private async Task ThrowIfUnreadableAsync()
    {
        try
        {
            if (!options.KeepMissing)
            {
                await new StoredRows(keyspace, cancellation).AskHubAsync(_prefix).ConfigureAwait(false);
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            throw new QuicksilverException(
                e.Code, $"{e.Message} A replacement reads all keys of its Prefix, to find the missing ones. To only write, set KeepMissing.",
                WriteOutcome.NotCommitted, e);
        }
    }

    private string? ProblemOf(ImportRow row, InputKeys keys)
    {
        if (!row.IsPut)
        {
            return "is not a put: leave out the keys that are to be deleted";
        }

        if (!row.Key.Span.StartsWith(_prefix))
        {
            return $"has the key '{row.Key}', which does not start with the prefix '{options.Prefix}'";
        }

        return keys.Add(row.Key, isImported: true) ? null : $"repeats the key '{row.Key}'";
    }

    private void Remember(ImportRow row)
    {
        var keys = row.Outcome switch
        {
            RowOutcome.Unchanged => null,
            RowOutcome.Added => _added,
            RowOutcome.Deleted => _deleted,
            _ => _changed,
        };
        if (keys is { Count: < Limits.MaxMutations })
        {
            keys.Add(row.Key);
        }
    }

    /// <summary>The cause speaks only of the last transaction, and may offer its operation id, which a replacement does not take.</summary>
    private static QuicksilverException Interrupted(QuicksilverException cause, ImportTally tally)
    {
        var text = cause.OperationId is { } id ? KnownTexts.ReplaceRetryAdvice(cause.Message, id.ToString(), "") : cause.Message;
        var unknown = tally.Unknown > 0 ? $", and perhaps {tally.Unknown} more" : "";
        var advice = cause.Code == QuicksilverErrorCode.GuardRefused ? "" : " It is safe to repeat.";
        return new(
            cause.Code, $"The replacement has written {tally.Written} keys{unknown}.{advice} Its last step failed: {text}",
            tally.Unknown > 0 ? WriteOutcome.Unknown : WriteOutcome.Committed, cause);
    }
}
