namespace Quicksilver.Client;

/// <summary>The change of a table in a grain call. It has the keys, because copies of two states no longer show their difference.</summary>
[GenerateSerializer, Alias("qs.TableChange`1")]
internal readonly record struct TableChangeSurrogate<T>(
    [property: Id(0)] TableState<T>? Previous, [property: Id(1)] TableState<T> Current, [property: Id(2)] string[] Keys);

[RegisterConverter]
internal sealed class TableChangeSurrogateConverter<T> : IConverter<TableChange<T>, TableChangeSurrogate<T>>
{
    public TableChange<T> ConvertFromSurrogate(in TableChangeSurrogate<T> surrogate) =>
        new(surrogate.Previous, surrogate.Current) { Keys = surrogate.Keys };

    public TableChangeSurrogate<T> ConvertToSurrogate(in TableChange<T> value) => new(value.Previous, value.Current, [.. value.Keys]);
}
