using System.Globalization;
using System.Text;

namespace Quicksilver.Core;

/// <summary>Escapes the control characters of stored text, which could otherwise erase or forge what a terminal or a log shows.</summary>
internal static class Terminal
{
    /// <summary>True for a character that moves the cursor, or changes the direction of the text around it.</summary>
    public static bool IsControl(char c) => char.IsControl(c) || c is (>= '\u202a' and <= '\u202e') or (>= '\u2066' and <= '\u2069');

    /// <summary>Returns a text that stays in its line and its column.</summary>
    public static string Line(string text) => Escape(text, keepsLayout: false);

    /// <summary>As <see cref="Line"/>, but line ends and tabs stay.</summary>
    public static string Lines(string text) => Escape(text, keepsLayout: true);

    private static string Escape(string text, bool keepsLayout)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            return text;
        }

        var escaped = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            var stays = !IsControl(text[i]) || (keepsLayout && text.AsSpan(i) is ['\n' or '\t', ..] or ['\r', '\n', ..]);
            _ = stays ? escaped.Append(text[i]) : escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[i]:x4}");
        }

        return escaped.ToString();
    }
}
