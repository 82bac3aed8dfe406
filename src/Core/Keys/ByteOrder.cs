using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>The order of UTF-8 bytes, in which surrogate pairs come after all other characters.</summary>
internal sealed class ByteOrder : IComparer<string>
{
    public static readonly ByteOrder Instance = new();

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int Compare(string? x, string? y)
    {
        var same = x.AsSpan().CommonPrefixLength(y);
        return same == x!.Length || same == y!.Length ? x.Length - y!.Length : Rank(x[same]) - Rank(y[same]);
    }

    private static int Rank(char c) => char.IsSurrogate(c) ? c + 0x10000 : c;
}
