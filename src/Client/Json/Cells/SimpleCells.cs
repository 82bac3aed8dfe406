using System.Buffers.Text;
using System.Text.Json;

namespace Quicksilver.Client;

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

    /// <summary>Almost any text is a relative address, so only a path counts as one.</summary>
    public override string? ToJson(string text) =>
        text.StartsWith('/') || Uri.TryCreate(text, UriKind.Absolute, out _) ? CellText.Quote(text) : null;
}

/// <summary>PostgreSQL writes \x before hexadecimal digits, and SQL Server writes 0x.</summary>
internal sealed class BytesCell() : CellType(@"\x01ff or Base64")
{
    /// <summary>Base64 of up to this length can look like hexadecimal digits by chance.</summary>
    private const int ShortLength = 16;

    public override bool Keeps(ref Utf8JsonReader reader)
    {
        var text = reader.ValueSpan;
        var mayBeExported = text.SequenceEqual("NULL"u8) || (text.Length > ShortLength && text.StartsWith("0x"u8));
        return base.Keeps(ref reader) || (!mayBeExported && Base64.IsValid(text));
    }

    public override string? FindAssumption(ref Utf8JsonReader reader) =>
        reader.ValueSpan.StartsWith("0x"u8) && Keeps(ref reader) && ToJson(CellText.Of(ref reader)) is not null
            ? @"has a value that is read as Base64, but may be hexadecimal. Start hexadecimal digits with \x."
            : null;

    public override string? ToJson(string text) =>
        text is ['\\' or '0', 'x', .. var digits] && digits.Length % 2 == 0 && digits.All(char.IsAsciiHexDigit)
            ? $"\"{Convert.ToBase64String(Convert.FromHexString(digits))}\""
            : null;
}
