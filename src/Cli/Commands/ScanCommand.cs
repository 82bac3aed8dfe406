using System.CommandLine;
using System.Globalization;
using System.Text;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs scan</c></summary>
internal static class ScanCommand
{
    public static Command Build(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var keyspace = new Argument<string>("keyspace") { Description = "Name of the keyspace" };
        var prefix = new Option<string>("--prefix") { Description = "Only keys with this prefix", DefaultValueFactory = _ => "" };
        var start = new Option<string>("--start") { Description = "Only keys at or after this one", DefaultValueFactory = _ => "" };
        var end = new Option<string>("--end") { Description = "Only keys before this one", DefaultValueFactory = _ => "" };
        var limit = new Option<long?>("--limit") { Description = "Maximum number of rows", Validators = { Checks.AtLeast(1) } };
        var pageSize = new Option<int>("--page-size") { Description = "Rows per request, 1 to 10,000", DefaultValueFactory = _ => 1_000 };
        var keysOnly = new Option<bool>("--keys-only") { Description = "List only the keys, without fetching their values" };
        var metadata = new Option<bool>("--metadata") { Description = "Include metadata" };
        var reverse = new Option<bool>("--reverse") { Description = "Reverse key order" };
        var consistency = ValueCommands.ConsistencyOption();
        var at = Moment.Option("--at", "List the rows at an earlier time");
        return add(
            new Verb(
                "scan", Needs.Read, "Lists rows in key order", "qs scan flags --prefix shop/", "qs scan flags --at 12h",
                "qs scan flags --json")
            { keyspace, prefix, start, end, limit, pageSize, keysOnly, metadata, reverse, consistency, at },
            async (parsed, run) =>
            {
                run.EndWithReader();
                var left = parsed.GetValue(limit) ?? long.MaxValue;
                var options = new ScanOptions
                {
                    Prefix = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(prefix)),
                    Start = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(start)),
                    End = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(end)),
                    Reverse = parsed.GetValue(reverse),
                    WithMetadata = parsed.GetValue(metadata),
                    PageSize = (int)Math.Min(parsed.GetValue(pageSize), left),
                    Read = await ValueCommands.ReadOptionsAsync(parsed.GetValue(consistency), null, parsed.GetRequiredValue(keyspace), run) with { WithLargeValues = run.Json },
                };
                var asked = run.Client.Keyspace(parsed.GetRequiredValue(keyspace));
                if (parsed.GetValue(at) is { } then)
                {
                    if (parsed.GetResult(consistency) is { Implicit: false })
                    {
                        throw new ArgumentException("--at cannot be combined with --consistency.");
                    }

                    var read = ReadOptions.Linearizable with { WithLargeValues = run.Json && !parsed.GetValue(keysOnly) };
                    var revision = await Moment.FindAsync(then, asked.History, run.Cancellation);
                    var staged = await StagedPast.FindBeforeCopyAsync(run.Client, asked.Name.Value, revision, run.Cancellation);
                    asked = staged?.Stable ?? asked;
                    var past = new PastScan(asked, options with { PageSize = parsed.GetValue(pageSize), Read = read }, revision, left);
                    await WriteAsync(past.ListAsync(run.Cancellation), left, parsed.GetValue(keysOnly)
                        ? row => Write(run, HeadOf(row, parsed.GetValue(metadata)))
                        : row => Write(run, row, parsed.GetValue(metadata)));
                    return await WarnAsync(run, past) ? ExitCodes.Error : ExitCodes.Ok;
                }

                return await (parsed.GetValue(keysOnly)
                    ? WriteAsync(asked.ScanKeysAsync(options, run.Cancellation), left, row => Write(run, row))
                    : WriteAsync(asked.ScanAsync(options, run.Cancellation), left, row => Write(run, row, parsed.GetValue(metadata))));
            });
    }

    private static RowHead HeadOf(Row row, bool withMetadata)
    {
        var head = new RowHead(row.Key, row.Entry.Revision);
        return withMetadata ? head with { Metadata = row.Entry.Metadata } : head;
    }

    /// <summary>Says what is missing; false where nothing is.</summary>
    private static Task<bool> WarnAsync(Invocation run, PastScan past) => LostKeys.WarnAsync(
        run, past.Lost,
        key => $"'{key}' is not listed: it was changed later, and its earlier value is no longer retained.",
        past.LostPrefixes,
        prefix => $"All keys with the prefix '{prefix}' were deleted later. Some of them may be missing from this list.");

    private static async Task<int> WriteAsync<TRow>(IAsyncEnumerable<TRow> rows, long left, Action<TRow> write)
    {
        await foreach (var row in rows)
        {
            write(row);
            if (--left == 0)
            {
                break;
            }
        }

        return ExitCodes.Ok;
    }

    private static void Write(Invocation run, RowHead row)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                RowJson.WriteBytes(json, "key", row.Key.Span);
                if (row.Metadata is { IsEmpty: false } metadata)
                {
                    RowJson.WriteBytes(json, "metadata", metadata.Span);
                }

                json.WriteNumber("revision", row.Revision.Value);
            });
        }
        else
        {
            run.WriteRow(row.Metadata is { } metadata ? [$"{row.Key}", Text(metadata.Span)] : [$"{row.Key}"]);
        }
    }

    private static void Write(Invocation run, Row row, bool withMetadata)
    {
        if (run.Json)
        {
            run.WriteJson(json => RowJson.Write(json, row.Key.Span, row.Entry, withRevision: true));
        }
        else
        {
            string[] cells = [$"{row.Key}", Text(row.Entry)];
            run.WriteRow(withMetadata ? [.. cells, Text(row.Entry.Metadata.Span)] : cells);
        }
    }

    /// <summary>A value for people; of a large one its length.</summary>
    internal static string Text(Entry entry) => entry.IsLeftOut ? string.Create(CultureInfo.InvariantCulture, $"({entry.Length:N0} bytes)") : Text(entry.Value.Span);

    private static string Text(ReadOnlySpan<byte> bytes) =>
        System.Text.Unicode.Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : Convert.ToBase64String(bytes);
}
