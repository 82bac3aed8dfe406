using System.CommandLine;
using System.Text;
using Quicksilver.Api;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Export;
using Quicksilver.Cli.Streams;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs export</c></summary>
internal sealed class ExportCommand
{
    private readonly Argument<string> _keyspace = ValueCommands.KeyspaceArgument();
    private readonly Argument<string?> _file = new("file")
    {
        Description = "File, pipe or device to write; without one or with '-', standard output", Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string> _prefix = new("--prefix") { Description = "Only keys with this prefix", DefaultValueFactory = _ => "" };
    private readonly Option<string> _consistency = ValueCommands.ConsistencyOption();
    private readonly Option<string?> _format = new Option<string?>("--format")
    {
        Description = "The default is csv for a file named *.csv, and else ndjson, which holds any row",
    }.AcceptOnlyFromAmong("ndjson", "csv");

    private readonly Option<string?> _separator = new("--separator")
    {
        Description = "CSV: ';' in place of commas, for spreadsheets in countries with a decimal comma", HelpName = "CHARACTER",
    };

    private readonly Option<string[]> _jsonColumns = new("--json-column")
    {
        Description = "CSV: a member of the values that has numbers or other JSON, as for the import. Repeat it for more",
        HelpName = "NAME",
    };

    private readonly Option<string?> _expiresColumn = new("--expires-column")
    {
        Description = "CSV: add a column with the time at which each key expires", HelpName = "NAME",
    };

    private readonly Option<bool> _allowFormulas = new("--allow-formulas")
    {
        Description = "CSV: also write cells that a spreadsheet would run as formulas",
    };

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var export = new ExportCommand();
        return add(
            new Verb(
                "export", Needs.Read, "Writes the rows of one revision in key order, in a format that import reads",
                "qs export flags flags.ndjson", "qs export prices prices.csv", "qs export flags --prefix shop/ | gzip > shop.ndjson.gz")
            {
                export._keyspace, export._file, export._prefix, export._consistency, export._format, export._separator,
                export._jsonColumns, export._expiresColumn, export._allowFormulas,
            },
            export.RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, Invocation run)
    {
        var path = parsed.GetValue(_file) ?? "-";
        var csv = ReadCsvOptions(parsed, path);
        if (csv is not null && run.Json && OutputFile.IsStandardOutput(path))
        {
            throw new ArgumentException("--json cannot be combined with CSV on standard output. Name a file.");
        }

        (long Count, Revision At) done = default;
        if (OutputFile.IsStandardOutput(path))
        {
            run.EndWithReader();
            done = await WriteAsync(parsed, run, csv, path, run.Output);
            run.Errors.WriteLine($"Exported {English.Count(done.Count, "key")} at revision {done.At}");
            return ExitCodes.Ok;
        }

        await OutputFile.WriteAsync(path, async stream => done = await WriteAsync(parsed, run, csv, path, stream), run.Cancellation);
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteNumber("exported", done.Count);
                json.WriteNumber("revision", done.At.Value);
            });
        }
        else
        {
            run.WriteLine($"Exported {English.Count(done.Count, "key")} at revision {done.At} to {path}");
        }

        return ExitCodes.Ok;
    }

    /// <summary>Null for NDJSON.</summary>
    private CsvExport? ReadCsvOptions(ParseResult parsed, string path)
    {
        Option[] options = [_separator, _jsonColumns, _expiresColumn, _allowFormulas];
        var given = Array.Find(options, option => parsed.GetResult(option) is { Implicit: false });
        var isCsv = given is not null || path.EndsWith(".csv", StringComparison.OrdinalIgnoreCase);
        if ((parsed.GetValue(_format) ?? (isCsv ? "csv" : "ndjson")) != "csv")
        {
            return given is null ? null : throw new ArgumentException($"{given.Name} is only for --format csv.");
        }

        var (separator, expires) = (parsed.GetValue(_separator) ?? ",", parsed.GetValue(_expiresColumn));
        return separator is not ("," or ";") ? throw new ArgumentException($"--separator is '{separator}'; it must be ',' or ';'.")
            : expires is not null && !CsvExport.IsFreeName(expires)
                ? throw new ArgumentException($"--expires-column cannot be '{expires}'. Choose a name such as 'expires'.")
            : new(separator[0], parsed.GetValue(_jsonColumns) ?? [], expires, parsed.GetValue(_allowFormulas));
    }

    private async Task<(long Count, Revision At)> WriteAsync(ParseResult parsed, Invocation run, CsvExport? csv, string path, Stream stream)
    {
        var (name, prefix) = (parsed.GetRequiredValue(_keyspace), Encoding.UTF8.GetBytes(parsed.GetRequiredValue(_prefix)));
        var read = await ValueCommands.ReadOptionsAsync(parsed.GetValue(_consistency), null, name, run);
        var part = prefix.Length == 0 ? null : new SegmentCheck();
        (long Count, Revision At) done = default;
        using var rows = new SortedRows(OutputFile.ScratchDirectoryOf(path));
        await using var buffered = new BufferedStream(stream, 256 * 1024);
        try
        {
            done.At = await new RevisionReader(run.Client.Keyspace(name), prefix, rows, run.Deadline).ReadAsync(read, run.Cancellation);
            if (csv?.Plan(Read()) is { } advice)
            {
                run.Errors.WriteLine($"qs: {advice}");
            }

            Action<IEnumerable<Row>, Stream> write = csv is null ? NdjsonExport.Write : csv.Write;
            write(Read().Select(Count), buffered);
        }
        catch (Exception e) when (!rows.IsUntouched && e is not ReaderGoneException)
        {
            // The reader of a pipe, or of a file that a shell has redirected, does not see the exit code.
            buffered.Write(csv is null ? NdjsonExport.Incomplete : CsvExport.Incomplete);
            throw;
        }

        await buffered.FlushAsync();
        foreach (var (flag, segment) in part?.FindUnaccompanied() ?? [])
        {
            run.Warn($"the export has the flag '{flag}' without its segment '{segment}'. To move both, use qs flag copy.");
        }

        return done;

        IEnumerable<Row> Read() => rows.Read().Select(row =>
        {
            run.Cancellation.ThrowIfCancellationRequested();
            return row;
        });

        Row Count(Row row)
        {
            done.Count++;
            part?.Put(row.Key, row.Entry.Value.Span);
            return row;
        }
    }
}
