using System.Runtime.CompilerServices;

namespace Quicksilver.Cli.Import;

/// <summary>Reads a table as spreadsheets and databases save it. Throws <see cref="FormatException"/> if its header does not fit.</summary>
internal sealed class CsvFile(CsvHeader header, ImportContext context)
{
    private readonly TableRecords _records = new(context);
    private readonly CsvValues _values = new(header, context.Columns);
    private readonly int _key = header.Find(context.Columns.Key);
    private readonly HashSet<int> _reported = [];
    private string[] _firstCells = [];
    private bool _isBelowHeader;
    private bool _isQueryOutput;
    private bool _hasEscapes;

    public static async IAsyncEnumerable<ReadRecord> ReadAsync(
        Stream text, ImportContext context, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var head = text as HeadStream ?? new(text);
        var header = await CsvHeader.FindAsync(head, context.Columns, cancellation);
        var file = new CsvFile(header, context);
        using var rows = new TextRows(head, header.Separator, header.IsPadded);
        while (await rows.ReadAsync(cancellation) is { } row)
        {
            if (file.Read(row) is { } record)
            {
                yield return record;
            }
        }
    }

    /// <summary>Null for a title, the header and its underline, an empty row, a comment or a footer.</summary>
    private ReadRecord? Read(TextRow row)
    {
        var (width, columns) = (row.Width, header.Names.Length);
        var isHeader = row.Line == header.Line || header.IsRepeatedBy(row);
        var isOfQuery = (_isBelowHeader && QueryOutput.IsUnderline(row, header.Names)) || QueryOutput.IsFooter(row);
        var isFiller = width == 0 || (row.IsComment && row.Cells.Length < columns) || isHeader || isOfQuery;
        _isBelowHeader = isHeader;
        _isQueryOutput |= isOfQuery;
        _firstCells = row.Line == 1 ? row.Cells : _firstCells;
        if (row.Line <= header.Line || (isFiller && row.Problem is null))
        {
            return null;
        }

        var problem = row switch
        {
            { Problem: { } own } => own,
            { Line: 2 } when QueryOutput.IsUnderline(row, _firstCells) =>
                "it underlines a header, so line 1 is not a row. Use --key-column in place of --columns",
            _ when width > columns => $"it has more cells than the {columns} columns. Put a cell that contains the separator in quotes",
            _ when row.Cells.Length < columns && !HasChosenCells(row) => $"it has fewer cells than the {columns} columns",
            _ when string.IsNullOrWhiteSpace(row.Cells[_key]) => "its key is empty",
            _ when row.Cells[_key].AsSpan().ContainsAny('\r', '\n') => "its key has several lines. Check the quotes",
            _ when header.Separator == "\t" && Array.Exists(row.Cells, cell => cell.Contains('\t') && cell.Contains('\n')) =>
                "a quoted cell has tabs and several lines, so it may have swallowed other rows. Check the quotes",
            _ => null,
        };
        try
        {
            return problem is null ? _records.Make(row.Line, row.Cells[_key], _values.Of(row.Cells), WarningOf(row)) : new(row.Line, null, problem);
        }
        catch (FormatException e)
        {
            return new(row.Line, null, e.Message);
        }
    }

    /// <summary>Some tables leave out the empty cells at the end of a row.</summary>
    private bool HasChosenCells(TextRow row) =>
        row.HasLineEnd && context.Columns.Values.Length > 0 && row.Cells.Length > Math.Max(_key, _values.LastColumn);

    private string? WarningOf(TextRow row)
    {
        var key = row.Cells[_key];
        if (IsInvisible(key[0]) || IsInvisible(key[^1]))
        {
            return "its key starts or ends with a space or an invisible character, which is kept";
        }

        if (row.IsComment)
        {
            return "it starts with # and has all columns, so it is imported as a row";
        }

        if (_isQueryOutput && row.WasQuoted)
        {
            return "the quotes around a cell are removed. If they belong to its text, export the table as CSV, as with psql --csv";
        }

        if (!_hasEscapes && header.Separator == "\t" && QueryOutput.HasEscape(row))
        {
            _hasEscapes = true;
            return @"escapes such as \n are stored as they are. If a database wrote them, export the table as CSV, as with psql --csv";
        }

        if (_reported.Count == _values.Ignored.Length)
        {
            return null;
        }

        var lost = Array.FindAll(_values.Ignored, column => row.Cells[column].Length > 0 && _reported.Add(column));
        var names = lost.Select(column => header.Names[column] is [_, ..] name ? name : $"number {column + 1}");
        return lost is [] ? null : $"these columns are not stored: {CsvHeader.List(names)}. Choose the columns with --value-column";
    }

    private static bool IsInvisible(char letter) => char.IsWhiteSpace(letter) || letter is '\u200B' or '\uFEFF';
}
