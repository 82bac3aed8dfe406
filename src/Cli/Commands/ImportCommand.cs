using System.CommandLine;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Import;
using Quicksilver.Cli.Streams;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs import</c></summary>
internal static class ImportCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = ValueCommands.KeyspaceArgument();
        var file = new Argument<string>("file") { Description = "File or pipe to read, also with gzip; '-' for standard input. --delete-missing needs a file" };
        var format = new Option<string>("--format") { Description = "ndjson, one record per line; csv; list, one key per line; or the kind of document", DefaultValueFactory = _ => "ndjson" };
        format.AcceptOnlyFromAmong([.. Enum.GetNames<ImportFormat>().Select(name => name.ToLowerInvariant())]);
        var batch = new Option<int>("--batch")
        {
            Description = "Write batches of so many records, 1 to 10,000, in place of one transaction",
            DefaultValueFactory = _ => ListSettings.DefaultBatchRows, Validators = { Checks.AtLeast(1) },
        };
        var rate = new Option<double>("--rate")
        {
            Description = "Write batches, with at most so many records per second; 0 for no limit",
            DefaultValueFactory = _ => 0, Validators = { Checks.Between(0, 1e9) },
        };
        var prefix = new Option<string>("--prefix") { Description = "Only records whose key has this prefix", DefaultValueFactory = _ => "" };
        var into = new Option<string>("--into") { Description = "Put this prefix before each key of the file", DefaultValueFactory = _ => "" };
        var deleteMissing = new Option<bool>("--delete-missing")
        {
            Description = "Also delete the keys that the file lacks; only shows the changes without --yes. A file that was exported with --prefix needs the same --prefix",
        };
        var maxDelete = MaxDelete.CreateOption();
        maxDelete.Description += ". A pipe has no default";
        var yes = new Option<bool>("--yes") { Description = "Confirm --delete-missing" };
        var from = new Option<long>("--from") { Description = "Resume an interrupted import at the line or record that it printed", HelpName = "NUMBER" };
        var inOrder = new Option<bool>("--in-order")
        {
            Description = "Write batches one at a time, in the order of the file. Slower, especially far from the hub",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Show the keys that would change, and write nothing" };
        var inParts = new Option<bool>("--in-parts")
        {
            Description = "Use batches if an import that deletes keys exceeds one transaction: 250,000 changes or 100 MiB",
        };
        var skip = new Option<bool>(ImportPlan.SkipOption) { Description = "Leave out bad rows, and keep their stored keys" };
        var drop = new Option<string[]>(ImportPlan.DropOption)
        {
            Description = "Confirm that the stored rows lose this column; repeat it for several", HelpName = "NAME",
        };
        var table = new CsvOptions();
        var overrideGuard = ValueCommands.OverrideGuard();
        return add(
            new Verb(
                "import", Needs.Write, "Sets the keys of a file, and writes only those that differ. Safe to repeat",
                "qs import flags flags.ndjson", "qs import flags shop.ndjson --prefix shop/ --delete-missing",
                "qs import redirects redirects.csv --key-column from --value-column to --delete-missing --max-delete 10% --yes")
            {
                keyspace, file, format, batch, rate, prefix, into, from, inOrder, deleteMissing, maxDelete, yes, dryRun, overrideGuard,
                inParts, skip, drop,
                table.Key, table.KeySeparator, table.KeepKey, table.Values, table.Json, table.DecimalCommas, table.Texts, table.Nulls,
                table.Expires, table.TimeZone, table.Rows, table.Quotes, table.Columns, table.Separator, table.Encoding,
            },
            async (parsed, run) =>
            {
                var size = parsed.GetValue(batch);
                if (size > Limits.MaxMutations)
                {
                    throw new ArgumentException($"--batch is {size}; it must be 1 to {Limits.MaxMutations}.");
                }

                var asked = parsed.GetResult(format) is { Implicit: false } ? Enum.Parse<ImportFormat>(parsed.GetRequiredValue(format), ignoreCase: true) : (ImportFormat?)null;
                var plan = new ImportPlan(
                    parsed.GetRequiredValue(file), asked, size, parsed.GetValue(rate), Encoding.UTF8.GetBytes(parsed.GetRequiredValue(into) + parsed.GetRequiredValue(prefix)),
                    parsed.GetValue(deleteMissing), parsed.GetValue(yes), parsed.GetValue(overrideGuard))
                {
                    Into = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(into)), From = parsed.GetValue(from), IsInOrder = parsed.GetValue(inOrder),
                    IsDryRun = parsed.GetValue(dryRun), HasOwnBatch = parsed.GetResult(batch) is { Implicit: false },
                    Columns = table.ReadColumns(parsed, asked), Encoding = table.ReadEncoding(parsed),
                    MaxDelete = MaxDelete.Parse(parsed.GetValue(maxDelete) ?? []),
                    InParts = parsed.GetValue(inParts), SkipsBadRows = parsed.GetValue(skip), DropColumns = parsed.GetValue(drop) ?? [],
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
                return await ImportRun.RunAsync(run, run.Client.Keyspace(parsed.GetRequiredValue(keyspace)), plan, input);
            });
    }
}
