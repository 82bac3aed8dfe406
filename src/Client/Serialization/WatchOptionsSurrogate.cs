using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The options of a watch in a grain call, which cannot carry their callbacks.</summary>
[GenerateSerializer, Immutable, Alias("qs.WatchOptions")]
internal readonly record struct WatchOptionsSurrogate(
    [property: Id(0)] byte[] Prefix,
    [property: Id(1)] Key[] Prefixes,
    [property: Id(2)] bool WithInitialState,
    [property: Id(3)] WatchCursor? From,
    [property: Id(4)] bool WithAuthors,
    [property: Id(5)] bool WithLargeValues);

[RegisterConverter]
internal sealed class WatchOptionsSurrogateConverter : IConverter<WatchOptions, WatchOptionsSurrogate>
{
    public WatchOptions ConvertFromSurrogate(in WatchOptionsSurrogate surrogate) => new()
    {
        Prefix = surrogate.Prefix, Prefixes = surrogate.Prefixes, WithInitialState = surrogate.WithInitialState, From = surrogate.From,
        WithAuthors = surrogate.WithAuthors, WithLargeValues = surrogate.WithLargeValues,
    };

    public WatchOptionsSurrogate ConvertToSurrogate(in WatchOptions value) => value is { Trouble: null, Stale: null }
        ? new(value.Prefix.ToArray(), [.. value.Prefixes], value.WithInitialState, value.From, value.WithAuthors, value.WithLargeValues)
        : throw new NotSupportedException("The callbacks Trouble and Stale cannot cross a grain call. Set them where the watch runs.");
}
