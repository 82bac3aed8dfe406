using System.Text;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>Keys, to which the changes of a watch are applied. Not safe for concurrent use.</summary>
internal sealed class RowSet
{
    private readonly SortedDictionary<string, Row> _rows = new(ByteOrder.Instance);
    private readonly HashSet<Row> _leftOut = [];

    /// <summary>Rows whose values were too large for the stream. The set is not a state until they are fetched and put.</summary>
    public Row[] LeftOut => [.. _leftOut];

    public Row[] ToArray() => [.. _rows.Values];

    public void Put(Row row)
    {
        Remove(row.Key);
        _rows.Add(row.Key, row);
    }

    private void Remove(string key)
    {
        if (_rows.Remove(key, out var old))
        {
            _leftOut.Remove(old);
        }
    }

    /// <summary>Keys that are not UTF-8 cannot name a setting, and are skipped.</summary>
    public void Apply(JsonElement changes)
    {
        foreach (var change in changes.EnumerateArray())
        {
            if (change.TryGetProperty("put", out var key))
            {
                var text = change.TryGetProperty("value", out var value) ? TextOf(value.GetString()!)
                    : change.TryGetProperty("valueBase64", out value) ? TextFile.TextOf(value.GetBytesFromBase64())
                    : null;
                var row = new Row(key.GetString()!, text, change.GetProperty("revision").GetInt64());
                Put(row);
                if (change.TryGetProperty("length", out _))
                {
                    _leftOut.Add(row);
                }
            }
            else if (change.TryGetProperty("delete", out key))
            {
                Remove(key.GetString()!);
            }
            else if (change.TryGetProperty("deletePrefix", out key))
            {
                var prefix = key.GetString()!;
                RemoveAll(name => name.StartsWith(prefix, StringComparison.Ordinal));
            }
            else if (change.TryGetProperty("deletePrefixBase64", out key))
            {
                // It can end within a character.
                var prefix = key.GetBytesFromBase64();
                RemoveAll(name => Encoding.UTF8.GetBytes(name).AsSpan().StartsWith(prefix));
            }
        }
    }

    private void RemoveAll(Func<string, bool> isDeleted) => _rows.Keys.Where(isDeleted).ToList().ForEach(Remove);

    /// <summary>UTF-16 without a byte-order mark can be valid UTF-8.</summary>
    private static string? TextOf(string value) =>
        value.Contains('\0') ? TextFile.TextOf(Encoding.UTF8.GetBytes(value)) : value.TrimStart('\uFEFF');
}
