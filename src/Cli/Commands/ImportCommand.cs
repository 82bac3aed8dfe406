using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Import;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs import</c></summary>
internal static class ImportCommand
{
    /// <summary>What was asked for.</summary>
    private sealed record Plan(string Path, ImportFormat? Format, int Batch, double Rate, byte[] Prefix, bool DeletesMissing, bool IsSure, bool OverridesGuard)
    {
        public string Name => Path == "-" ? "Standard input" : $"'{Path}'";

        /// <summary>What is put before each key of the file. <see cref="Prefix"/> starts with it.</summary>
        public byte[] Into { get; init; } = [];

        /// <summary>The first line or record that is written.</summary>
        public long From { get; init; }

        public bool IsInOrder { get; init; }

        /// <summary>A line of a settings file can have several keys, and they need not come in order.</summary>
        public bool IsResumable => Format is not { } format || !SettingsFiles.Reads(format);
    }

    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var file = new Argument<string>("file") { Description = "File or pipe to read, also with gzip; '-' for standard input" };
        var format = new Option<string>("--format") { Description = "ndjson, one record per line; or the kind of document", DefaultValueFactory = _ => "ndjson" };
        format.AcceptOnlyFromAmong([.. Enum.GetNames<ImportFormat>().Select(name => name.ToLowerInvariant())]);
        var batch = new Option<int>("--batch") { Description = "Records per transaction, 1 to 10,000", DefaultValueFactory = _ => 500, Validators = { Checks.AtLeast(1) } };
        var rate = new Option<double>("--rate") { Description = "Maximum number of records per second; 0 for no limit", DefaultValueFactory = _ => 0, Validators = { Checks.Between(0, 1e9) } };
        var prefix = new Option<string>("--prefix") { Description = "Only records whose key has this prefix", DefaultValueFactory = _ => "" };
        var into = new Option<string>("--into") { Description = "Put this prefix before each key of the file", DefaultValueFactory = _ => "" };
        var deleteMissing = new Option<bool>("--delete-missing")
        {
            Description = "Also delete the keys that the file lacks; only shows the changes without --yes. A file that was exported with --prefix needs the same --prefix",
        };
        var yes = new Option<bool>("--yes") { Description = "Confirm --delete-missing" };
        var from = new Option<long>("--from") { Description = "Resume an import at this line or record, as the interrupted one has said", HelpName = "NUMBER" };
        var inOrder = new Option<bool>("--in-order") { Description = "Write one transaction at a time, in the order of the file. Slower, above all from afar" };
        var overrideGuard = ValueCommands.OverrideGuard();
        return add(
            new Verb(
                "import", Needs.Write, "Sets the keys of a file. Safe to repeat: a batch that changes nothing takes no revision",
                "qs import flags flags.ndjson", "qs import flags shop.ndjson --prefix shop/ --delete-missing")
            {
                keyspace, file, format, batch, rate, prefix, into, from, inOrder, deleteMissing, yes, overrideGuard,
            },
            async (parsed, run) =>
            {
                var size = parsed.GetValue(batch);
                if (size > Limits.MaxMutations)
                {
                    throw new ArgumentException($"--batch is {size}; it must be 1 to {Limits.MaxMutations}.");
                }

                var asked = parsed.GetResult(format) is { Implicit: false } ? Enum.Parse<ImportFormat>(parsed.GetRequiredValue(format), ignoreCase: true) : (ImportFormat?)null;
                var plan = new Plan(
                    parsed.GetRequiredValue(file), asked, size, parsed.GetValue(rate), Encoding.UTF8.GetBytes(parsed.GetRequiredValue(into) + parsed.GetRequiredValue(prefix)),
                    parsed.GetValue(deleteMissing), parsed.GetValue(yes), parsed.GetValue(overrideGuard))
                {
                    Into = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(into)), From = parsed.GetValue(from), IsInOrder = parsed.GetValue(inOrder),
                };
                if (plan.From < 0 || (plan.From > 0 && !plan.IsResumable))
                {
                    throw new ArgumentException(plan.From < 0
                        ? $"--from is {plan.From}; it must be the number of a line or record."
                        : "--from is not for settings files. Import the whole file again.");
                }

                if (plan.IsSure && !plan.DeletesMissing)
                {
                    throw new ArgumentException("--yes is only for --delete-missing.");
                }

                await using var input = plan.Path == "-" ? InputStream.Wrap(run.Around.Input()) : await InputStream.OpenAsync(plan.Path, run.Cancellation);
                return await RunAsync(run, run.Client.Keyspace(parsed.GetRequiredValue(keyspace)), plan, input);
            });
    }

    private static async Task<int> RunAsync(Invocation run, IKeyspace keyspace, Plan plan, Stream input)
    {
        var replacement = !plan.DeletesMissing ? null
            : input is FileStream whole ? new Replacement(run, keyspace, plan.Prefix, whole)
            : throw new ArgumentException("--delete-missing needs a regular file: a pipe whose writer failed ends like a whole one. Write it into a file first.");
        var text = await TextInput.OpenAsync(input, run.Cancellation);
        if (plan.Format is null && await FileShape.DocumentAsync(text, run.Cancellation) is var (format, name))
        {
            throw new InvalidDataException(
                $"{plan.Name} is {name}, not one record per line. Nothing was imported. To import it, add --format {format.ToString().ToLowerInvariant()}");
        }

        using var progress = new ProgressLine(run);
        var complaints = new Complaints(run, RecordReader.UnitOf(plan.Format), progress);
        var context = new ImportContext(
            Encoding.UTF8.GetString(plan.Into), Path.GetFileName(plan.Path), Encoding.UTF8.GetString(plan.Prefix.AsSpan(plan.Into.Length)))
        {
            // --delete-missing needs all keys.
            FirstLine = replacement is null ? plan.From : 0,
        };
        var records = RecordReader.ReadAsync(text, plan.Format ?? ImportFormat.Ndjson, context, run.Cancellation);
        if (replacement is not null && !plan.IsSure)
        {
            return await PreviewAsync(run, new(run, keyspace), replacement, plan, records, complaints);
        }

        var importer = new Importer(run, keyspace, plan.Batch, plan.Rate, isLive: !input.CanSeek, plan.OverridesGuard) { IsInOrder = plan.IsInOrder };
        var counts = new Counts();
        var (isDone, isRead, added) = (true, false, 0L);
        Func<string> amount = () => string.Create(CultureInfo.InvariantCulture, $"{importer.Put + importer.Unchanged:N0} records");
        try
        {
            await foreach (var record in GoodAsync(records, plan, complaints, counts, replacement, importer.WaitAsync))
            {
                if (counts.Last < plan.From)
                {
                    continue;
                }

                await importer.AddAsync(record, counts.Last);
                counts.LastAdded = counts.Last;

                // The length of a file takes a system call.
                if (added++ % plan.Batch == 0)
                {
                    progress.Show(null, input.CanSeek && input.Length > 0 ? input.Position / (double)input.Length : null, amount);
                }
            }

            await importer.CommitAsync();
            isRead = true;
            if (plan.From > 0 && counts.Last < plan.From)
            {
                throw new InvalidDataException($"{plan.Name} has nothing from {RecordReader.UnitOf(plan.Format)} {plan.From} on. Check --from.");
            }

            if (replacement is not null && (isDone = await MayDeleteAsync(run, replacement, complaints)))
            {
                if (!plan.OverridesGuard)
                {
                    await DeleteGuard.CheckAsync(run, keyspace.Name, replacement);
                }

                await foreach (var key in replacement.MissingAsync())
                {
                    await importer.AddAsync(new(key, [], [], null, ImportEvent.Deleted), counts.Last);
                }

                await importer.CommitAsync();
            }
        }
        finally
        {
            // Also where it ends early: how far it got is what decides whether to run it again.
            await importer.DrainAsync();
            progress.Clear();
            complaints.SayRest();
            Advise(run, plan, counts, complaints);
            var hasWritten = importer.Put + importer.Unchanged + importer.Deleted > 0;
            counts.ResumeAt = !isRead && hasWritten && plan.IsResumable ? importer.FirstOpen ?? counts.LastAdded + 1 : null;
            Report(run, plan, importer, counts, complaints.Count);
        }

        return complaints.Count == 0 && isDone ? ExitCodes.Ok : ExitCodes.Error;
    }

    private static async Task<int> PreviewAsync(
        Invocation run, Preview preview, Replacement replacement, Plan plan, IAsyncEnumerable<ReadRecord> records, Complaints complaints)
    {
        await foreach (var record in GoodAsync(records, plan, complaints, new(), replacement, static next => next))
        {
            await preview.AddAsync(record);
        }

        await preview.CompareAsync();
        complaints.SayRest();
        if (await MayDeleteAsync(run, replacement, complaints))
        {
            await foreach (var key in replacement.MissingAsync())
            {
                preview.Delete(key);
            }
        }

        await run.Errors.WriteLineAsync(FormattableString.Invariant(
            $"qs: {preview.Put} keys would be set, {preview.Deleted} deleted, {preview.Unchanged} are as in the file. Nothing was changed: say --yes to do it."));
        return ExitCodes.Usage;
    }

    /// <summary>A file that is cut, damaged, empty or still being written must not empty a keyspace.</summary>
    private static async Task<bool> MayDeleteAsync(Invocation run, Replacement replacement, Complaints complaints)
    {
        var problem = complaints.Count > 0 ? "records of the file were left out" : replacement.Problem;
        if (problem is not null)
        {
            await run.Errors.WriteLineAsync($"qs: no key is deleted, because {problem}.");
        }

        return problem is null;
    }

    /// <summary>The records that are meant: no bad ones, which are named, none that are over, and none outside of the prefix.</summary>
    private static async IAsyncEnumerable<ImportRecord> GoodAsync(
        IAsyncEnumerable<ReadRecord> records, Plan plan, Complaints complaints, Counts counts, Replacement? replacement, Func<Task<bool>, Task<bool>> wait)
    {
        // Not disposed: it holds nothing, and must not be while it waits for a pipe, which is where a failed commit leaves it.
        var reading = records.GetAsyncEnumerator();
        while (await NextAsync(reading, plan, counts, wait))
        {
            var (number, record, problem) = RecordReader.Below(plan.Into, reading.Current);
            counts.Last = number;
            if (record is null && problem is null)
            {
                counts.OtherKind++;
            }
            else if (record is null)
            {
                complaints.Add(number, problem!);
            }
            else if (record.IsExcerpt && replacement is not null)
            {
                throw new InvalidDataException($"{plan.Name} has rows or changes as 'qs scan' and 'qs watch' print them, perhaps not of all keys. --delete-missing needs what 'qs export' writes.");
            }
            else if (record.Event == ImportEvent.Progress)
            {
                // Of a watch: nothing happened.
            }
            else if (record.Event == ImportEvent.PrefixDeleted && record.Key.Span.Length < plan.Prefix.Length && plan.Prefix.AsSpan().StartsWith(record.Key.Span))
            {
                // Of what went with a shorter prefix, the part that is meant.
                yield return record with { Key = Key.From(plan.Prefix) };
            }
            else if (!record.Key.Span.StartsWith(plan.Prefix))
            {
                counts.Outside++;
            }
            else
            {
                // Also one that is over: the file has its key, and the clock of this machine deletes nothing.
                replacement?.Add(record.Key);
                complaints.Warnings.Add(reading.Current.Warnings);
                if (record.Expires <= TimeProvider.System.GetUtcNow())
                {
                    counts.Expired++;
                }
                else
                {
                    yield return record;
                }
            }
        }
    }

    private static async ValueTask<bool> NextAsync(IAsyncEnumerator<ReadRecord> reading, Plan plan, Counts counts, Func<Task<bool>, Task<bool>> wait)
    {
        try
        {
            var next = reading.MoveNextAsync();
            return next.IsCompletedSuccessfully ? next.Result : await wait(next.AsTask());
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{plan.Name} is not valid JSON, or was truncated, after record {counts.Last}: {e.Message.Split(". ")[0]}.", e);
        }
        catch (FormatException e)
        {
            throw new InvalidDataException($"{plan.Name} cannot be imported: {e.Message} Nothing was imported.", e);
        }
        catch (DecoderFallbackException e)
        {
            throw new InvalidDataException($"{plan.Name} begins as UTF-16 or UTF-32 text and is invalid after line {counts.Last}.", e);
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException($"{plan.Name} cannot be read after line {counts.Last}: {e.Message}", e);
        }
    }

    private static void Advise(Invocation run, Plan plan, Counts counts, Complaints complaints)
    {
        if (counts.OtherKind > 0)
        {
            var (kind, format) = plan.Format == ImportFormat.KvSet ? ("feature flags", "kvsetflags") : ("settings", "kvset");
            run.Errors.WriteLine(FormattableString.Invariant($"qs: the file also has {counts.OtherKind} {kind}. Import them into another keyspace with --format {format}"));
        }
        else if (plan.Format is null && complaints.Count > 0 && Path.GetFileName(plan.Path).Split('.').Contains("env"))
        {
            run.Errors.WriteLine("qs: to import lines of NAME=VALUE, add --format env");
        }
    }

    private static void Report(Invocation run, Plan plan, Importer importer, Counts counts, long bad)
    {
        if (counts.ResumeAt is { } first)
        {
            run.Resumption = FormattableString.Invariant($"Run the command again with --from {first}.");
            run.Errors.WriteLine(FormattableString.Invariant(
                $"qs: the import is complete before {RecordReader.UnitOf(plan.Format)} {first}. To resume it, add --from {first}"));
        }

        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteNumber("imported", importer.Put);
                json.WriteNumber("unchanged", importer.Unchanged);
                json.WriteNumber("deleted", importer.Deleted);
                json.WriteNumber("expired", counts.Expired);
                json.WriteNumber("outsidePrefix", counts.Outside);
                json.WriteNumber("bad", bad);
                if (importer.Unknown > 0)
                {
                    json.WriteNumber("unknown", importer.Unknown);
                }

                if (counts.ResumeAt is { } from)
                {
                    json.WriteNumber("resumeFrom", from);
                }
            });
            return;
        }

        string Some(long count, string what) => count == 0 ? "" : $"{count.ToString(CultureInfo.InvariantCulture)} {what}, ";
        run.WriteLine($"imported {importer.Put} records, {importer.Unchanged} unchanged, {Some(importer.Deleted, "deleted")}{Some(counts.Expired, "expired")}"
            + $"{Some(counts.Outside, "outside of the prefix")}{Some(importer.Unknown, "with an unknown outcome")}{bad} bad lines left out");
    }

    private sealed class Counts
    {
        public long Last { get; set; }

        public long LastAdded { get; set; }

        /// <summary>Null unless the import has ended early.</summary>
        public long? ResumeAt { get; set; }

        public long Expired { get; set; }

        public long Outside { get; set; }

        /// <summary>Flags of a KVSet whose settings are imported, or the other way round.</summary>
        public long OtherKind { get; set; }
    }
}
