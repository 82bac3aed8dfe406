using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Quicksilver.Cli.Import;

/// <summary>Reads a list with one key on each line. The values are empty.</summary>
internal static partial class ListFile
{
    /// <summary>A file of at most so many lines, which all have several words, is probably the message of a failed download.</summary>
    private const int MessageLines = 3;

    public static async IAsyncEnumerable<ReadRecord> ReadAsync(
        Stream text, ImportContext context, [EnumeratorCancellation] CancellationToken cancellation)
    {
        List<ReadRecord>? sentences = [];
        await foreach (var read in ReadLinesAsync(text, context, cancellation))
        {
            if (sentences is { Count: < MessageLines } && read.Record?.Key.Span.Contains((byte)' ') == true)
            {
                sentences.Add(read);
                continue;
            }

            foreach (var held in sentences ?? [])
            {
                yield return held;
            }

            sentences = null;
            yield return read;
        }

        if (sentences is [var first, ..])
        {
            throw new FormatException($"line {first.Number} looks like a message, and not like a list. Did its download fail? "
                + "If these are keys, use --format csv --columns key.");
        }
    }

    private static async IAsyncEnumerable<ReadRecord> ReadLinesAsync(
        Stream text, ImportContext context, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var rows = new TextRows(text, separator: null);
        var records = new TableRecords(context);
        (long Line, string Key)? first = null;
        while (await rows.ReadAsync(cancellation) is { } row)
        {
            // Lists that were joined with cat can have a byte order mark on any line.
            var key = Comment().Replace(row.Cells[0].TrimStart('\uFEFF'), "").Trim();
            if (key.Length == 0 || QueryOutput.IsFooter(row))
            {
                continue;
            }

            if (first is null && Document().IsMatch(key))
            {
                throw new FormatException($"line {row.Line} starts as HTML or JSON, and not as a list. Did its download fail?");
            }

            first ??= (row.Line, key);
            if (row.Line == first.Value.Line + 1 && QueryOutput.IsUnderline(row, [first.Value.Key]))
            {
                yield return new(row.Line, null, "it underlines a header, so the line above is not a key. Use --format csv with --key-column");
                continue;
            }

            if (ProblemOf(row, key) is { } problem)
            {
                yield return new(row.Line, null, problem);
                continue;
            }

            var mayBeTable = key.AsSpan().ContainsAny(" \t,;\"");
            yield return records.Make(row.Line, key, [], mayBeTable ? "the whole line is one key, with its spaces, separators or quotes" : null);
        }
    }

    private static string? ProblemOf(TextRow row, string key)
    {
        if (row.Problem is not null && !TextRows.IsText(key))
        {
            return row.Problem;
        }

        if (row.Cells[0].Contains('\0'))
        {
            return RowLimit.ZeroByte;
        }

        if (row.MayBeCut)
        {
            return TextRows.CutPipe;
        }

        if (Document().IsMatch(key))
        {
            return "it is HTML or JSON, so a part of the download may have failed";
        }

        return HostsLine().IsMatch(key) ? "it has an address before its name, as in a hosts file. Keep only the names" : null;
    }

    [GeneratedRegex(@"(^|\s)(#|;|//).*")]
    private static partial Regex Comment();

    [GeneratedRegex(@"^(<[!?a-zA-Z]|[{[]\s*($|[""{\]}]))")]
    private static partial Regex Document();

    [GeneratedRegex(@"^(0\.0\.0\.0|127\.0\.0\.1|::1?)\s")]
    private static partial Regex HostsLine();
}
