using CsvHelper;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Gives a parser text only while its row is within the limits. A quote that is never closed, or a file without line ends, must
/// not take the rest of the file into memory.
/// </summary>
internal sealed class RowLimit(TextReader text) : TextReader
{
    /// <summary>Of a row of text. A row in JSON may have as many bytes.</summary>
    public const int MaxChars = 16 << 20;

    /// <summary>A cell takes memory even if it is empty. A spreadsheet has at most 16,384 columns.</summary>
    public const int MaxCells = 100_000;

    public const string ZeroByte = "it has a zero byte, so the file may be corrupted, or its download may have been cut";

    /// <summary>The limits are checked after each piece.</summary>
    private const int PieceChars = 64 * 1024;

    private CsvParser? _parser;
    private long _line;
    private long _start;
    private bool _endsWithZero;

    public void StartRow(CsvParser parser) => (_parser, _line, _start) = (parser, parser.RawRow + 1L, parser.CharCount);

    /// <summary>Throws <see cref="InvalidDataException"/> if the row is over a limit.</summary>
    public override async Task<int> ReadAsync(char[] buffer, int index, int count)
    {
        var isLong = _parser!.CharCount - _start > MaxChars;
        if (isLong || (_parser.CharCount > _start && _parser.Count > MaxCells))
        {
            throw new InvalidDataException(
                _endsWithZero ? $"line {_line} is filled with zero bytes. Was its download cut?"
                : isLong ? $"line {_line} has more than {MaxChars} characters. A quote may not be closed, or line ends may be missing."
                : $"line {_line} has more than {MaxCells} cells. Line ends may be missing.");
        }

        var read = await text.ReadAsync(buffer.AsMemory(index, Math.Min(count, PieceChars)));
        _endsWithZero = read > 0 && buffer[index + read - 1] == '\0';
        return read;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            text.Dispose();
        }

        base.Dispose(disposing);
    }
}
