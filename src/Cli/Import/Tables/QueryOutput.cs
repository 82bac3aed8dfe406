using System.Text.RegularExpressions;

namespace Quicksilver.Cli.Import;

/// <summary>Recognises the lines that database clients such as sqlcmd and psql print around the rows of a query.</summary>
internal static partial class QueryOutput
{
    /// <summary>Fewer dashes may be a cell's way to say "none", unless the name of its column is as short.</summary>
    private const int MinDashes = 3;

    /// <summary>True if a row underlines the names of a header: each by itself, or all at once as in <c>----+----</c>.</summary>
    public static bool IsUnderline(TextRow row, string[] names)
    {
        var cells = row.Cells is [var only] ? only.Split('+') : row.Cells[..row.Width];
        return row.Width > 0 && !row.WasQuoted && cells.Length >= names.Length
            && Array.TrueForAll(cells, cell => !cell.AsSpan().Trim().ContainsAnyExcept('-'))
            && cells.Zip(names).All(pair => pair.First.Trim().Length >= Math.Min(pair.Second.Length, MinDashes));
    }

    /// <summary>True if each cell below a header is exactly as wide as the name of its column.</summary>
    public static bool AreAligned(IEnumerable<TextRow> rows, TextRow header) => rows
        .Where(row => row.Line > header.Line && row.Width > 0 && !IsFooter(row))
        .All(row => row.Cells.Select(cell => cell.Length).SequenceEqual(header.Cells.Select(cell => cell.Length)));

    /// <summary>True if a cell without quotes has an escape of the tab-separated format of PostgreSQL and MySQL.</summary>
    public static bool HasEscape(TextRow row)
    {
        for (var column = 0; column < row.Cells.Length; column++)
        {
            if (!row.IsQuoted(column) && Escape().IsMatch(row.Cells[column]))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The text of a cell in that format. Throws <see cref="FormatException"/> if it ends within an escape.</summary>
    public static string Unescape(string cell) => AnyEscape().Replace(cell, escape => escape.Value[1..] switch
    {
        "" => throw new FormatException("a cell ends with a single backslash. Export the table as CSV"),
        "n" => "\n",
        "r" => "\r",
        "t" => "\t",
        "b" => "\b",
        "f" => "\f",
        "v" => "\v",
        "0" => "\0",
        var itself => itself,
    });

    /// <summary>True for a line such as <c>(3 rows affected)</c>.</summary>
    public static bool IsFooter(TextRow row) => row.Cells is [var only] && !row.WasQuoted && Footer().IsMatch(only);

    [GeneratedRegex(@"^(\([0-9]+ row(s|\(s\))?( affected)?\)|[0-9]+ rows? selected\.|Completion time: [0-9]{4}-[0-9T:.+-]+)\s*$")]
    private static partial Regex Footer();

    [GeneratedRegex(@"\\[nrt\\]")]
    private static partial Regex Escape();

    [GeneratedRegex(@"\\.?")]
    private static partial Regex AnyEscape();
}
