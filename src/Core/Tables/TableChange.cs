using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>What has happened to a table since the last successful call of a listener.</summary>
/// <param name="previous">Null for the first load.</param>
[Newtonsoft.Json.JsonObject(IsReference = false)]
public sealed class TableChange<T>(TableState<T>? previous, TableState<T> current)
{
    /// <summary>Null for the first load. It lacks a key of a failed call that was put again since, so that the key counts as new.</summary>
    public TableState<T>? Previous => previous;

    public TableState<T> Current => current;

    /// <summary>The keys that were put or deleted, each once. After the table has loaded again, all keys count as put.</summary>
    public IReadOnlyList<string> Keys { get => field ??= FindKeys(); init; }

    /// <inheritdoc/>
    public override string ToString() => $"TableChange {{ Revision = {current.Revision}, Keys = {ListText.Of(Keys)} }}";

    private string[] FindKeys() => previous is null ? [.. current.Keys] : TableDifference.KeysOf(previous.Segments, current.Segments);
}
