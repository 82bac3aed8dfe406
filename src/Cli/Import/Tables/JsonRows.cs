using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Reads a table whose rows are JSON objects: one on each line, one after the other, in an array, or in an array within an object.
/// Several arrays or objects may follow each other, as the pages of an API do.
/// </summary>
internal static class JsonRows
{
    /// <summary>The members by which APIs announce another page, without underscores.</summary>
    private static readonly string[] s_nextPage =
    [
        "NEXT", "NEXTPAGE", "NEXTPAGETOKEN", "NEXTPAGEURL", "NEXTTOKEN", "NEXTCURSOR", "NEXTLINK", "@ODATA.NEXTLINK", "NEXTRECORDSURL",
        "MORE", "HASMORE", "HASNEXTPAGE",
    ];

    public static async IAsyncEnumerable<ReadRecord> ReadLinesAsync(
        Stream text, ImportContext context, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var table = new JsonTable(context, "line");
        await foreach (var line in LineReader.ReadAsync(text, RowLimit.MaxBytes, cancellation))
        {
            if (line.IsTooLong)
            {
                yield return new(line.Number, null, $"it has more than {RowLimit.MaxBytes} bytes");
            }
            else if (!line.Bytes.Span.Trim(" \t"u8).IsEmpty)
            {
                yield return table.Read(line.Number, line.Bytes);
            }
        }

        table.Finish();
    }

    public static async IAsyncEnumerable<ReadRecord> ReadAsync(
        Stream text, ImportContext context, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var head = text as HeadStream ?? new(text);
        var layout = await JsonLayout.FindAsync(head, context.Columns, cancellation);
        var (values, table) = (new JsonValues(head, RowLimit.MaxBytes), new JsonTable(context, "record"));
        long number = 0;
        await foreach (var _ in ArraysAsync(values, layout, context.Columns, cancellation))
        {
            while (await values.NextValueAsync(cancellation) is { } row)
            {
                yield return table.Read(++number, row.Bytes);
            }
        }

        table.Finish();
    }

    /// <summary>Stops before the first row of each array. The caller reads its rows and its end.</summary>
    private static async IAsyncEnumerable<bool> ArraysAsync(
        JsonValues values, JsonLayout layout, CsvColumns columns, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (layout is { Path: null, IsArray: false })
        {
            yield return true;
            yield break;
        }

        // The path of each open object, with a dot at its end.
        var open = new Stack<string>();
        var (hasRows, nextPage) = (false, (string?)null);
        while (await values.NextAsync(cancellation) is var (token, name) && token != JsonTokenType.None)
        {
            var path = name is null ? null : open.Peek() + name;
            var isInner = path is not null && layout.Path!.StartsWith($"{path}.", StringComparison.Ordinal);
            token = isInner || (path is not null && path == layout.Path) ? (await values.NextAsync(cancellation)).Type : token;
            switch (token)
            {
                case JsonTokenType.StartArray when path == layout.Path:
                    hasRows = true;
                    yield return true;
                    break;
                case JsonTokenType.StartObject when path is null && layout.Path is not null:
                    (hasRows, nextPage) = (false, null);
                    open.Push("");
                    break;
                case JsonTokenType.StartObject when isInner:
                    open.Push($"{path}.");
                    break;
                case JsonTokenType.EndObject when open.Count > 1 || hasRows:
                    open.Pop();
                    break;
                case JsonTokenType.PropertyName:
                    if (await values.NextValueAsync(cancellation) is { } other && columns.Rows is null)
                    {
                        nextPage ??= FindNextPage(name!, other.Bytes);
                        if (JsonLayout.FindRowsIn(path!, other.Bytes, columns.Keys[0]) is { } second)
                        {
                            throw JsonLayout.Several(layout.Path!, second);
                        }
                    }

                    break;
                default:
                    throw new FormatException(layout.Path is null
                        ? $"line {values.Line} has something else than an array of rows."
                        : $"the value at line {values.Line} has no array '{layout.Path}'.");
            }
        }

        if (nextPage is not null)
        {
            throw new TwoMeaningsException($"its member '{nextPage}' announces another page of rows. Append all pages to the file. "
                + $"If it has all the rows that you want, add --rows {Shell.Word(layout.Path!)}.");
        }
    }

    /// <summary>The name by which a member, or an object within it, announces another page; null if it does not.</summary>
    private static string? FindNextPage(string name, ReadOnlySpan<byte> member)
    {
        var reader = new Utf8JsonReader(member, JsonValues.Lenient);
        while (reader.Read())
        {
            var isSet = reader.TokenType == JsonTokenType.True
                || (reader.TokenType is JsonTokenType.String or JsonTokenType.Number && reader.ValueSpan is not ([] or [(byte)'0']));
            if (isSet && s_nextPage.Contains(name.Replace("_", "", StringComparison.Ordinal), StringComparer.OrdinalIgnoreCase))
            {
                return name;
            }

            name = reader.TokenType == JsonTokenType.PropertyName ? Encoding.UTF8.GetString(reader.ValueSpan) : "";
        }

        return null;
    }
}
