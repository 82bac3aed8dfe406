using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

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
            Prefix = _prefix, IsReplacement = !options.KeepMissing, IsDryRun = options.DryRun, OnRow = Remember,
            MaxDeletes = options.MaxDeletes, MaxDeletePercent = options.MaxDeletePercent, DropColumns = options.DropColumns ?? [],
            List = new()
            {
                Options = new() { OverrideGuard = options.OverrideGuard },
                IfTooLarge = options.InParts ? BatchReason.InParts : BatchReason.None,
            },
        };
        var importer = new Importer(keyspace, settings, cancellation);
        var tally = importer.Tally;
        try
        {
            await using (importer.ConfigureAwait(false))
            {
                await ImportAsync(importer, rows).ConfigureAwait(false);
            }
        }
        catch (QuicksilverException e) when (importer.List.Written + importer.List.Unknown > 0)
        {
            throw importer.List.Interrupted(e, "replacement", importer.LoadAdvice ?? "It is safe to repeat.");
        }

        if (!options.DryRun && keyspace is IClientKeyspace { Client: { Session: { } seen } client })
        {
            var written = (KeyspaceClient)client.Keyspace(keyspace.Name.Value);
            KeyspaceStaging.Imply(written, seen.Position with { Revision = importer.Revision }, _prefix);
        }

        if (importer.LoadAdvice is { } advice)
        {
            throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"The keys were written. {advice}", WriteOutcome.Committed);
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
                throw new ArgumentException($"Row {row.Line} {problem}. Nothing was changed.", nameof(rows));
            }

            await importer.AddAsync(row).ConfigureAwait(true);
        }

        if (!options.KeepMissing && importer.Keys.Count == 0)
        {
            throw new ArgumentException(
                "There are no rows, so no key was deleted. To delete all keys on purpose, delete the prefix or the keyspace.",
                nameof(rows));
        }

        await importer.CheckAsync().ConfigureAwait(false);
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

    private void Remember(ListChange row)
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
}
