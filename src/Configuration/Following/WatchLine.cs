using System.Text;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>A line of a watch after its load, with the values that were too large for it. It is valid as long as its JSON document.</summary>
internal sealed class WatchLine(JsonElement json)
{
    private readonly List<Row> _largeValues = [];

    public long Revision { get; } = json.GetProperty("revision").GetInt64();

    public string Cursor { get; } = json.GetProperty("cursor").GetString()!;

    public bool HasChanges => json.TryGetProperty("changes", out _);

    /// <summary>True if the line leads to another ring.</summary>
    public bool IsMove => json.TryGetProperty("moved", out _);

    public bool HasLargeValues => HasChanges && json.GetProperty("changes").EnumerateArray().Any(change => change.TryGetProperty("length", out _));

    /// <summary>Why the node may lack changes, if a line says that; otherwise null.</summary>
    public static string? StalenessOf(JsonElement line) => line.TryGetProperty(WatchHeaders.StaleField, out var why) ? why.GetString() : null;

    /// <summary>The rows whose values were too large for the line.</summary>
    public Row[] FindLeftOut()
    {
        if (!HasLargeValues)
        {
            return [];
        }

        var (rows, leftOut) = (new RowSet(), new HashSet<Row>());
        Apply(json.GetProperty("changes"), rows, leftOut);
        return [.. rows.Snapshot().Where(leftOut.Contains)];
    }

    /// <summary>They are fetched before <see cref="ApplyTo"/>, so that a silent node does not hold up the other stream.</summary>
    public void AddLargeValues(IEnumerable<Row> values) => _largeValues.AddRange(values);

    public void ApplyTo(RowSet rows)
    {
        if (HasChanges)
        {
            Apply(json.GetProperty("changes"), rows, []);
            _largeValues.ForEach(rows.Put);
        }
    }

    /// <summary>Keys that are not UTF-8 cannot name a setting, and are skipped.</summary>
    /// <param name="leftOut">Gets the rows whose values were too large for the stream.</param>
    public static void Apply(JsonElement changes, RowSet rows, HashSet<Row> leftOut)
    {
        foreach (var change in changes.EnumerateArray())
        {
            if (change.TryGetProperty("put", out var key))
            {
                var text = change.TryGetProperty("value", out var value) ? TextOf(value.GetString()!)
                    : change.TryGetProperty("valueBase64", out value) ? TextFile.TextOf(value.GetBytesFromBase64())
                    : null;
                var row = new Row(key.GetString()!, text, change.GetProperty("revision").GetInt64());
                rows.Put(row);
                if (change.TryGetProperty("length", out _))
                {
                    leftOut.Add(row);
                }
            }
            else if (change.TryGetProperty("delete", out key))
            {
                rows.Remove(key.GetString()!);
            }
            else if (change.TryGetProperty("deletePrefix", out key))
            {
                rows.RemovePrefix(Encoding.UTF8.GetBytes(key.GetString()!));
            }
            else if (change.TryGetProperty("deletePrefixBase64", out key))
            {
                rows.RemovePrefix(key.GetBytesFromBase64());
            }
        }
    }

    /// <summary>UTF-16 without a byte-order mark can be valid UTF-8.</summary>
    private static string? TextOf(string value) =>
        value.Contains('\0') ? TextFile.TextOf(Encoding.UTF8.GetBytes(value)) : value.TrimStart('\uFEFF');
}
