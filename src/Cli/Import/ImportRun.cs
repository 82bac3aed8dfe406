using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using Quicksilver.Api;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>One run of <c>qs import</c>. It gives the records of a file to the client's <see cref="Importer"/>.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The run disposes the importer before it reports its counts.")]
internal sealed class ImportRun
{
    /// <summary>Progress is shown after so many records, because the length of a file takes a system call.</summary>
    private const int ProgressRecords = 500;

    private readonly Invocation _run;
    private readonly KeyspaceName _keyspace;
    private readonly ImportPlan _plan;
    private readonly Stream _input;
    private readonly ProgressLine _progress;
    private readonly ImportSettings _settings;
    private readonly Importer _importer;
    private readonly Complaints _complaints;
    private readonly ImportReport _report;
    private readonly ImportRows _rows;
    private readonly SegmentCheck _segments = new();
    private readonly bool _mayBeStaged;
    private long _lastAdded;
    private long _read;

    private ImportRun(Invocation run, IKeyspace keyspace, ImportPlan plan, Stream input, ProgressLine progress)
    {
        (_run, _keyspace, _plan, _input, _progress) = (run, keyspace.Name, plan, input, progress);
        _settings = plan.ToSettings(isPipe: !input.CanSeek);
        var writing = _settings.List with { HasAllRights = run.HasAllRights, OnProgress = OnProgress };
        _importer = new(keyspace, _settings with { List = writing, OnRow = OnRow, OnFirstLoad = OnFirstLoad }, run.Cancellation);
        _complaints = new(run, plan.Unit, plan.SkipsBadRows, progress);
        _report = new(run, plan, _importer, _complaints);
        _rows = new(plan, _importer, _report, _complaints);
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
        var context = plan.ToContext() with { Warn = run.Warn };
        var records = RecordReader.ReadAsync(text, plan.Format ?? ImportFormat.Ndjson, context, run.Cancellation);
        return await new ImportRun(run, keyspace, plan, input, progress).ImportAsync(records, begun);
    }

    private async Task<int> ImportAsync(IAsyncEnumerable<ReadRecord> records, (long, DateTime) begun)
    {
        var isFinished = false;
        try
        {
            await ReadAsync(records);
            await _rows.ThrowIfIncompleteAsync(hasChanged: StateOf(_input) != begun, _run.Cancellation);
            await CheckAsync();
            await _importer.FinishAsync();
            isFinished = true;
        }
        finally
        {
            // How far a failed import got decides whether to run it again.
            await _importer.DisposeAsync();
            _progress.Clear();
            var hasStarted = _importer.List.Batches is not null || (_settings.IsLive && _importer.List.Count == 0);
            var hasStored = hasStarted && _importer.Tally.Written + _importer.Tally[RowOutcome.Unchanged] > 0;
            var open = _importer.FirstOpen ?? (_settings.IsLive ? _lastAdded + 1 : null);
            _report.ResumeAt = !isFinished && hasStored && _plan.IsResumable && open <= _rows.Last + 1 ? open : null;
            _report.Print(isFinished);
        }

        await _segments.WarnAsync(_run, _keyspace.Value);
        return _importer.LoadAdvice is not null ? ExitCodes.Error : _plan.Writes || _plan.IsDryRun ? ExitCodes.Ok : ExitCodes.Usage;
    }

    /// <summary>A file is read to its end also after a bad row, so that one run reports all of them.</summary>
    private async Task ReadAsync(IAsyncEnumerable<ReadRecord> records)
    {
        // It holds nothing, and must not be disposed while it waits for a pipe, which is where a failed commit leaves it.
        var reading = records.GetAsyncEnumerator();
        while (!(_complaints.IsRefused && _settings.List.Always == BatchReason.Pipe) && await NextAsync(reading))
        {
            var read = RecordReader.Below(_plan.Into, reading.Current);
            if (read.Record is { IsChange: true } or { Event: ImportEvent.Progress } && await _importer.BeginChangesAsync() is { } advice)
            {
                _progress.Clear();
                await _run.Errors.WriteLineAsync($"qs: {advice}");
            }

            if (_rows.Select(read) is { } row && !_complaints.IsRefused)
            {
                await _importer.AddAsync(row);
                _lastAdded = _rows.Last;
            }

            if (_read++ % ProgressRecords == 0)
            {
                double? share = _input.CanSeek && _input.Length > 0 ? _input.Position / (double)_input.Length : null;
                _progress.Show(_settings.IsLive ? null : "comparing", share, () => Wording.English.Count(_read, "record"));
            }
        }

        if (_complaints.IsRefused)
        {
            await (_settings.IsLive ? _importer.FlushAsync() : Task.CompletedTask);
            var count = Wording.English.Count(_complaints.Count, _plan.Unit);
            var skip = _complaints.Unskippable is { } number
                ? $"because {_plan.Unit} {number} cannot be skipped"
                : $"or add {ImportPlan.SkipOption}";
            throw new InvalidDataException(_importer.Tally.Written > 0
                ? $"The import has stopped at {_plan.Unit} {_rows.Last}. Correct it, {skip}."
                : $"{_plan.Name} has {count} that cannot be imported. Nothing was changed. Correct the input, {skip}.");
        }
    }

    /// <summary>A dry run lists its differences before it fails.</summary>
    private async Task CheckAsync()
    {
        try
        {
            await _importer.CheckAsync();

            // The hub judges the values of one revision before it writes any.
            if (!_plan.OverridesGuard && _importer.List is { Count: > 0, Batches: null } list
                && (!_plan.Writes || list.Reason != BatchReason.None))
            {
                _progress.Clear();
                await StoredGuards.CheckAsync(_run, _keyspace, list);
            }
        }
        catch (QuicksilverException e) when (!_plan.Writes && (e.Code == QuicksilverErrorCode.GuardRefused || _importer.List.IsTooLarge))
        {
            _report.ForeseenRefusal = e.Message;
            await _importer.FinishAsync();
            throw;
        }
    }

    private void OnRow(ListChange row)
    {
        _ = row.IsPut ? _segments.Put(row.Key, row.Mutation.Value.Span, row.Outcome == RowOutcome.Changed) : _segments.Delete(row.Key);
        if (!_plan.Writes && row.Outcome is not (RowOutcome.Unchanged or RowOutcome.Expired))
        {
            _progress.Clear();
            Preview.Say(_run, row.IsPut ? "put" : "deleted", row.Key);
        }
        else if (_plan.Writes && _mayBeStaged)
        {
            _run.StagedWrites.Add(_keyspace.Value, row.Mutation.Kind == MutationKind.DeletePrefix ? [] : [row.Key]);
        }
    }

    private void OnProgress(long done, long all)
    {
        if (!_settings.IsLive)
        {
            _progress.Show("writing", done / (double)all, () => Wording.English.Count(done, "change"));
        }
    }

    private void OnFirstLoad(bool isMarked)
    {
        _progress.Clear();
        if (_run.Around.ErrorsAreSeen || (isMarked && _settings.IsLive))
        {
            _run.Errors.WriteLine(isMarked
                ? "qs: Tables and settings of these keys wait until the load is complete."
                : "qs: Tables and settings of these keys get each batch of this load.");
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
            throw new InvalidDataException(
                $"{_plan.Name} is not valid JSON, or was truncated, after record {_rows.Last}: {e.Message.Split(". ")[0]}.", e);
        }
        catch (FormatException e)
        {
            var advice = e.InnerException is DecoderFallbackException ? $" To import it as it is, {TextInput.EncodingAdvice}" : "";
            var end = _importer.List.Batches is null ? "Nothing was imported." : "The import has stopped.";
            throw new InvalidDataException($"{_plan.Name} cannot be imported: {e.Message} {end}{advice}", e);
        }
        catch (DecoderFallbackException e)
        {
            throw new InvalidDataException(
                $"{_plan.Name} is not text in the encoding that its byte-order mark or --encoding names, "
                + $"somewhere after line {_rows.Last}.", e);
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException($"{_plan.Name} cannot be read after line {_rows.Last}: {e.Message}", e);
        }
    }

    private static (long Length, DateTime Written) StateOf(Stream input) =>
        input is FileStream file ? (file.Length, File.GetLastWriteTimeUtc(file.SafeFileHandle)) : default;
}
