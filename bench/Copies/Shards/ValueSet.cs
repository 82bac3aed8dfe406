using System.Globalization;
using System.Runtime.InteropServices;
using Quicksilver.Model;

namespace Quicksilver.Copies;

/// <summary>Keys by their numbers, and values that do not compress and can be computed again.</summary>
internal sealed record ValueSet(int Count)
{
    private const int KeyBytes = 24;
    private const int ValueBytes = 1_024;

    /// <summary>Of the keys and values of this part of all rows.</summary>
    public long BytesOf(double share) => (long)(share * Count * (KeyBytes + ValueBytes));

    /// <summary>Each number once in <see cref="Count"/> steps, far from the one before: the factor is a prime.</summary>
    public int Scattered(long step) => (int)(step % Count * 2_654_435_761 % Count);

    public static Key KeyOf(int number) => string.Create(CultureInfo.InvariantCulture, $"key-{number:D20}");

    public static int NumberOf(Key key) => int.Parse(key.Span[4..], CultureInfo.InvariantCulture);

    /// <summary>Source: SplitMix64, by Steele, Lea and Flood. A seeded <see cref="Random"/> would take as long as the read that is measured.</summary>
    public static byte[] ValueOf(int number, int version = 0)
    {
        var value = new byte[ValueBytes];
        var step = ((ulong)number << 32) | ((ulong)(uint)version << 7);
        foreach (ref var word in MemoryMarshal.Cast<byte, ulong>(value.AsSpan()))
        {
            word = ++step * 0x9e3779b97f4a7c15;
            word = (word ^ (word >> 30)) * 0xbf58476d1ce4e5b9;
            word = (word ^ (word >> 27)) * 0x94d049bb133111eb;
            word ^= word >> 31;
        }

        return value;
    }
}
