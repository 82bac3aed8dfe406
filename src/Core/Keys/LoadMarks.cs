using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What fills a prefix. Only a load of the same kind ends an unfinished one, so an import cannot end an undelete.</summary>
internal enum LoadKind : byte
{
    Import = 1,
    Undelete = 2,
    Apply = 3,
}

/// <summary>
/// The hidden rows that mark prefixes whose first load is unfinished (docs/internals/design/imports.md). A row has no value, and its
/// transaction has nothing else.
/// </summary>
internal static class LoadMarks
{
    /// <summary>The key of a mark is these bytes, its <see cref="LoadKind"/> and the marked prefix.</summary>
    public static ReadOnlySpan<byte> Prefix => [0xff, 0xff, (byte)'q', (byte)'s', 0, (byte)'m'];

    public static int MaxPrefixBytes => Limits.MaxKeyBytes - Prefix.Length - 1;

    public static bool Include(ReadOnlySpan<byte> key) => key.Length > Prefix.Length && key.StartsWith(Prefix);

    public static Key KeyOf(LoadKind kind, ReadOnlySpan<byte> prefix) => Key.From([.. Prefix, (byte)kind, .. prefix]);

    public static LoadKind KindOf(ReadOnlySpan<byte> key) => (LoadKind)key[Prefix.Length];

    public static ReadOnlySpan<byte> PrefixOf(ReadOnlySpan<byte> key) => key[(Prefix.Length + 1)..];

    /// <summary>True for the mutations, with their count in front, of a transaction that puts or deletes a mark.</summary>
    public static bool TryRead(ReadOnlySpan<byte> mutations, out MutationView mark)
    {
        var reader = new ByteReader(mutations);
        mark = reader.ReadVarint() == 1 ? MutationFormat.Read(ref reader) : default;
        return Include(mark.Key);
    }

    /// <summary>Why a client may not send this mutation of a mark, or null.</summary>
    /// <param name="isAlone">True if its transaction has no condition and no other mutation.</param>
    public static string? ProblemOf(in MutationView mark, bool isAlone) =>
        isAlone && Enum.IsDefined(KindOf(mark.Key))
        && mark is { Kind: MutationKind.Put or MutationKind.Delete, Value.IsEmpty: true, Metadata.IsEmpty: true }
            ? null
            : "The mark of a load needs a known kind, no value, and a transaction of its own.";
}
