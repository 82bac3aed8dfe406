using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Decides which records of a file become rows of its import, and whether they are the whole list.</summary>
internal sealed class ImportRows(ImportPlan plan, Importer importer, ImportReport report, Complaints complaints)
{
    /// <summary>The error message of a failed download has at most this many lines, and can be a valid list.</summary>
    private const int MessageLines = 10;

    // Of the records that are left out: how many keep a key, and the first whose key is not known.
    private long _kept;
    private long? _firstKeyless;

    /// <summary>The number of the last line or record that was read.</summary>
    public long Last { get; private set; }

    /// <summary>Returns null for a record that is bad, outside of the prefix, or before the line of <c>--from</c>.</summary>
    public ImportRow? Select(ReadRecord read)
    {
        Last = read.Number;
        if (read.Record is not { } record)
        {
            LeaveOut(read);
            return null;
        }

        report.HasRecords = true;
        ThrowIfExcerpt(record);
        if (record.Event == ImportEvent.Progress)
        {
            return null;
        }

        if (record.Event == ImportEvent.PrefixDeleted && plan.Prefix.AsSpan().StartsWith(record.Key.Span))
        {
            // Of the keys that were deleted with a shorter prefix, only these are meant.
            record = record with { Key = Key.From(plan.Prefix) };
        }

        if (!record.Key.Span.StartsWith(plan.Prefix))
        {
            report.Outside++;
            return null;
        }

        var isImported = Last >= plan.From;
        if (plan.DeletesMissing)
        {
            importer.Keys.Add(record.Key, isImported && !IsExpired(record));
        }

        complaints.Warnings.Add(read.Warnings);
        return isImported ? ToRow(record) : null;
    }

    /// <summary>A replacement keeps the stored key of a record that is left out.</summary>
    private void LeaveOut(ReadRecord read)
    {
        if (read is { Problem: not null, Key: { } other } && !other.AsSpan().StartsWith(plan.Prefix))
        {
            report.Outside++;
        }
        else if (read.Problem is null || Last >= plan.From)
        {
            report.AddLeftOut(read);
        }

        if (read.Problem is not null && plan.DeletesMissing)
        {
            _firstKeyless ??= read.Key is null ? Last : null;
            if (read.Key is { Length: > 0 and <= Limits.MaxKeyBytes } key && key.AsSpan().StartsWith(plan.Prefix))
            {
                _kept += importer.Keys.Add(Key.From(key), isImported: false) ? 1 : 0;
            }
        }
    }

    private void ThrowIfExcerpt(ImportRecord record)
    {
        if (record.IsExcerpt && plan.DeletesMissing)
        {
            throw new InvalidDataException($"{plan.Name} has rows or changes as 'qs scan' and 'qs watch' print them, "
                + "perhaps not of all keys. --delete-missing needs what 'qs export' writes.");
        }

        if (record.IsChange && plan.IsDryRun)
        {
            throw new InvalidDataException($"{plan.Name} has changes as 'qs watch' prints them. --dry-run needs rows.");
        }
    }

    private static bool IsExpired(ImportRecord record) => record.Expires is { } end && end <= TimeProvider.System.GetUtcNow();

    private ImportRow ToRow(ImportRecord record)
    {
        var mutation = record.Event switch
        {
            ImportEvent.Put when !IsExpired(record) => Mutation.Put(record.Key, record.Value, record.Metadata),
            ImportEvent.PrefixDeleted => Mutation.DeletePrefix(record.Key),
            _ => Mutation.Delete(record.Key),
        };
        return new(mutation, Last) { Expires = record.Expires, IsOrdered = record.IsChange, LacksValue = record.LacksValue };
    }

    /// <summary>A file that is empty or still being written, or the error page of a download, must not replace a list.</summary>
    public async Task ThrowIfIncompleteAsync(bool hasChanged, CancellationToken cancellation)
    {
        var problem = plan switch
        {
            _ when hasChanged => "was changed while it was read",
            _ when Last < plan.From => $"has nothing from {plan.Unit} {plan.From} on. Check --from",
            _ when complaints.Count > 0 && !report.HasRecords => $"has no {plan.Unit} that can be imported",
            { DeletesMissing: false } => null,
            _ when importer.Keys.Count == _kept => "has no records, so it would delete all keys",
            _ => null,
        };
        if (problem is null && plan.DeletesMissing && (_firstKeyless is not null || MayBeMessage))
        {
            await importer.FlushAsync();
            var (stored, missing, _) = await importer.Keys.FindMissingAsync(cancellation);
            if (_firstKeyless is { } line && missing > 0)
            {
                problem = $"lacks {Wording.English.Count(missing, "stored key")}, and may have one in {plan.Unit} {line}, "
                    + $"whose key cannot be read. Correct or remove that {plan.Unit}, or import without --delete-missing";
            }
            else if (MayBeMessage && missing == stored && missing > importer.Keys.Count)
            {
                problem = $"is very short, and has none of the {stored} stored keys. Did its download fail? "
                    + "If it is meant, add --override-guard, or import it without --delete-missing first";
            }
        }

        if (problem is not null)
        {
            throw new InvalidDataException($"{plan.Name} {problem}. Nothing was changed.");
        }
    }

    private bool MayBeMessage => plan is { IsTable: true, OverridesGuard: false } && importer.Keys.Count <= MessageLines;
}
