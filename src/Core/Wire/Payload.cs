using System.Text.Json.Serialization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Bytes in a grain call, without boxing, reference tracking or copies on local calls (a plain
/// <see cref="ReadOnlyMemory{T}"/> argument has all three). Whoever makes one gives the bytes away: they must never change
/// afterwards and their array must not go back to a pool.
/// </summary>
[JsonConverter(typeof(ModelJsonConverter)), Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
internal readonly struct Payload(ReadOnlyMemory<byte> memory)
{
    public ReadOnlyMemory<byte> Memory { get; } = memory;

    public ReadOnlySpan<byte> Span => Memory.Span;

    public int Length => Memory.Length;
}
