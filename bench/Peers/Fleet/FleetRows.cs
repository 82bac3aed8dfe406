using System.Globalization;
using System.Security.Cryptography;

namespace Quicksilver.Peers.Fleet;

/// <summary>The list, which is the same for all products and in every process.</summary>
internal static class FleetRows
{
    /// <summary>The name of the keyspace or bucket.</summary>
    public const string List = "fleet";

    private const string PutPrefix = "put-";

    public static IEnumerable<(string Key, string Value)> Initial(int count) =>
        Enumerable.Range(0, count).Select(number => ($"tenant-{number}.example", Value(number)));

    /// <summary>Each put adds a key, so a reader that combines changes still shows each of them.</summary>
    public static (string Key, string Value) Put(int number) => ($"{PutPrefix}{number}", Value(number));

    /// <summary>Null for a key of the initial list.</summary>
    public static int? PutOf(string key) => key.StartsWith(PutPrefix, StringComparison.Ordinal)
        ? int.Parse(key.AsSpan(PutPrefix.Length), CultureInfo.InvariantCulture)
        : null;

    private static string Value(int number)
    {
        var account = new Guid(SHA256.HashData(BitConverter.GetBytes(number)).AsSpan(0, 16));
        return $$"""{"origin":"https://pool-{{number % 40}}.example","plan":"team","account":"{{account}}"}""";
    }
}
