namespace Quicksilver.Testing;

/// <summary>For lists of arrays. Without it, xunit compares them byte by byte, which takes seconds for a few megabytes.</summary>
public static class SameBytes
{
    public static IEqualityComparer<byte[]> Comparer { get; } =
        EqualityComparer<byte[]>.Create((one, other) => one is null || other is null ? one == other : one.AsSpan().SequenceEqual(other));
}
