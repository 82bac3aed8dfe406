using System.Text;
using CsvHelper;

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

    /// <summary>Keeps the place of bytes that cannot be decoded, so that the message can name their line.</summary>
    private static readonly Encoding s_marking =
        Encoding.GetEncoding("utf-8", EncoderFallback.ExceptionFallback, new DecoderReplacementFallback($"{Invalid}"));

    private readonly RowLimit _limit;
    private readonly PipeBursts? _bursts;
    private readonly string _separator;
    private readonly bool _isList;
    private readonly bool _hasQuotes;
    private readonly bool _trims;
    private readonly bool _mayBeCut;
    private CsvReader _reader;
    private long _nextLine = 1;

    /// <summary>Whether there is another row; null unless the reader has moved to it already.</summary>
    private bool? _hasNext;

    /// <param name="separator">Null for whole lines.</param>
    /// <param name="trims">True if spaces around the cells only make the file readable.</param>
    public TextRows(Stream text, string? separator, bool trims = false, Quoting? quoting = null)
    {
        (_hasQuotes, _trims) = (separator is not null && quoting is null or Quoting.Csv, trims);
        _mayBeCut = text is HeadStream { MayBeCut: true };
        _bursts = text is HeadStream { IsPipe: true } pipe ? new(pipe) : null;

        // A list has no cells, so their limit applies to its zero bytes.
        _limit = new(_bursts ?? text, Encoding.UTF8.GetBytes(separator ?? "\0"));
        (_isList, _separator) = (separator is null, separator ?? "\t");
        _reader = OpenReader();
    }

    /// <summary>What the reader gets for each separator. It splits only at a tab, or at a printable ASCII character.</summary>
    private char Splitter => _separator switch
    {
        [('\t' or (>= ' ' and <= '~')) and var plain] => plain,
        "\x1F" => '\x1E',
        _ => '\x1F',
    };

    /// <summary>Returns null at the end. Throws <see cref="InvalidDataException"/> if a row is too long.</summary>
    public async ValueTask<TextRow?> ReadAsync(CancellationToken cancellation)
    {
        if (!(_hasNext ?? await MoveAsync(cancellation)))
        {
            return null;
        }

        var row = CurrentRow();

        // The reader does not tell whether a row has a line end. Only the last one can lack it.
        _hasNext = _limit.EndsWithinLine ? await MoveAsync(cancellation) : null;
        return _hasNext == false ? row with { HasLineEnd = false, MayBeCut = _mayBeCut && row.Line > 1 } : row;
    }

    /// <summary>False if bytes of the cell could not be decoded.</summary>
    public static bool IsText(string cell) => !cell.Contains(Invalid);

    public void Dispose() => _reader.Dispose();

    private CsvReader OpenReader()
    {
        var isPlain = _separator == $"{Splitter}";
        return CsvReader.Create(isPlain ? _limit : new CsvSeparatorStream(_limit, _separator, Splitter), new()
        {
            Separator = isPlain ? Splitter : null,
            Mode = _hasQuotes ? CsvMode.Rfc4180 : CsvMode.NoEscape,
            HasHeader = false,
            SkipEmptyLines = false,
            TrimWhitespace = _trims,
            WhitespaceCharacters = " ",
        });
    }

    private async ValueTask<bool> MoveAsync(CancellationToken cancellation)
    {
        var hasRow = await ParseAsync(cancellation);

        // A row includes the last line end only if a quote is still open.
        while (_bursts is { IsPaused: true } && (!hasRow || _reader.RawRecord.EndsWith((byte)'\n')))
        {
            var open = hasRow ? Encoding.Latin1.GetString(_reader.RawRecord) : "";
            open = open.Replace($"{Splitter}", Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(_separator)), StringComparison.Ordinal);

            // The empty line keeps the new reader from taking the start of a row for a byte-order mark.
            _bursts.Resume(Encoding.Latin1.GetBytes($"\n{open}"));
            await _reader.DisposeAsync();
            _reader = OpenReader();
            hasRow = await ParseAsync(cancellation) && await ParseAsync(cancellation);
        }

        return hasRow;
    }

    private async ValueTask<bool> ParseAsync(CancellationToken cancellation)
    {
        _limit.StartRow(_nextLine);
        try
        {
            // A read from a pipe may ignore the token.
            var moving = _reader.ReadAsync(cancellation);
            return moving.IsCompleted ? await moving : await moving.AsTask().WaitAsync(cancellation);
        }
        catch (CsvFormatException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    private TextRow CurrentRow()
    {
        var raw = _reader.RawRecord;
        _limit.Check(raw.Length, _reader.FieldCount);
        var (cells, hasBadQuote) = (new string[_isList ? 1 : _reader.FieldCount], false);
        bool[]? quoted = null;
        for (var column = 0; column < cells.Length; column++)
        {
            cells[column] = s_marking.GetString(_isList ? raw : _reader.GetSpan(column));

            // A quote inside of a cell without quotes, as in 5" disk, is text.
            if (_hasQuotes && _reader.GetRawSpan(column) is var cell && cell.TrimStart((byte)' ').StartsWith((byte)'"'))
            {
                (quoted ??= new bool[cells.Length])[column] = true;
                hasBadQuote |= !IsWellQuoted(_trims ? cell.Trim((byte)' ') : cell);
            }
        }

        var problem = hasBadQuote ? BadQuote : !cells.All(IsText) ? BadText : raw.Contains((byte)0) ? RowLimit.ZeroByte : null;
        var lineEnds = raw.Count((byte)'\n') + raw.Count((byte)'\r') - raw.Count("\r\n"u8);
        var line = _nextLine;
        _nextLine += 1 + lineEnds;
        return new(line, cells, problem) { HasLineEnd = true, HasSeveralLines = lineEnds > 0, Quoted = quoted };
    }

    /// <summary>True if a cell starts and ends with a quote, and each quote between them is doubled.</summary>
    private static bool IsWellQuoted(ReadOnlySpan<byte> cell) =>
        cell is [(byte)'"', .. var inner, (byte)'"'] && inner.Count((byte)'"') == 2 * inner.Count("\"\""u8);
}
