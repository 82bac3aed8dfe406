using System.Security.Cryptography;
using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The hidden rows in which <c>qs apply</c> lists what an owner has applied below a prefix (docs/internals/design/apply.md). Nodes do
/// not read their values.
/// </summary>
internal static class InventoryRows
{
    /// <summary>Of one owner and prefix. A run rewrites only the rows of the keys that it changes.</summary>
    public const int Count = 32;

    private const int OwnerBytes = 8, HeadBytes = 6 + OwnerBytes + 1;

    public const int MaxPrefixBytes = Limits.MaxKeyBytes - HeadBytes;

    /// <summary>The key of a row is these bytes, a hash of the owner, the number of the row, and the prefix.</summary>
    public static ReadOnlySpan<byte> Prefix => [0xff, 0xff, (byte)'q', (byte)'s', 0, (byte)'i'];

    public static bool Include(ReadOnlySpan<byte> key) => key.Length >= HeadBytes && key.StartsWith(Prefix);

    public static Key KeyOf(string owner, int row, ReadOnlySpan<byte> prefix) =>
        Key.From([.. Prefix, .. SHA256.HashData(Encoding.UTF8.GetBytes(owner)).AsSpan(0, OwnerBytes), (byte)row, .. prefix]);

    public static ReadOnlySpan<byte> PrefixOf(ReadOnlySpan<byte> key) => key[HeadBytes..];

    /// <summary>True for mutations, with their count in front, of which one is of such a row.</summary>
    public static bool AreAmong(ReadOnlySpan<byte> mutations)
    {
        var reader = new ByteReader(mutations);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            if (Include(MutationFormat.Read(ref reader).Key))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Why a client may not send this mutation of such a row, or null.</summary>
    public static string? ProblemOf(in MutationView row) => row is { Kind: MutationKind.Put or MutationKind.Delete, Metadata.IsEmpty: true }
        ? null
        : "A row of an inventory can only be put or deleted, and has no metadata.";
}
