using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Quicksilver.Core;

/// <summary>The members of later versions of .NET that Core calls, for its build for .NET 8.</summary>
internal static class LaterMembers
{
    private static readonly Lock s_flags = new();
    private static readonly SearchValues<char> s_hexDigits = SearchValues.Create("0123456789ABCDEFabcdef");

    public static bool StartsWith(this ReadOnlySpan<byte> bytes, byte first) => !bytes.IsEmpty && bytes[0] == first;

    public static JsonTypeInfo<T> GetTypeInfo<T>(this JsonSerializerOptions options) => (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));

    extension(Interlocked)
    {
        /// <summary>.NET 8 cannot exchange a single byte, so a lock does it. Only flags that are set once use this.</summary>
        public static bool Exchange(ref bool flag, bool value)
        {
            lock (s_flags)
            {
                var before = flag;
                Volatile.Write(ref flag, value);
                return before;
            }
        }
    }

    extension(Convert)
    {
        public static string ToHexStringLower(ReadOnlySpan<byte> bytes) => Convert.ToHexString(bytes).ToLowerInvariant();

        /// <summary>Converts only a text that fills the destination exactly.</summary>
        public static OperationStatus FromHexString(ReadOnlySpan<char> text, Span<byte> bytes, out int consumed, out int written)
        {
            if (text.Length != 2 * bytes.Length || text.ContainsAnyExcept(s_hexDigits))
            {
                (consumed, written) = (0, 0);
                return OperationStatus.InvalidData;
            }

            Convert.FromHexString(text).CopyTo(bytes);
            (consumed, written) = (text.Length, bytes.Length);
            return OperationStatus.Done;
        }
    }
}
