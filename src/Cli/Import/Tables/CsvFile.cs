using System.Runtime.CompilerServices;

namespace Quicksilver.Cli.Import;

/// <summary>Reads a table as spreadsheets and databases save it. Throws <see cref="FormatException"/> if its header does not fit.</summary>
internal sealed class CsvFile(CsvHeader header, ImportContext context)
{
    private readonly TableRecords _records = new(context);
    private readonly CsvValues _values = new(header, context.Columns);
    private readonly HashSet<int> _reported = [];
    private string[] _firstCells = [];
    private bool _isBelowHeader;
    private bool _isQueryOutput;
    private long _firstQuoted;

    public static async IAsyncEnumerable<ReadRecord> ReadAsync(
        Stream text, ImportContext context, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var head = text as HeadStream ?? new(text);
        var header = await CsvHeader.FindAsync(head, context, cancellation);
        var file = new CsvFile(header, context);
        using var rows = new TextRows(head, header.Separator, header.IsPadded, context.Columns.Quoting);
        while (await rows.ReadAsync(cancellation) is { } row)
        {
            if (file.Read(row) is { } record)
            {
                // An open quote may have swallowed other rows.
                yield return record.Problem is not null && row.HasSeveralLines ? record with { IsUnskippable = true } : record;
            }
        }

        file._values.ThrowIfMarksDiffer();
    }

    /// <summary>Null for a title, the header and its underline, an empty row, a comment or a footer.</summary>
    private ReadRecord? Read(TextRow row)
    {
        var (width, columns) = (row.Width, header.Names.Length);
        var isHeader = row.Line == header.Line || header.IsRepeatedBy(row);
        var isOfQuery = (_isBelowHeader && QueryOutput.IsUnderline(row, header.Names)) || QueryOutput.IsFooter(row);
        var isEmpty = width == 0 && !(header.MarksAsText(row, _values.FirstKey) && row.Cells[_values.FirstKey].Length > 0);
        var isFiller = isEmpty || (row.IsComment && row.Cells.Length < columns) || isHeader || isOfQuery;
        _isBelowHeader = isHeader;
        _isQueryOutput |= isOfQuery;
        _firstCells = row.Line == 1 ? row.Cells : _firstCells;
        var isSkipped = row.Line <= header.Line || (isFiller && row.Problem is null);
        ThrowIfQuotingIsDoubtful(row, isSkipped);
        if (isSkipped)
        {
            return null;
        }

        // The cells of such a row may be shifted or cut, so its key is not known either.
        if (ProblemOfShape(row, width) is { } problem)
        {
            return new(row.Line, null, problem);
        }

        string? key = null;
        try
        {
            key = _values.KeyOf(row);
            return _records.Make(row.Line, key, _values.ValueOf(row), WarningOf(row, key), _values.ExpiryOf(row), _values.LacksValue);
        }
        catch (FormatException e) when (e is not TwoMeaningsException)
        {
            return _records.Bad(row.Line, key, e.Message);
        }
    }

    private string? ProblemOfShape(TextRow row, int width)
    {
        var (cells, columns) = (row.Cells.Length, header.Names.Length);
        return row switch
        {
            { Problem: { } own } => own,
            { MayBeCut: true } => TextRows.CutPipe,
            { Line: 2 } when QueryOutput.IsUnderline(row, _firstCells) =>
                "it underlines a header, so line 1 is not a row. Use --key-column in place of --columns",
            _ when width > columns => $"it has more cells than the {columns} columns. Put a cell that contains the separator in quotes",
            _ when cells > columns && cells != header.Cells =>
                $"it has more cells than the {columns} columns, and the last is empty. Put a cell that contains the separator in quotes. "
                + $"If every row ends with a separator, end {(header.Line == 0 ? "--columns with a comma" : "the header with one")} too",
            _ when cells < columns && !HasChosenCells(row) => $"it has fewer cells than the {columns} columns",
            _ when header.Separator == "\t" && context.Columns.Quoting is null && row.WasQuoted
                && Array.Exists(row.Cells, cell => cell.Contains('\t') && cell.Contains('\n')) =>
                "a quoted cell has tabs and several lines, so it may have swallowed other rows. Check the quotes, or add --quoting csv",
            _ => null,
        };
    }

    /// <summary>The output of a query may show only in its last line that it is not CSV.</summary>
    private void ThrowIfQuotingIsDoubtful(TextRow row, bool isSkipped)
    {
        if (context.Columns.Quoting is not null)
        {
            return;
        }

        _firstQuoted = _firstQuoted == 0 && !isSkipped && row.WasQuoted ? row.Line : _firstQuoted;
        if (_isQueryOutput && _firstQuoted > 0)
        {
            throw new TwoMeaningsException($"it is the output of a query, and line {_firstQuoted} has a cell in quotes. "
                + "If the quotes belong to its text, add --quoting none. If the query has added them, add --quoting csv.");
        }

        if (!isSkipped && header.Separator == "\t" && QueryOutput.HasEscape(row))
        {
            throw new TwoMeaningsException($@"line {row.Line} has a backslash that may start an escape such as \n. "
                + "If a database wrote escapes, add --quoting backslash. If backslashes are text, add --quoting csv.");
        }
    }

    /// <summary>Some tables leave out the empty cells at the end of a row.</summary>
    private bool HasChosenCells(TextRow row) =>
        row.HasLineEnd && context.Columns.Values.Length > 0 && row.Cells.Length > _values.LastColumn;

    private string? WarningOf(TextRow row, string key)
    {
        if (IsInvisible(key[0]) || IsInvisible(key[^1]))
        {
            return "its key starts or ends with a space or an invisible character, which is kept";
        }

        if (row.IsComment)
        {
            return "it starts with # and has all columns, so it is imported as a row";
        }

        return _reported.Count == _values.Unnamed.Length ? null : WarningOfUnnamed(row);
    }

    private string? WarningOfUnnamed(TextRow row)
    {
        var lost = Array.FindAll(_values.Unnamed, column => row.Cells[column].Length > 0 && _reported.Add(column));
        var numbers = string.Join(", ", lost.Take(30).Select(column => column + 1));
        return lost is [] ? null : $"the columns with these numbers have no name, and are not stored: {numbers}";
    }

    private static bool IsInvisible(char letter) => char.IsWhiteSpace(letter) || letter is '\u200B' or '\uFEFF';
}
