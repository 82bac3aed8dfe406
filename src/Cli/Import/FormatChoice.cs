namespace Quicksilver.Cli.Import;

/// <summary>Chooses the format of a file for which the user has named none.</summary>
internal static class FormatChoice
{
    /// <summary>A file that starts with more blanks is not JSON.</summary>
    private const int MaxLookBytes = 64 * 1024;

    /// <summary>Null for lines of records. Throws <see cref="InvalidDataException"/> if the user must name a format.</summary>
    public static async Task<ImportFormat?> OfAsync(ImportPlan plan, HeadStream text, CancellationToken cancellation)
    {
        if (plan.Format is not null)
        {
            return plan.Format;
        }

        if (plan.Columns is { } columns)
        {
            return columns.IsOnlyForCsv || (columns.Rows is null && !await StartsAsJsonAsync(text, cancellation))
                ? ImportFormat.Csv
                : await OfRowsAsync(plan.Name, text, columns, cancellation);
        }

        if (plan.IsNamed("csv", "tsv") && !text.Head.TrimStart(" \t\r\n"u8).StartsWith("{"u8))
        {
            return ImportFormat.Csv;
        }

        if (await FileShape.DocumentAsync(text, cancellation) is not var (format, name))
        {
            return null;
        }

        var orRows = format is ImportFormat.Json or ImportFormat.AppSettings or ImportFormat.KvSet
            ? ", or, if it has the rows of a table, name the field of their keys with --key-column"
            : "";
        throw new InvalidDataException($"{plan.Name} is {name}, not one record per line. Nothing was imported. "
            + $"To import it, add --format {format.ToString().ToLowerInvariant()}{orRows}");
    }

    private static async Task<ImportFormat> OfRowsAsync(string name, HeadStream text, CsvColumns columns, CancellationToken cancellation)
    {
        try
        {
            return (await JsonLayout.FindAsync(text, columns, cancellation)).IsLines ? ImportFormat.Ndjson : ImportFormat.Json;
        }
        catch (FormatException e)
        {
            throw new InvalidDataException($"{name} cannot be imported: {e.Message} Nothing was imported.", e);
        }
    }

    private static async Task<bool> StartsAsJsonAsync(HeadStream text, CancellationToken cancellation)
    {
        while (StartsAsJson(text.Head) is null && text.Head.Length < MaxLookBytes && await text.LookAsync(cancellation))
        {
        }

        return StartsAsJson(text.Head) == true;
    }

    /// <summary>Null if more must be read. The header of a table can start with a bracket too, as in <c>[id],[name]</c>.</summary>
    private static bool? StartsAsJson(ReadOnlySpan<byte> head) => head.TrimStart(" \t\r\n"u8) switch
    {
        [] => null,
        [(byte)'{' or (byte)'[', .. var rest] =>
            rest.TrimStart(" \t\r\n"u8) is [var next, ..] ? (char)next is '"' or '{' or '}' or '[' or ']' : null,
        _ => false,
    };
}
