using System.Buffers;
using System.Buffers.Text;
using System.Text.Json;

namespace Quicksilver.Core;

internal sealed class BooleanCell() : CellType("true, f or 1")
{
    public override bool Keeps(ref Utf8JsonReader reader) => false;

    public override string? ToJson(string text) => text.ToUpperInvariant() switch
    {
        "TRUE" or "T" or "YES" or "Y" or "ON" or "1" => "true",
        "FALSE" or "F" or "NO" or "N" or "OFF" or "0" => "false",
        _ => null,
    };
}

internal sealed class CharCell() : CellType("a")
{
    public override bool Keeps(ref Utf8JsonReader reader) => base.Keeps(ref reader) || CellText.Of(ref reader).Length == 1;

    public override string? ToJson(string text) => text.Length == 1 ? CellText.Quote(text) : null;
}

internal sealed class GuidCell() : CellType("0f8fad5b-d9cb-469f-a165-70867728950e")
{
    public override bool Keeps(ref Utf8JsonReader reader) => base.Keeps(ref reader) || reader.TryGetGuid(out _);

    public override string? ToJson(string text) => Guid.TryParse(text, out var id) ? $"\"{id}\"" : null;
}

internal sealed class VersionCell() : CellType("1.2.3")
{
    public override string? ToJson(string text) => Version.TryParse(text, out var version) ? $"\"{version}\"" : null;
}

internal sealed class UriCell() : CellType("https://shop.example/sale")
{
    public override bool Keeps(ref Utf8JsonReader reader) =>
        base.Keeps(ref reader) || !CellText.IsNull(CellText.Of(ref reader));

    public override bool MayRespell => true;

    public override bool Rejects(string text) => CellText.IsNull(text);

    public override string? Respell(ref Utf8JsonReader reader) => CellText.IsNull(CellText.Of(ref reader))
        ? throw new InvalidOperationException("Nothing was written. A Uri that is empty or NULL would read back as null. Write null instead.")
        : null;

    /// <summary>Almost any text is a relative address, so only a path counts as one.</summary>
    public override string? ToJson(string text) =>
        text.StartsWith('/') || Uri.TryCreate(text, UriKind.Absolute, out _) ? CellText.Quote(text) : null;
}

/// <summary>PostgreSQL writes \x before hexadecimal digits, and SQL Server writes 0x.</summary>
internal sealed class BytesCell() : CellType(@"\x01ff or Base64")
{
    /// <summary>Base64 of up to this length can look like hexadecimal digits by chance.</summary>
    private const int ShortLength = 16;

    private static readonly SearchValues<byte> s_digits = SearchValues.Create("0123456789ABCDEFabcdef"u8);

    public override bool MayRespell => true;

    public override bool Keeps(ref Utf8JsonReader reader) =>
        base.Keeps(ref reader) || (!MayBeExported(reader.ValueSpan) && Base64.IsValid(reader.ValueSpan));

    public override bool Rejects(string text) => CellText.IsNull(text) || HasTwoMeanings(text);

    public override string? Respell(ref Utf8JsonReader reader) =>
        MayBeExported(reader.ValueSpan) ? CellText.Quote($@"\x{Convert.ToHexString(reader.GetBytesFromBase64())}") : null;

    public override string? ToJson(string text) => IsHexadecimal(text) && !HasTwoMeanings(text)
        ? $"\"{Convert.ToBase64String(Convert.FromHexString(text.AsSpan(2)))}\""
        : null;

    private static bool MayBeExported(ReadOnlySpan<byte> text) =>
        text.SequenceEqual("NULL"u8) || text.SequenceEqual("null"u8) || (text.StartsWith("0x"u8) && !text[2..].ContainsAnyExcept(s_digits));

    private static bool IsHexadecimal(string text) =>
        text is ['\\' or '0', 'x', .. var digits] && digits.Length % 2 == 0 && digits.All(char.IsAsciiHexDigit);

    private static bool HasTwoMeanings(string text) =>
        text.Length <= ShortLength && text.Length % 4 == 0 && text.StartsWith('0') && IsHexadecimal(text);
}
