using System.Globalization;
using System.Text;
using CsvHelper;
using CsvHelper.Configuration;

namespace Quicksilver.Cli.Import;

/// <summary>The cells of one row of a table, or one line of a list.</summary>
/// <param name="Line">On which the row starts, from 1.</param>
/// <param name="Problem">Why the cells cannot be trusted; null if they can.</param>
internal readonly record struct TextRow(long Line, string[] Cells, string? Problem)
{
    /// <summary>The number of cells up to the last one that is not blank.</summary>
    public int Width => Array.FindLastIndex(Cells, cell => !string.IsNullOrWhiteSpace(cell)) + 1;

    /// <summary>False for a last row that may have been cut short.</summary>
    public bool HasLineEnd { get; init; }

    public bool HasSeveralLines { get; init; }

    /// <summary>True for a last row at which the writer of a pipe may have failed.</summary>
    public bool MayBeCut { get; init; }

    /// <summary>For each cell, whether quotes around it were removed; null if no cell had them.</summary>
    public bool[]? Quoted { get; init; }

    public bool WasQuoted => Quoted is not null;

    public bool QuotesAll => Quoted is not null && !Quoted.AsSpan().Contains(false);

    public bool IsComment => Cells is [['#', ..], ..];

    public bool IsQuoted(int column) => Quoted is not null && column < Quoted.Length && Quoted[column];
}

/// <summary>Splits UTF-8 text into rows, with any kind of line end.</summary>
internal sealed class TextRows : IDisposable
{
    /// <summary>Stands for bytes that are not text. Unicode reserves it for such uses.</summary>
    private const char Invalid = '\uFFFF';

    public const string CutPipe = "it has no line end, so the program that writes the pipe may have failed within it. "
        + "If the input is complete, end it with a line end, or import it from a file";

    private const string BadQuote =
        "a cell starts with a quote, but does not end with it, or has a space outside its quotes. "
        + "Within a quoted cell, write each quote twice. If quotes are text, add --quoting none";

    private const string BadText = $"it is not valid UTF-8. Save the file as UTF-8, or {TextInput.EncodingAdvice}";

    private readonly CsvParser _parser;
    private readonly RowLimit _limit;
    private readonly bool _hasQuotes;
    private readonly bool _mayBeCut;
    private bool _hasBadQuote;

    /// <param name="separator">Null for whole lines.</param>
    /// <param name="trims">True if spaces around the cells only make the file readable.</param>
    public TextRows(Stream text, string? separator, bool trims = false, Quoting? quoting = null)
    {
        var encoding = Encoding.GetEncoding("utf-8", EncoderFallback.ExceptionFallback, Marking);
        var reader = new StreamReader(text, encoding, detectEncodingFromByteOrderMarks: false, 64 * 1024, leaveOpen: true);
        _hasQuotes = separator is not null && quoting is null or Quoting.Csv;
        _mayBeCut = text is HeadStream { MayBeCut: true };
        _limit = new(reader);
        _parser = new(_limit, new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = separator ?? "\0",
            Mode = _hasQuotes ? CsvMode.RFC4180 : CsvMode.NoEscape,
            IgnoreBlankLines = false,
            TrimOptions = trims ? TrimOptions.Trim : TrimOptions.None,
            ExceptionMessagesContainRawData = false,

            // A quote inside of a cell without quotes, as in 5" disk, is text.
            BadDataFound = bad => _hasBadQuote |= bad.Field.AsSpan().TrimStart(' ').StartsWith('"'),
        });
    }

    /// <summary>Keeps the place of bytes that cannot be decoded, so that the message can name their line.</summary>
    private static DecoderFallback Marking { get; } = new DecoderReplacementFallback($"{Invalid}");

    /// <summary>Returns null at the end. Throws <see cref="InvalidDataException"/> if a row is too long.</summary>
    public async ValueTask<TextRow?> ReadAsync(CancellationToken cancellation)
    {
        var line = _parser.RawRow + 1L;
        _limit.StartRow(_parser);
        if (!await _parser.ReadAsync().WaitAsync(cancellation))
        {
            return null;
        }

        _hasBadQuote = false;
        var cells = _parser.Record!;
        var raw = _parser.RawRecord;
        var hasLineEnd = raw is [.., '\r' or '\n'];
        var problem = _hasBadQuote || (_hasQuotes && EndsWithinQuotes(raw)) ? BadQuote
            : !IsText(raw) ? BadText
            : raw.Contains('\0') ? RowLimit.ZeroByte
            : null;
        return new(line, cells, problem)
        {
            HasLineEnd = hasLineEnd,
            HasSeveralLines = raw.AsSpan().TrimEnd("\r\n").ContainsAny('\r', '\n'),
            MayBeCut = _mayBeCut && !hasLineEnd && line > 1,
            Quoted = _hasQuotes && raw.Contains('"') ? FindQuoted(raw, _parser.Delimiter[0], cells.Length) : null,
        };
    }

    /// <summary>False if bytes of the cell could not be decoded.</summary>
    public static bool IsText(string cell) => !cell.Contains(Invalid);

    public void Dispose() => _parser.Dispose();

    /// <summary>The parser does not tell which cells had quotes.</summary>
    private static bool[]? FindQuoted(ReadOnlySpan<char> raw, char separator, int cells)
    {
        bool[]? quoted = null;
        for (var column = 0; column < cells; column++)
        {
            raw = separator == ' ' ? raw : raw.TrimStart(' ');

            // A doubled quote closes one part of the cell, and opens the next.
            while (raw is ['"', .. var rest])
            {
                (quoted ??= new bool[cells])[column] = true;
                raw = rest[(rest.IndexOf('"') + 1)..];
            }

            raw = raw[(raw.IndexOf(separator) + 1)..];
        }

        return quoted;
    }

    /// <summary>At the end of a truncated file, the parser takes a doubled quote for the closing one.</summary>
    private static bool EndsWithinQuotes(string raw) =>
        raw.EndsWith("\"\"", StringComparison.Ordinal) && raw.AsSpan().Count('"') % 2 == 1;
}
