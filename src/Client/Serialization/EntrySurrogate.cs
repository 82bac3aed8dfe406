using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>An entry in a grain call, without its connection to the parts of a large value.</summary>
[GenerateSerializer, Immutable, Alias("qs.Entry")]
internal readonly record struct EntrySurrogate(
    [property: Id(0)] ReadOnlyMemory<byte> Value,
    [property: Id(1)] ReadOnlyMemory<byte> Metadata,
    [property: Id(2)] Revision Revision,
    [property: Id(3)] DateTimeOffset? ExpiresAt);

[RegisterConverter]
internal sealed class EntrySurrogateConverter : IConverter<Entry, EntrySurrogate>
{
    public Entry ConvertFromSurrogate(in EntrySurrogate surrogate) =>
        new(surrogate.Value, surrogate.Metadata, surrogate.Revision) { ExpiresAt = surrogate.ExpiresAt };

    public EntrySurrogate ConvertToSurrogate(in Entry value)
    {
        value.ThrowIfLeftOut();
        return new(value.Value, value.Metadata, value.Revision, value.ExpiresAt);
    }
}
