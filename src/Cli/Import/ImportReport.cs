using System.Text.Json;
using Quicksilver.Cli.Wording;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>Tells how an import has ended.</summary>
internal sealed class ImportReport(Invocation run, ImportPlan plan, Importer importer, Complaints complaints)
{
    private readonly ImportTally _tally = importer.Tally;

    /// <summary>Flags of a KVSet whose settings are imported, or the other way round.</summary>
    private long _otherKind;

    /// <summary>Null unless the import has ended early.</summary>
    public long? ResumeAt { get; set; }

    /// <summary>Why the real run of a preview would be refused; null if it would not.</summary>
    public string? ForeseenRefusal { get; set; }

    public long Outside { get; set; }

    /// <summary>True once a record could be read.</summary>
    public bool HasRecords { get; set; }

    private ImportSummary Summary => new(plan, _tally, importer.IsAtomic)
    {
        Reason = importer.List.Reason, Invalid = complaints.IsRefused ? 0 : complaints.Count + complaints.ByDesign, Outside = Outside,
        IsCompared = importer.IsCompared,
    };

    public void AddLeftOut(ReadRecord read)
    {
        if (read.Problem is { } problem)
        {
            complaints.Add(read.Number, problem, read.IsByDesign, read.IsUnskippable);
        }
        else if (SettingsFiles.Reads(plan.Format))
        {
            _otherKind++;
        }
        else
        {
            complaints.Warnings.Add(read.Warnings);
        }
    }

    public void Print(bool isFinished)
    {
        complaints.SayRest();
        Advise();
        if (plan.Writes)
        {
            PrintWritten(isFinished);
        }
        else if (isFinished || ForeseenRefusal is not null)
        {
            PrintPreview();
        }
        else if (plan.IsDryRun && run.Json)
        {
            run.WriteJson(json => WriteCounts(json, isFinished));
        }
    }

    private void Advise()
    {
        if (_otherKind > 0)
        {
            var (kind, format) = plan.Format == ImportFormat.KvSet ? ("feature flag", "kvsetflags") : ("setting", "kvset");
            run.Errors.WriteLine(
                $"qs: The file also has {English.Count(_otherKind, kind)}, "
                    + $"which you can import into another keyspace with --format {format}");
        }
        else if (plan.Format is null && complaints.Count > 0 && plan.IsNamed("env"))
        {
            run.Errors.WriteLine("qs: to import lines of NAME=VALUE, add --format env");
        }
        else if (plan.Format is null && complaints.Count > 0 && !HasRecords)
        {
            run.Errors.WriteLine("qs: for a table add --format csv, and for one key on each line --format list");
        }
    }

    private void PrintPreview()
    {
        run.Errors.WriteLines(Summary.OfPreview(isRefused: ForeseenRefusal is not null));
        if (plan.IsDryRun && run.Json)
        {
            run.WriteJson(json => WriteCounts(json, isFinished: ForeseenRefusal is null));
        }
    }

    private void PrintWritten(bool isFinished)
    {
        if (ResumeAt is { } first)
        {
            run.Resumption = $"Run the command again with --from {first}.";
            run.Errors.WriteLine(
                $"qs: The import has processed everything before {plan.Unit} {first}. To resume it, add --from {first}");
        }

        if (importer.LoadAdvice is { } advice)
        {
            run.Errors.WriteLine($"qs: {(isFinished ? "The keys were written. " : "")}{advice}");
        }

        if (run.Json)
        {
            run.WriteJson(json => WriteCounts(json, isFinished));
            return;
        }

        run.WriteLine(Summary.OfResult(isFinished));
    }

    private void WriteCounts(Utf8JsonWriter json, bool isFinished)
    {
        json.WriteNumber("imported", _tally.Put);
        json.WriteNumber("unchanged", _tally[RowOutcome.Unchanged]);
        json.WriteNumber("deleted", _tally[RowOutcome.Deleted]);
        json.WriteNumber("expired", _tally[RowOutcome.Expired]);
        json.WriteNumber("outsidePrefix", Outside);
        json.WriteNumber("bad", complaints.Count);
        if (complaints.ByDesign > 0)
        {
            json.WriteNumber("leftOut", complaints.ByDesign);
        }

        if (_tally.Unknown > 0)
        {
            json.WriteNumber("unknown", _tally.Unknown);
        }

        if (ForeseenRefusal is { } refusal)
        {
            json.WriteString("refusal", refusal);
        }

        if (importer.LoadAdvice is not null)
        {
            json.WriteBoolean("readersWait", true);
        }

        if (ResumeAt is { } from)
        {
            json.WriteNumber("resumeFrom", from);
        }

        if (_tally[RowOutcome.Uncompared] == 0)
        {
            json.WriteNumber("added", _tally[RowOutcome.Added]);
            json.WriteNumber("changed", _tally[RowOutcome.Changed]);
        }

        if (!importer.IsAtomic && importer.List.Reason != BatchReason.None)
        {
            json.WriteString("batches", JsonNamingPolicy.CamelCase.ConvertName(importer.List.Reason.ToString()));
        }

        if (isFinished)
        {
            json.WriteBoolean("atomic", importer.IsAtomic);
            json.WriteNumber("revision", importer.Revision.Value);
        }
    }
}
