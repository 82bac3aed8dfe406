using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quicksilver.Cli.Commands;

namespace Quicksilver.Cli.Import;

/// <summary>Makes the value of a row: one of its cells, or a JSON object of several.</summary>
internal sealed class CsvValues
{
    private static readonly JsonWriterOptions s_readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly string[] _names;
    private readonly int[] _stored;
    private readonly int[] _json;
    private readonly bool _isObject;

    /// <summary>Throws <see cref="FormatException"/> if the header lacks a column, or has it twice.</summary>
    public CsvValues(CsvHeader header, CsvColumns columns)
    {
        _names = header.Names;
        var key = header.Find(columns.Key);
        string[] others = [.. _names.Where((name, i) => i != key && name.Length > 0)];
        var named = columns.Values is [] && others.Contains("value", StringComparer.OrdinalIgnoreCase) ? ["value"] : columns.Values;
        if (columns.KeepsKey)
        {
            named = [columns.Key, .. columns.Values is [] ? others : columns.Values];
        }

        _isObject = named.Length != 1 || columns.KeepsKey;
        _stored = [.. (named is [] ? others : named).Select(header.Find).Distinct()];
        _json = Array.ConvertAll(columns.Json, header.Find);
        Ignored = columns.Values is [] ? [.. Enumerable.Range(0, _names.Length).Except([key, .. _stored])] : [];
    }

    /// <summary>The columns that are not stored, although the user has not chosen the others.</summary>
    public int[] Ignored { get; }

    public int LastColumn => _stored.DefaultIfEmpty().Max();

    /// <summary>Throws <see cref="FormatException"/> if a cell should be JSON and is not.</summary>
    public byte[] Of(string[] cells)
    {
        if (_stored.Length == 0)
        {
            return [];
        }

        if (!_isObject)
        {
            return Encoding.UTF8.GetBytes(_json.Contains(_stored[0]) ? JsonOf(cells, _stored[0]) : cells[_stored[0]]);
        }

        _buffer.ResetWrittenCount();
        using (var json = new Utf8JsonWriter(_buffer, s_readable))
        {
            json.WriteStartObject();
            foreach (var column in _stored)
            {
                json.WritePropertyName(_names[column]);
                if (_json.Contains(column))
                {
                    json.WriteRawValue(JsonOf(cells, column), skipInputValidation: true);
                }
                else
                {
                    json.WriteStringValue(cells[column]);
                }
            }

            json.WriteEndObject();
        }

        return _buffer.WrittenSpan.ToArray();
    }

    /// <summary>Spreadsheets write TRUE and FALSE, and PostgreSQL writes t and f.</summary>
    private string JsonOf(string[] cells, int column)
    {
        var cell = cells[column].Trim();
        var text = cell.ToUpperInvariant() switch
        {
            "" => "null",
            "TRUE" or "T" => "true",
            "FALSE" or "F" => "false",
            _ => cell,
        };
        try
        {
            JsonDocument.Parse(text).Dispose();
            return text;
        }
        catch (JsonException)
        {
            throw new FormatException($"its column '{_names[column]}' is not JSON, such as 1234.5, true or [\"a\"]");
        }
    }
}
