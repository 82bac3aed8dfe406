using System.Buffers;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Makes the key, the expiry time and the value of a row. The value is one of its cells, or a JSON object of several.
/// The methods throw as those of <see cref="ColumnRule"/> do.
/// </summary>
internal sealed class CsvValues
{
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly CsvHeader _header;
    private readonly CsvColumns _columns;
    private readonly ColumnRule[] _rules;
    private readonly int[] _keys;
    private readonly int? _expires;
    private readonly int[] _stored;
    private readonly int[] _besideValue;
    private readonly bool _isObject;

    /// <summary>Throws <see cref="FormatException"/> if the header lacks a column, or has it twice.</summary>
    public CsvValues(CsvHeader header, CsvColumns columns)
    {
        (_header, _columns) = (header, columns);
        _rules = Array.ConvertAll(header.Names, name => new ColumnRule(name, columns, "line"));
        _keys = Array.ConvertAll(columns.Keys, header.Find);
        _expires = columns.Expires is { } expires ? header.Find(expires) : null;
        _ = Array.ConvertAll(columns.Named, header.Find);
        int[] rest = [.. Enumerable.Range(0, _rules.Length).Where(column => column != _expires && !_keys.Contains(column))];
        string[] others = [.. rest.Select(column => header.Names[column]).Where(name => name.Length > 0)];
        var named = columns.Values is [] && others.Contains("value", StringComparer.OrdinalIgnoreCase) ? ["value"] : columns.Values;
        if (columns.KeepsKey)
        {
            named = [.. columns.Keys, .. columns.Values is [] ? others : columns.Values];
        }

        _isObject = named.Length != 1 || columns.KeepsKey;
        _stored = [.. (named is [] ? others : named).Select(header.Find).Distinct()];
        int[] ignored = columns.Values is [] ? [.. rest.Except(_stored)] : [];
        _besideValue = Array.FindAll(ignored, column => header.Names[column].Length > 0);
        Unnamed = [.. ignored.Except(_besideValue)];
        LastColumn = _stored.Concat(_keys).Append(_expires ?? 0).Max();
    }

    /// <summary>The columns that are not stored because they have no name, although the user has not chosen the others.</summary>
    public int[] Unnamed { get; }

    /// <summary>The last column that is read.</summary>
    public int LastColumn { get; }

    /// <summary>True if no column is the whole value.</summary>
    public bool LacksValue => _isObject;

    public int FirstKey => _keys[0];

    /// <summary>The refusal of a table that has other columns beside <c>value</c>.</summary>
    public static TwoMeaningsException Beside(string name) => new(
        $"it has the column {CsvHeader.List([name])} beside 'value'. To store only the value, add --value-column value. "
        + $"To store a JSON object, name each column, as in --value-column value --value-column {Shell.Word(name)}.");

    public string KeyOf(TextRow row) =>
        _keys is [var only] ? KeyPartOf(row, only) : string.Join(_columns.KeySeparator, KeyPartsOf(row));

    public DateTimeOffset? ExpiryOf(TextRow row) =>
        _expires is { } column ? ExpiryCell.Read(row.Cells[column], _columns, $"line {row.Line}") : null;

    public byte[] ValueOf(TextRow row)
    {
        foreach (var column in _besideValue)
        {
            if (row.Cells[column].Length > 0)
            {
                throw Beside(_rules[column].Name);
            }
        }

        if (_stored.Length == 0)
        {
            return [];
        }

        if (!_isObject)
        {
            return _rules[_stored[0]].ToValue(StoredCellOf(row, _stored[0]));
        }

        _buffer.ResetWrittenCount();
        using (var json = new Utf8JsonWriter(_buffer, TableRecords.Readable))
        {
            json.WriteStartObject();
            foreach (var column in _stored)
            {
                json.WritePropertyName(_rules[column].Name);
                _rules[column].Write(json, StoredCellOf(row, column));
            }

            json.WriteEndObject();
        }

        return _buffer.WrittenSpan.ToArray();
    }

    /// <summary>Call it after the last row.</summary>
    public void ThrowIfMarksDiffer() => ColumnRule.ThrowIfMarksDiffer(_rules);

    private IEnumerable<string> KeyPartsOf(TextRow row) => _keys.Select(column => KeyPartOf(row, column));

    private string KeyPartOf(TextRow row, int column) => TableRecords.KeyPart(CellOf(row, column), _header.MarksAsText(row, column));

    private string? StoredCellOf(TextRow row, int column) =>
        CellOf(row, column) is { } cell ? _rules[column].Read(cell, row.Line, _header.MarksNumberAsText(row, column)) : null;

    /// <summary>Null for the source's null.</summary>
    private string? CellOf(TextRow row, int column)
    {
        var cell = row.Cells[column];
        if (_columns.Quoting == Quoting.Backslash)
        {
            // This format has its own null, so NULL is text unless the user names it.
            return cell == @"\N" || (_columns.Nulls is not [] && _rules[column].IsNull(cell, row.Line)) ? null : QueryOutput.Unescape(cell);
        }

        // Databases quote a text that equals their null. Quotes tell nothing if a program puts them around every cell.
        var isText = row.IsQuoted(column) && !(_header.QuotesAll && row.QuotesAll);
        return !isText && _rules[column].IsNull(cell, row.Line) ? null : cell;
    }
}
