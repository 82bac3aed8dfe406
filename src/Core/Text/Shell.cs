using System.Buffers;
using System.Globalization;
using System.Text;

namespace Quicksilver.Core;

/// <summary>Writes the names in a command that a message advises, so that a pasted command acts on exactly those names.</summary>
internal static class Shell
{
    private static readonly SearchValues<char> Plain =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:=,@+%");

    /// <summary>Returns one word of a POSIX shell. The word has no control character, so it is also safe at a terminal.</summary>
    public static string Word(string text)
    {
        // Zsh expands a word that starts with '='.
        if (text is [not '=', ..] && !text.AsSpan().ContainsAnyExcept(Plain))
        {
            return text;
        }

        if (!text.Any(Terminal.IsControl))
        {
            // Double quotes are easier to read inside the single quotes that a sentence puts around a command.
            return text.Contains(' ') && !text.AsSpan().ContainsAny("$`\"\\!")
                ? $"\"{text}\""
                : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
        }

        var word = new StringBuilder("$'");
        foreach (var c in text)
        {
            if (Terminal.IsControl(c) || c is '\'' or '\\' or '!')
            {
                // Octal has at most three digits in every shell, so a digit that follows stays a character of its own.
                foreach (var part in Encoding.UTF8.GetBytes([c]))
                {
                    word.Append(CultureInfo.InvariantCulture, $"\\{part >> 6}{(part >> 3) & 7}{part & 7}");
                }
            }
            else
            {
                word.Append(c);
            }
        }

        return word.Append('\'').ToString();
    }
}
