using System.Text.Json;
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

    /// <summary>To be called before <see cref="ApplyTo"/>, so that a silent node does not hold up the other stream.</summary>
    public async Task FetchLargeValuesAsync(NodeClient node, CancellationTokenSource silence, CancellationToken stop)
    {
        if (HasLargeValues)
        {
            var rows = new RowSet();
            rows.Apply(json.GetProperty("changes"));
            _largeValues.AddRange(await node.FetchAsync(rows.LeftOut, Revision, silence, stop).ConfigureAwait(false));
        }
    }

    public void ApplyTo(RowSet rows)
    {
        if (HasChanges)
        {
            rows.Apply(json.GetProperty("changes"));
            _largeValues.ForEach(rows.Put);
        }
    }
}
