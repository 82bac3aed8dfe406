using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;

namespace Quicksilver.Core;

/// <summary>Reads numbers whose decimal mark is a point. It only moves digits, so the serializer checks the range.</summary>
internal sealed partial class NumberCell(Type type, bool isInteger, JsonNumberHandling handling)
    : CellType(isInteger ? "12" : "1234.5")
{
    public bool IsInteger => isInteger;

    public static NumberCell? Of(Type type, JsonNumberHandling handling) => Type.GetTypeCode(type) switch
    {
        >= TypeCode.SByte and <= TypeCode.UInt64 => new(type, isInteger: true, handling),
        TypeCode.Single or TypeCode.Double or TypeCode.Decimal => new(type, isInteger: false, handling),
        _ when type == typeof(Int128) || type == typeof(UInt128) => new(type, isInteger: true, handling),
        _ when type == typeof(Half) => new(type, isInteger: false, handling),
        _ => null,
    };

    public NumberCell With(JsonNumberHandling other) => new(type, isInteger, other);

    public override bool Keeps(ref Utf8JsonReader reader)
    {
        var text = reader.ValueSpan;
        if (reader.TokenType == JsonTokenType.Number)
        {
            return !isInteger || !text.Contains((byte)'.');
        }

        var first = isInteger ? (byte)'0' : (byte)'.';
        return handling.HasFlag(JsonNumberHandling.AllowReadingFromString)
            && !text.IsEmpty && !text.ContainsAnyExceptInRange(first, (byte)'9');
    }

    public override string? ToJson(string text)
    {
        var number = Pattern().Match(text);
        if (!number.Success)
        {
            return isInteger ? null : NameOf(text);
        }

        var digits = number.Groups["whole"].Value.TrimStart('0').PadLeft(1, '0');
        var whole = text.StartsWith('-') ? $"-{digits}" : digits;
        var (fraction, exponent) = (number.Groups["fraction"].Value, number.Groups["exponent"].Value);
        if (isInteger)
        {
            // 1.000 is a thousand in much of Europe, and a spreadsheet that writes 1.23457E+11 has dropped digits.
            var mayBeGrouped = fraction.Length == 3 && digits.Length <= 3 && digits != "0";
            return exponent.Length == 0 && !mayBeGrouped && fraction.All(digit => digit == '0') ? whole : null;
        }

        var json = fraction.Length == 0 ? whole + exponent : $"{whole}.{fraction}{exponent}";

        // The serializer would read a number beyond the range as infinity.
        var value = double.Parse(json, CultureInfo.InvariantCulture);
        return double.IsFinite(type == typeof(float) ? (float)value : value) ? json : null;
    }

    private static string? NameOf(string text) => text.ToUpperInvariant() switch
    {
        "NAN" => "\"NaN\"",
        "INF" or "INFINITY" => "\"Infinity\"",
        "-INF" or "-INFINITY" => "\"-Infinity\"",
        _ => null,
    };

    [GeneratedRegex(@"^[+-]?(?=\.?[0-9])(?<whole>[0-9]*)(?:\.(?<fraction>[0-9]*))?(?<exponent>[eE][+-]?[0-9]+)?\z")]
    private static partial Regex Pattern();
}
