using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Gives a parser text only while its row is within the limits. A quote that is never closed, or a file without line ends, must
/// not take the rest of the file into memory. The parser asks for more only if its row is incomplete, or is in its last 64 bytes.
/// </summary>
internal sealed class RowLimit(Stream text, byte[] separator) : ForwardStream
{
    public const int MaxBytes = 16 << 20;

    /// <summary>A cell takes memory even if it is empty. A spreadsheet has at most 16,384 columns.</summary>
    public const int MaxCells = 100_000;

    public const string ZeroByte = "it has a zero byte, so the file may be corrupted, or its download may have been cut";

    private long _line;
    private int _bytes;
    private int _separators;
    private bool _pieceHasQuote;
    private bool _rowMayHaveQuote;
    private byte _last = (byte)'\n';

    /// <summary>True once the text has ended, if its last line has no line end.</summary>
    public bool EndsWithinLine { get; private set; }

    public void StartRow(long line) => (_line, _bytes, _separators, _rowMayHaveQuote) = (line, 0, 0, _pieceHasQuote);

    /// <summary>Throws <see cref="InvalidDataException"/> if the row is over a limit.</summary>
    public void Check(int bytes, int cells)
    {
        if (bytes > MaxBytes || cells > MaxCells)
        {
            throw new InvalidDataException(
                _last == 0 ? $"line {_line} is filled with zero bytes. Was its download cut?"
                : bytes > MaxBytes ? $"line {_line} has more than {MaxBytes} bytes. A quote may not be closed, or line ends may be missing."
                : $"line {_line} has more than {MaxCells} cells. Line ends may be missing.");
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // Within quotes, a separator starts no cell.
        Check(_bytes, _rowMayHaveQuote ? 0 : _separators);
        var read = await text.ReadAsync(buffer[..Math.Min(buffer.Length, HeadStream.PieceBytes)], cancellationToken);
        if (read == 0)
        {
            EndsWithinLine = _last is not ((byte)'\r' or (byte)'\n');
            return 0;
        }

        var piece = buffer.Span[..read];
        (_last, _pieceHasQuote) = (piece[^1], piece.Contains((byte)'"'));
        _rowMayHaveQuote |= _pieceHasQuote;
        _separators += piece.Count(separator);
        _bytes += read;
        return read;
    }
}
