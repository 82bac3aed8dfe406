namespace Quicksilver.Model;

/// <summary>A JSON number, exactly: a double would make 0.3 no multiple of 0.1, and two ids of 19 digits equal. Equal numbers have equal fields.</summary>
/// <param name="Sign">-1, 0 or 1.</param>
/// <param name="Digits">Without zeros at either end; empty for 0.</param>
/// <param name="Exponent">The power of ten of the last digit.</param>
internal readonly record struct JsonNumber(int Sign, string Digits, long Exponent)
{
    /// <summary>Most digits of a divisor: ten times a remainder fits 64 bits.</summary>
    public const int MaxDivisorDigits = 18;

    /// <summary>A written exponent beyond this one counts as this one.</summary>
    private const long MaxExponent = 100_000_000_000_000_000;

    public bool IsInteger => Exponent >= 0;

    /// <param name="text">A valid JSON number.</param>
    public static JsonNumber Parse(ReadOnlySpan<byte> text)
    {
        var exponent = 0L;
        if (text.IndexOfAny("eE"u8) is >= 0 and var mark)
        {
            foreach (var digit in text[(mark + 1)..].TrimStart("+-"u8))
            {
                exponent = Math.Min((exponent * 10) + digit - '0', MaxExponent);
            }

            exponent = text[mark + 1] == '-' ? -exponent : exponent;
            text = text[..mark];
        }

        var first = text.IndexOfAnyInRange((byte)'1', (byte)'9');
        if (first < 0)
        {
            return new(0, "", 0);
        }

        var last = text.LastIndexOfAnyInRange((byte)'1', (byte)'9');
        var point = text.IndexOf((byte)'.') is >= 0 and var at ? at : text.Length;
        var digits = System.Text.Encoding.ASCII.GetString(text[first..(last + 1)]).Replace(".", "", StringComparison.Ordinal);
        return new(text[0] == '-' ? -1 : 1, digits, exponent + point - last - (last < point ? 1 : 0));
    }

    /// <summary>Below 0 if this number is the smaller one, 0 if they are equal.</summary>
    public int Compare(JsonNumber other)
    {
        var size = (Digits.Length + Exponent).CompareTo(other.Digits.Length + other.Exponent);
        return Sign != other.Sign ? Sign - other.Sign : Sign * (size != 0 ? size : string.CompareOrdinal(Digits, other.Digits));
    }

    /// <param name="divisor">Above 0, with at most <see cref="MaxDivisorDigits"/> digits.</param>
    public bool IsMultipleOf(JsonNumber divisor, ref int work)
    {
        if (Sign == 0 || Exponent < divisor.Exponent)
        {
            return Sign == 0;
        }

        var (by, rest) = (0UL, 0UL);
        foreach (var digit in divisor.Digits)
        {
            by = (by * 10) + (uint)(digit - '0');
        }

        // The divisor has fewer than 64 factors 2 or 5, so more zeros change nothing.
        var length = Digits.Length + (int)Math.Min(Exponent - divisor.Exponent, 64);
        work -= 1 + (length / 4);
        for (var i = 0; i < length; i++)
        {
            rest = ((rest * 10) + (uint)(i < Digits.Length ? Digits[i] - '0' : 0)) % by;
        }

        return rest == 0;
    }
}
