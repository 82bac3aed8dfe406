using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The state of a table in a grain call. Its map cannot travel, because each process has its own hashes.</summary>
[GenerateSerializer, Alias("qs.TableState`1")]
internal readonly record struct TableStateSurrogate<T>(
    [property: Id(0)] Dictionary<string, T> Rows,
    [property: Id(1)] LogPosition Position,
    [property: Id(2)] Dictionary<Key, string> InvalidKeys);

[RegisterConverter]
internal sealed class TableStateSurrogateConverter<T> : IConverter<TableState<T>, TableStateSurrogate<T>>
{
    public TableState<T> ConvertFromSurrogate(in TableStateSurrogate<T> surrogate) =>
        new(surrogate.Rows) { Position = surrogate.Position, InvalidKeys = surrogate.InvalidKeys };

    public TableStateSurrogate<T> ConvertToSurrogate(in TableState<T> value) => new(new(value), value.Position, new(value.InvalidKeys));
}
