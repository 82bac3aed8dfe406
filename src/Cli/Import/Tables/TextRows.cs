using System.Globalization;
using System.Text;
using CsvHelper;
using CsvHelper.Configuration;
using Quicksilver.Model;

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

    /// <summary>True if quotes around a cell were removed.</summary>
    public bool WasQuoted { get; init; }

    public bool IsComment => Cells is [['#', ..], ..];
}

/// <summary>Splits UTF-8 text into rows, with any kind of line end.</summary>
internal sealed class TextRows : IDisposable
{
    /// <summary>Stands for bytes that are not text. Unicode reserves it for such uses.</summary>
    private const char Invalid = '\uFFFF';

    /// <summary>A quote that is never closed must not take the rest of the file into memory.</summary>
    private const int MaxCellChars = Limits.MaxValueBytes;

    private const string BadQuote =
        "a cell starts with a quote, but does not end with it, or has a space outside its quotes. Within a quoted cell, write each quote twice";

    private const string BadText = $"it is not valid UTF-8. Save the file as UTF-8, or {TextInput.EncodingAdvice}";

    private readonly CsvParser _parser;
    private bool _hasBadQuote;

    /// <param name="separator">Null for whole lines.</param>
    /// <param name="trims">True if spaces around the cells only make the file readable.</param>
    public TextRows(Stream text, string? separator, bool trims = false)
    {
        var encoding = Encoding.GetEncoding("utf-8", EncoderFallback.ExceptionFallback, Marking);
        var reader = new StreamReader(text, encoding, detectEncodingFromByteOrderMarks: false, 64 * 1024, leaveOpen: true);
        _parser = new(reader, new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = separator ?? "\0",
            Mode = separator is null ? CsvMode.NoEscape : CsvMode.RFC4180,
            IgnoreBlankLines = false,
            TrimOptions = trims ? TrimOptions.Trim : TrimOptions.None,
            MaxFieldSize = MaxCellChars,
            ExceptionMessagesContainRawData = false,

            // A quote inside of a cell without quotes, as in 5" disk, is text.
            BadDataFound = bad => _hasBadQuote |= bad.Field.AsSpan().TrimStart(' ').StartsWith('"'),
        });
    }

    /// <summary>Keeps the place of bytes that cannot be decoded, so that the message can name their line.</summary>
    private static DecoderFallback Marking { get; } = new DecoderReplacementFallback($"{Invalid}");

    /// <summary>Returns null at the end. Throws <see cref="InvalidDataException"/> if a cell is too long.</summary>
    public async ValueTask<TextRow?> ReadAsync(CancellationToken cancellation)
    {
        var line = _parser.RawRow + 1L;
        try
        {
            if (!await _parser.ReadAsync().WaitAsync(cancellation))
            {
                return null;
            }
        }
        catch (MaxFieldSizeException e)
        {
            throw new InvalidDataException($"line {line} has more than {MaxCellChars} characters in one cell, or a quote that is not closed.", e);
        }

        _hasBadQuote = false;
        var cells = _parser.Record!;
        var raw = _parser.RawRecord;
        if (_hasBadQuote || EndsWithinQuotes(raw))
        {
            return new(line, cells, BadQuote);
        }

        return new(line, cells, Array.TrueForAll(cells, IsText) ? null : BadText)
        {
            HasLineEnd = raw is [.., '\r' or '\n'],
            WasQuoted = raw.Contains('"') && raw.AsSpan().Count('"') > cells.Sum(cell => cell.AsSpan().Count('"')),
        };
    }

    /// <summary>False if bytes of the cell could not be decoded.</summary>
    public static bool IsText(string cell) => !cell.Contains(Invalid);

    public void Dispose() => _parser.Dispose();

    /// <summary>At the end of a truncated file, the parser takes a doubled quote for the closing one.</summary>
    private static bool EndsWithinQuotes(string raw) =>
        raw.EndsWith("\"\"", StringComparison.Ordinal) && raw.AsSpan().Count('"') % 2 == 1;
}
