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

        var rows = new RowSet();
        rows.Apply(json.GetProperty("changes"));
        return rows.LeftOut;
    }

    /// <summary>They are fetched before <see cref="ApplyTo"/>, so that a silent node does not hold up the other stream.</summary>
    public void AddLargeValues(IEnumerable<Row> values) => _largeValues.AddRange(values);

    public void ApplyTo(RowSet rows)
    {
        if (HasChanges)
        {
            rows.Apply(json.GetProperty("changes"));
            _largeValues.ForEach(rows.Put);
        }
    }
}
