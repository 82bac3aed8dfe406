using System.Buffers;
using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Makes the records of rows in JSON by the rules of a table. Fields keep their types, and a row may lack some.</summary>
/// <param name="unit">What the numbers of the rows count.</param>
internal sealed class JsonTable(ImportContext context, string unit)
{
    private readonly CsvColumns _columns = context.Columns;
    private readonly TableRecords _records = new(context, unit);
    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly Dictionary<string, Field> _fields = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<(Field Field, JsonProperty Property)> _row = [];
    private bool _hasRows;

    /// <summary>The field that is the whole value; null if the value is an object. The first row decides it for all.</summary>
    private string? _only;

    /// <summary>Throws <see cref="TwoMeaningsException"/>.</summary>
    public ReadRecord Read(long number, ReadOnlyMemory<byte> bytes)
    {
        string? key = null;
        try
        {
            ImportRecord.ThrowIfNotText(bytes.Span);
            using var row = JsonDocument.Parse(bytes, TextFile.JsonOptions);
            Take(row.RootElement, number);
            key = string.Join(_columns.KeySeparator, _columns.Keys.Select(name => KeyPartOf(name, number)));
            var expires = _columns.Expires is { } name && Find(name) is { } time
                ? ExpiryCell.Read(TextOf(time, number), _columns, $"{unit} {number}")
                : null;
            return _records.Make(number, key, ValueOf(number), expires: expires, lacksValue: _only is null);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or (FormatException and not TwoMeaningsException))
        {
            return _records.Bad(number, key, e switch
            {
                JsonException json => $"it is not valid JSON, or was truncated, at byte {json.BytePositionInLine + 1}",
                InvalidOperationException => RecordReader.HalfCharacter,
                _ => e.Message,
            });
        }
    }

    /// <summary>Call it after the last row. Throws <see cref="FormatException"/> if an option names a field that no row has.</summary>
    public void Finish()
    {
        if (_hasRows && Array.Find(_columns.Named, name => !_fields.ContainsKey(name.Trim())) is { } missing)
        {
            throw new FormatException($"no row has the field '{missing}'. Its fields are {CsvHeader.List(_fields.Keys)}.");
        }

        ColumnRule.ThrowIfMarksDiffer(_fields.Values.Select(field => field.Rule));
    }

    private void Take(JsonElement row, long number)
    {
        if (row.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException("it is not a JSON object");
        }

        _row.Clear();
        foreach (var property in row.EnumerateObject())
        {
            var field = FieldOf(property.Name);
            if (field.Row == number && field.IsNamed)
            {
                throw new FormatException($"it has the field '{field.Rule.Name}' twice");
            }

            (field.Row, field.Value) = (number, property.Value);
            _row.Add((field, property));
        }

        if (!_hasRows && !_columns.KeepsKey)
        {
            _only = _columns.Values switch
            {
                [var one] => one,
                [] when Find("value") is { IsStored: true } => "value",
                _ => null,
            };
        }

        if (_only is null && _columns is { KeepsKey: false, Values: [] } && Find("value") is { IsStored: true })
        {
            throw new TwoMeaningsException(
                $"{unit} {number} has the field 'value', and the first row lacks it. To store only the value, add --value-column value. "
                + "To store JSON objects, name each field with --value-column, or add --keep-key-column.");
        }

        _hasRows = true;
    }

    private Field FieldOf(string name)
    {
        if (_fields.TryGetValue(name, out var field))
        {
            return field;
        }

        if (_fields.Count == RowLimit.MaxCells || name.Length > Limits.MaxKeyBytes)
        {
            throw new FormatException(
                $"a name of a field has more than {Limits.MaxKeyBytes} characters, or the rows have more than {RowLimit.MaxCells} names");
        }

        var isKey = ColumnRule.Has(_columns.Keys, name);
        var isOther = !isKey && !name.Equals(_columns.Expires?.Trim(), StringComparison.OrdinalIgnoreCase);
        var isStored = (isKey && _columns.KeepsKey) || (_columns.Values is [] ? isOther : ColumnRule.Has(_columns.Values, name));
        return _fields[name] = new(new(name, _columns, unit), isStored, ColumnRule.Has(_columns.Named, name));
    }

    /// <summary>Null if the current row lacks the field.</summary>
    private Field? Find(string name) =>
        _fields.TryGetValue(name.Trim(), out var field) && _row is [var first, ..] && field.Row == first.Field.Row ? field : null;

    private string KeyPartOf(string name, long number) => Find(name) switch
    {
        null => throw new FormatException($"it has no field '{name}'"),
        { Value.ValueKind: JsonValueKind.Object or JsonValueKind.Array } =>
            throw new FormatException($"its field '{name}' is neither text nor a number"),
        var field => TableRecords.KeyPart(TextOf(field, number), isText: false),
    };

    /// <summary>Null for null. JSON has its own, so a string is null only if the user names it.</summary>
    private string? TextOf(Field field, long number) => TextOf(field.Rule, field.Value, number);

    private string? TextOf(ColumnRule rule, JsonElement value, long number) => value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String when value.GetString()! is var text => _columns.Nulls is not [] && rule.IsNull(text, number) ? null : text,
        _ => value.GetRawText(),
    };

    private string? CellOf(ColumnRule rule, JsonElement text, long number) =>
        TextOf(rule, text, number) is { } cell ? rule.Read(cell, number, isText: false) : null;

    private byte[] ValueOf(long number)
    {
        if (_only is null)
        {
            return Write(json =>
            {
                json.WriteStartObject();
                foreach (var (field, property) in _row.Where(one => one.Field.IsStored))
                {
                    json.WritePropertyName(property.Name);
                    if (property.Value.ValueKind == JsonValueKind.String)
                    {
                        field.Rule.Write(json, CellOf(field.Rule, property.Value, number));
                    }
                    else
                    {
                        property.Value.WriteTo(json);
                    }
                }

                json.WriteEndObject();
            });
        }

        var only = Find(_only) ?? throw new FormatException($"it has no field '{_only}'");
        if (_row.Find(one => one.Field.IsStored && one.Field != only).Field is { } other)
        {
            throw CsvValues.Beside(other.Rule.Name);
        }

        return only.Value.ValueKind is JsonValueKind.String or JsonValueKind.Null
            ? only.Rule.ToValue(CellOf(only.Rule, only.Value, number))
            : Write(only.Value.WriteTo);
    }

    /// <summary>Without the spaces of the file, so that a row stays equal if only its layout changes.</summary>
    private byte[] Write(Action<Utf8JsonWriter> write)
    {
        _buffer.ResetWrittenCount();
        using (var json = new Utf8JsonWriter(_buffer, TableRecords.Readable))
        {
            write(json);
        }

        return _buffer.WrittenSpan.ToArray();
    }

    /// <param name="isNamed">True if an option names the field.</param>
    private sealed class Field(ColumnRule rule, bool isStored, bool isNamed)
    {
        public ColumnRule Rule => rule;

        public bool IsStored => isStored;

        public bool IsNamed => isNamed;

        /// <summary>The last row that had the field.</summary>
        public long Row { get; set; }

        /// <summary>Valid only while that row is read.</summary>
        public JsonElement Value { get; set; }
    }
}
