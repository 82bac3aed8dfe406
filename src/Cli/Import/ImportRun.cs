using System.Text;
using System.Text.Json;
using Quicksilver.Api;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>One run of <c>qs import</c>. It gives the records of a file to the client's <see cref="Importer"/>.</summary>
internal sealed class ImportRun
{
    /// <summary>Progress is shown after so many records, because the length of a file takes a system call.</summary>
    private const int ProgressRecords = 500;

    /// <summary>The error message of a failed download has at most this many lines, and can be a valid list.</summary>
    private const int MessageLines = 10;

    private readonly Invocation _run;
    private readonly KeyspaceName _keyspace;
    private readonly ImportPlan _plan;
    private readonly Stream _input;
    private readonly ProgressLine _progress;
    private readonly Importer _importer;
    private readonly Complaints _complaints;
    private readonly ImportReport _report;
    private readonly SegmentCheck _segments = new();
    private readonly bool _mayBeStaged;
    private long _last;
    private long _lastAdded;
    private long _done;

    private ImportRun(Invocation run, IKeyspace keyspace, ImportPlan plan, Stream input, ProgressLine progress)
    {
        (_run, _keyspace, _plan, _input, _progress) = (run, keyspace.Name, plan, input, progress);
        var settings = plan.ToSettings() with { IsLive = !input.CanSeek, OnRow = OnRow, HasAllRights = run.HasAllRights };
        _importer = new(keyspace, settings, run.Cancellation);
        _complaints = new(run, plan.Unit, progress);
        _report = new(run, plan, _importer, _complaints);
        _mayBeStaged = RolloutNames.AsNext(keyspace.Name.Value) is not null;
    }

    public static async Task<int> RunAsync(Invocation run, IKeyspace keyspace, ImportPlan plan, Stream input)
    {
        if (plan.DeletesMissing && input is not FileStream)
        {
            throw new ArgumentException(
                "--delete-missing needs a regular file: a pipe whose writer failed ends like a whole one. Write it into a file first.");
        }

        var begun = StateOf(input);
        var text = await TextInput.OpenAsync(input, plan.Encoding, run.Cancellation);
        plan = plan with { Format = await FormatChoice.OfAsync(plan, text, run.Cancellation) };
        if (plan is { DeletesMissing: true, IsTable: true, Into: [.., var last] } && plan.Prefix.Length == plan.Into.Length
            && char.IsAsciiLetterOrDigit((char)last))
        {
            var into = Encoding.UTF8.GetString(plan.Into);
            throw new ArgumentException($"--delete-missing with --into {Shell.Word(into)} would also delete keys such as {into}2/a. "
                + $"End the prefix with a separator, or, if all keys of the file start with one, add --prefix {Shell.Word($"{into}/")}");
        }

        using var progress = new ProgressLine(run);
        var records = RecordReader.ReadAsync(text, plan.Format ?? ImportFormat.Ndjson, plan.ToContext(), run.Cancellation);
        return await new ImportRun(run, keyspace, plan, input, progress).ImportAsync(records, begun);
    }

    private async Task<int> ImportAsync(IAsyncEnumerable<ReadRecord> records, (long, DateTime) begun)
    {
        var (isComplete, isRead, isFinished) = (true, false, false);
        try
        {
            await ReadAsync(records);
            isRead = true;
            if (_plan.Writes && _last < _plan.From)
            {
                throw new InvalidDataException($"{_plan.Name} has nothing from {_plan.Unit} {_plan.From} on. Check --from.");
            }

            isComplete = !_plan.DeletesMissing || await TryDeleteMissingAsync(begun);
            await _importer.FinishAsync();
            isFinished = true;
        }
        finally
        {
            // How far a failed import got decides whether to run it again.
            await _importer.DrainAsync();
            _progress.Clear();
            var hasStored = !_importer.IsHolding && _importer.Tally.Written + _importer.Tally[RowOutcome.Unchanged] > 0;
            _report.ResumeAt = !isRead && hasStored && _plan.IsResumable ? _importer.FirstOpen ?? _lastAdded + 1 : null;
            _report.Print(isFinished);
        }

        await _segments.WarnAsync(_run, _keyspace.Value);
        if (_report.ForeseenRefusal is { } refusal)
        {
            _run.Warn(refusal);
        }

        if (!_plan.Writes && !_plan.IsDryRun)
        {
            return ExitCodes.Usage;
        }

        // Scripts rely on a dry run that only warns of a guard.
        if (_importer.Deletions.ExceedsOwnLimit)
        {
            return ExitCodes.Guarded;
        }

        return _complaints.Count == 0 && isComplete ? ExitCodes.Ok : ExitCodes.Error;
    }

    private async Task ReadAsync(IAsyncEnumerable<ReadRecord> records)
    {
        // It holds nothing, and must not be disposed while it waits for a pipe, which is where a failed commit leaves it.
        var reading = records.GetAsyncEnumerator();
        while (await NextAsync(reading))
        {
            if (Select(RecordReader.Below(_plan.Into, reading.Current)) is { } record)
            {
                await _importer.AddAsync(ToRow(record));
                _lastAdded = _last;
            }
        }

        await _importer.FlushAsync();
    }

    /// <summary>Returns null for a record that is bad, expired, outside of the prefix, or before the line of <c>--from</c>.</summary>
    private ImportRecord? Select(ReadRecord read)
    {
        _last = read.Number;
        if (read.Record is not { } record)
        {
            _report.AddLeftOut(read);
            return null;
        }

        ThrowIfExcerpt(record);
        if (record.Event == ImportEvent.Progress)
        {
            return null;
        }

        if (record.Event == ImportEvent.PrefixDeleted && _plan.Prefix.AsSpan().StartsWith(record.Key.Span))
        {
            // Of the keys that were deleted with a shorter prefix, only these are meant.
            record = record with { Key = Key.From(_plan.Prefix) };
        }

        if (!record.Key.Span.StartsWith(_plan.Prefix))
        {
            _report.Outside++;
            return null;
        }

        // The file has the key of an expired record too, because the clock of this machine must delete nothing.
        var isExpired = record.Expires is { } expires && expires <= TimeProvider.System.GetUtcNow();
        var isImported = !isExpired && _last >= _plan.From;
        if (_plan.DeletesMissing)
        {
            _importer.Keys.Add(record.Key, isImported);
        }

        _complaints.Warnings.Add(read.Warnings);
        _report.Expired += isExpired ? 1 : 0;
        return isImported ? record : null;
    }

    private void ThrowIfExcerpt(ImportRecord record)
    {
        if (record.IsExcerpt && _plan.DeletesMissing)
        {
            throw new InvalidDataException($"{_plan.Name} has rows or changes as 'qs scan' and 'qs watch' print them, "
                + "perhaps not of all keys. --delete-missing needs what 'qs export' writes.");
        }

        if (record.IsChange && _plan.IsDryRun)
        {
            throw new InvalidDataException($"{_plan.Name} has changes as 'qs watch' prints them. --dry-run needs rows.");
        }
    }

    private ImportRow ToRow(ImportRecord record)
    {
        var mutation = record.Event switch
        {
            ImportEvent.Put => Mutation.Put(record.Key, record.Value, record.Metadata),
            ImportEvent.PrefixDeleted => Mutation.DeletePrefix(record.Key),
            _ => Mutation.Delete(record.Key),
        };
        return new(mutation, _last) { Expires = record.Expires, IsOrdered = record.IsChange };
    }

    /// <summary>A file that is truncated, corrupted, empty or still being written must not empty a keyspace.</summary>
    private async Task<bool> TryDeleteMissingAsync((long, DateTime) begun)
    {
        var problem = (_complaints.Count, _importer.Keys.Count) switch
        {
            ( > 0, _) => "records of the file were left out",
            (_, 0) => "the file has no records",
            _ when StateOf(_input) != begun => "the file was changed while it was read",
            _ => null,
        };
        _progress.Clear();
        if (problem is not null)
        {
            await _run.Errors.WriteLineAsync($"qs: no key is deleted, because {problem}.");
            return false;
        }

        if (_plan is { IsTable: true, OverridesGuard: false } && _importer.Keys.Count <= MessageLines
            && await _importer.Keys.FindMissingAsync(_run.Cancellation) is var (stored, missing, _)
            && missing == stored && missing > _importer.Keys.Count)
        {
            throw new InvalidDataException($"{_plan.Name} is very short, and has none of the {stored} stored keys. Did its download fail? "
                + "No key was deleted. If it is meant, add --override-guard, or import it without --delete-missing first.");
        }

        await _importer.DeleteMissingAsync(_plan.Writes ? null : refusal => _report.ForeseenRefusal = refusal);
        if (_importer.Deletions.IsLeftToHub && _run.IsOfPrincipal && !_plan.OverridesGuard)
        {
            _progress.Clear();
            _run.Warn("a guard on deletes cannot be checked in advance, so it counts each transaction, not the whole import. "
                + $"To check it, these credentials need --read {DeleteLimits.GuardsKeyspace} and --read {_keyspace}.");
        }

        return true;
    }

    private void OnRow(ImportRow row)
    {
        _ = row.IsPut ? _segments.Put(row.Key, row.Mutation.Value.Span, row.Outcome == RowOutcome.Changed) : _segments.Delete(row.Key);
        if (!_plan.Writes && row.Outcome != RowOutcome.Unchanged)
        {
            _progress.Clear();
            Preview.Say(_run, row.IsPut ? "put" : "deleted", row.Key);
            return;
        }

        if (_plan.Writes && _mayBeStaged)
        {
            _run.StagedWrites.Add(_keyspace.Value, row.Mutation.Kind == MutationKind.DeletePrefix ? [] : [row.Key]);
        }

        if (_done++ % Math.Min(_plan.Batch, ProgressRecords) == 0)
        {
            double? share = row.IsPut && _input.CanSeek && _input.Length > 0 ? _input.Position / (double)_input.Length : null;
            _progress.Show(null, share, () => Wording.English.Count(_done, "record"));
        }
    }

    private async ValueTask<bool> NextAsync(IAsyncEnumerator<ReadRecord> reading)
    {
        try
        {
            var next = reading.MoveNextAsync();
            return next.IsCompletedSuccessfully ? next.Result : await _importer.WaitAsync(next.AsTask());
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{_plan.Name} is not valid JSON, or was truncated, after record {_last}: {e.Message.Split(". ")[0]}.", e);
        }
        catch (FormatException e)
        {
            var advice = e.InnerException is DecoderFallbackException ? $" To import it as it is, {TextInput.EncodingAdvice}" : "";
            throw new InvalidDataException($"{_plan.Name} cannot be imported: {e.Message} Nothing was imported.{advice}", e);
        }
        catch (DecoderFallbackException e)
        {
            throw new InvalidDataException(
                $"{_plan.Name} is not text in the encoding that its byte-order mark or --encoding names, somewhere after line {_last}.", e);
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException($"{_plan.Name} cannot be read after line {_last}: {e.Message}", e);
        }
    }

    private static (long Length, DateTime Written) StateOf(Stream input) =>
        input is FileStream file ? (file.Length, File.GetLastWriteTimeUtc(file.SafeFileHandle)) : default;
}
