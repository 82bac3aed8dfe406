using System.Buffers.Text;
using System.Text;

namespace Quicksilver.Model;

/// <summary>Walks the Unicode code points of a JSON text as it is written, in valid UTF-8 and with its escapes.</summary>
internal ref struct JsonLetters(ReadOnlySpan<byte> text)
{
    /// <summary>In place of half a surrogate pair.</summary>
    public const int Half = -1;

    private readonly ReadOnlySpan<byte> _text = text;
    private int _next;

    /// <summary>The next code point, or <see cref="Half"/>; false at the end.</summary>
    public bool Next(out int letter)
    {
        letter = 0;
        if (_next >= _text.Length)
        {
            return false;
        }

        if (_text[_next] != '\\')
        {
            Rune.DecodeFromUtf8(_text[_next..], out var rune, out var length);
            letter = rune.Value;
            _next += length;
            return true;
        }

        var escaped = _text[_next + 1];
        if (escaped != 'u')
        {
            _next += 2;
            letter = (char)escaped switch { 'b' => '\b', 'f' => '\f', 'n' => '\n', 'r' => '\r', 't' => '\t', var other => other };
            return true;
        }

        var unit = ReadUnit(_next);
        _next += 6;
        letter = unit;
        if (char.IsSurrogate(unit))
        {
            var low = ReadUnit(_next);
            _next += char.IsSurrogatePair(unit, low) ? 6 : 0;
            letter = char.IsSurrogatePair(unit, low) ? char.ConvertToUtf32(unit, low) : Half;
        }

        return true;
    }

    /// <summary>The UTF-16 unit of an escape, or 0 where there is none.</summary>
    private readonly char ReadUnit(int start) =>
        _text.Length >= start + 6 && _text[start] == '\\' && _text[start + 1] == 'u' && Utf8Parser.TryParse(_text.Slice(start + 2, 4), out ushort unit, out _, 'x') ? (char)unit : '\0';
}
