using Quicksilver.Cli.Commands;

namespace Quicksilver.Cli.Import;

/// <summary>The header of a table, and how its rows are written.</summary>
/// <param name="Line">Of the header; 0 if the user has named the columns.</param>
/// <param name="Names">Up to the last column that has a name.</param>
/// <param name="IsPadded">True if the header has spaces around its names, so that those around the cells are not text either.</param>
internal sealed record CsvHeader(long Line, string[] Names, string Separator, bool IsPadded)
{
    /// <summary>The header is searched in so many rows, as far as they are within the first bytes.</summary>
    private const int MaxRows = 100, MaxBytes = 4 << 20;

    /// <summary>So many bytes are read even if they have more line ends, because quoted cells can have some.</summary>
    private const int MinBytes = 64 * 1024;

    private static readonly string[] s_separators = [",", ";", "\t", "|"];

    private readonly ILookup<string, int> _columns =
        Names.Index().ToLookup(one => one.Item, one => one.Index, StringComparer.OrdinalIgnoreCase);

    /// <summary>The number of its cells, with the empty ones at its end.</summary>
    public int Cells { get; private init; } = Names.Length;

    /// <summary>True if the file may have quotes around every cell, whatever it contains.</summary>
    public bool QuotesAll { get; private init; } = true;

    private bool[]? Quoted { get; init; }

    /// <summary>The header is the first row that names the column of the keys. Throws <see cref="FormatException"/> if there is none.</summary>
    public static async Task<CsvHeader> FindAsync(HeadStream file, ImportContext context, CancellationToken cancellation)
    {
        var (columns, key) = (context.Columns, context.Columns.Keys[0]);
        var readings = await ReadStartAsync(file, columns, context.Warn, cancellation);
        if (columns.Header.Length > 0)
        {
            return new(0, columns.Header, ChooseSeparator(readings, columns.Header.Length), IsPadded: false);
        }

        // A title may be the same word as the column, and a comment may mention it, so other rows are preferred.
        var found = readings
            .SelectMany(reading => reading.Rows.Select(row => (reading.Separator, reading.Rows, Row: row)))
            .Where(one => HasName(one.Row, key))
            .OrderBy(one => one.Row.Width == 1).ThenBy(one => one.Row.IsComment).ThenBy(one => one.Row.Line)
            .FirstOrDefault();
        if (found.Rows is null)
        {
            throw new FormatException(readings.Exists(reading => reading.Rows is []) && file.Head.Length >= RowLimit.MaxCells
                ? $"its first row has more than {MaxBytes >> 20} MiB or {RowLimit.MaxCells} cells, which is too much for a header."
                : DescribeMissing(key, [.. readings.SelectMany(reading => reading.Rows)]));
        }

        var header = found.Row;
        ThrowIfUnusable(header, found.Rows.Where(row => row.Line < header.Line).Reverse().TakeWhile(row => row.Width > 0));
        var isPadded = header.Width > 1 && header.Cells[1..header.Width].All(cell => cell.StartsWith(' '));
        var names = NamesOf(header, key);

        // A database client that underlines its header may also fill each cell up to the width of its column.
        isPadded |= found.Rows.Exists(row => row.Line == header.Line + 1 && QueryOutput.IsUnderline(row, names))
            && (Array.Exists(header.Cells, cell => cell.EndsWith(' ')) || QueryOutput.AreAligned(found.Rows, header));
        return new(header.Line, names, found.Separator, isPadded)
        {
            Cells = header.Cells.Length, Quoted = header.Quoted, QuotesAll = Enumerable.Range(0, header.Width).All(header.IsQuoted),
        };
    }

    /// <summary>True if a cell has quotes in a file that has them only where they are needed.</summary>
    public bool MarksAsText(TextRow row, int column) => !QuotesAll && row.IsQuoted(column);

    /// <summary>Many programs quote all cells below a plain header. Where its quotes count, an export quotes its second name.</summary>
    public bool MarksNumberAsText(TextRow row, int column) => MarksAsText(row, column)
        && ((Quoted is [false, true, ..] && Names is ["key", var second, ..] && !second.Contains(Separator, StringComparison.Ordinal))
            || row.Cells.Where((cell, at) => cell.Length > 0 && !row.IsQuoted(at)).Any());

    /// <summary>True for a copy of the header, as in files that were joined.</summary>
    public bool IsRepeatedBy(TextRow row) => row.Cells.Length >= Names.Length
        && Clean(row.Cells[0]).Equals(Names[0], StringComparison.OrdinalIgnoreCase)
        && (Names.Length > 1 || Line == 0)
        && (QuotesAll || !row.WasQuoted || row.Quoted.AsSpan().SequenceEqual(Quoted))
        && row.Cells.Take(Names.Length).Select(Clean).SequenceEqual(Names, StringComparer.OrdinalIgnoreCase);

    /// <summary>The offset of a column. Throws <see cref="FormatException"/> unless exactly one has the name.</summary>
    public int Find(string name) => _columns[name.Trim()].ToList() switch
    {
        [var only] => only,
        [] => throw new FormatException($"it has no column '{name}'. Its columns are {List(Names)}."),
        _ => throw new FormatException($"its header has the column '{name}' more than once. Rename one."),
    };

    public static string List(IEnumerable<string> names) =>
        string.Join(", ", names.Take(30).Select(name => $"'{(name.Length > 40 ? name[..40] + "..." : name)}'"));

    /// <summary>The separator that gives most rows the number of columns.</summary>
    private static string ChooseSeparator(List<(string Separator, List<TextRow> Rows)> readings, int columns)
    {
        // A comment must not decide, but all keys may start with its sign.
        var hasOthers = readings.Exists(one => one.Rows.Exists(row => Fits(row, columns) && !row.IsComment));
        var ranked = readings
            .Select(one => (one.Separator, Fitting: one.Rows.Count(row => Fits(row, columns) && !(hasOthers && row.IsComment))))
            .OrderByDescending(one => one.Fitting).ToList();
        if (columns > 1 && ranked is [var best, var next, ..] && best.Fitting > 0 && best.Fitting == next.Fitting)
        {
            throw new FormatException($"its separator may be any of {List([best.Separator, next.Separator])}. Name it with --separator.");
        }

        return ranked[0].Separator;
    }

    private static bool Fits(TextRow row, int columns) => row.Problem is null && row.Width <= columns && row.Cells.Length >= columns;

    private static bool HasName(TextRow row, string key) => NamesOf(row, key).Contains(key.Trim(), StringComparer.OrdinalIgnoreCase);

    /// <summary>The first rows, with each possible separator. A slow pipe is read until later rows cannot change the header.</summary>
    private static async Task<List<(string Separator, List<TextRow> Rows)>> ReadStartAsync(
        HeadStream file, CsvColumns columns, Action<string>? warn, CancellationToken cancellation)
    {
        var (key, isNamed) = (columns.Keys[0], columns.Header.Length > 0);
        while (true)
        {
            var isEnough = await file.LookWhileAsync(IsShort, TextInput.PipeWait, cancellation);
            var start = file.Head[..(file.IsWhole ? file.Head.Length : Math.Min(file.Head.Length, MaxBytes))].ToArray();
            List<(string Separator, List<TextRow> Rows)> readings = [];
            foreach (var separator in columns.Separator is { } named ? [named] : s_separators)
            {
                readings.Add((separator, await ReadRowsAsync(start, file.IsWhole, separator, columns.Quoting, cancellation)));
            }

            if (isEnough || readings.TrueForAll(reading => reading.Rows.Count > MaxRows)
                || (isNamed ? columns.Separator is not null : readings.Exists(reading => HasClearHeader(reading.Rows))))
            {
                return readings;
            }

            if (readings.Exists(reading => reading.Rows.SkipWhile(row => !isNamed && !HasName(row, key)).Skip(isNamed ? 0 : 1).Any()))
            {
                warn?.Invoke($"no row is written until the pipe has more than {MaxRows} rows or ends, because its format is not clear yet. "
                    + "To avoid the wait, name both --columns and --separator");
                warn = null;
            }

            await file.LookAsync(cancellation);
        }

        bool IsShort() => file.Head.Length < MinBytes
            || (file.Head.Length < MaxBytes && Math.Max(file.Head.Count((byte)'\n'), file.Head.Count((byte)'\r')) < MaxRows);

        // An underline changes how the header is read, so the row below it must have arrived too.
        bool HasClearHeader(List<TextRow> rows) =>
            rows.SkipWhile(row => row.Width < 2 || row.IsComment || !HasName(row, key)).ToList() is [var header, .. var below]
            && below.Exists(row => row.Width > 0 && !QueryOutput.IsUnderline(row, NamesOf(header, key)));
    }

    /// <summary>The first rows that are whole.</summary>
    private static async Task<List<TextRow>> ReadRowsAsync(
        byte[] start, bool isWhole, string separator, Quoting? quoting, CancellationToken cancellation)
    {
        using var rows = new TextRows(new MemoryStream(start), separator, quoting: quoting);
        List<TextRow> read = [];
        try
        {
            while (read.Count <= MaxRows && await rows.ReadAsync(cancellation) is { } row)
            {
                read.Add(row);
            }
        }
        catch (InvalidDataException)
        {
            // The separator may be the wrong one. If it is not, the row is refused when its turn comes.
            return read;
        }

        return isWhole || read is [] or [.., { HasLineEnd: true, Problem: null }] ? read : read[..^1];
    }

    /// <summary>Some lists write their header as a comment.</summary>
    private static string[] NamesOf(TextRow row, string key)
    {
        var names = Array.ConvertAll(row.Cells[..row.Width], Clean);
        if (names is [['#', _, ..] first, _, ..] && first != key)
        {
            names[0] = Clean(first[1..]);
        }

        return names;
    }

    private static string Clean(string name) => name.TrimStart('\uFEFF').Trim().Trim('"');

    private static void ThrowIfUnusable(TextRow header, IEnumerable<TextRow> before)
    {
        if (!Array.TrueForAll(header.Cells, TextRows.IsText))
        {
            throw new FormatException($"line {header.Line} is its header, and {header.Problem}.");
        }

        // A sheet that was sorted together with its header has rows above it, and a replacement would delete their keys.
        var above = before.FirstOrDefault(row => !row.IsComment && row.Cells.Length >= header.Width
            && row.Cells.Count(cell => !string.IsNullOrWhiteSpace(cell)) >= Math.Min(2, header.Width)
            && !row.Cells[0].StartsWith("sep=", StringComparison.OrdinalIgnoreCase));
        if (above.Cells is not null)
        {
            throw new FormatException($"line {above.Line} looks like a row, but the header is on line {header.Line}. "
                + "Move the header to the top, or put an empty line after a title.");
        }
    }

    private static string DescribeMissing(string key, List<TextRow> rows)
    {
        var likeliest = rows.Where(row => row.Width > 0).OrderBy(row => row.IsComment).ThenBy(row => row.Width == 1)
            .ThenBy(row => row.Line).ThenByDescending(row => row.Width).FirstOrDefault();
        if (likeliest.Cells is null)
        {
            return "it is empty.";
        }

        return !Array.TrueForAll(likeliest.Cells, TextRows.IsText)
            ? $"line {likeliest.Line} may be its header, and {likeliest.Problem}."
            : $"it has no column '{key}'. Line {likeliest.Line} has {List(likeliest.Cells)}. "
                + "Name the column of the keys with --key-column. For a file without a header, name all columns, as in --columns key,value.";
    }
}
