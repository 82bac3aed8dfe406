using System.Text;

namespace Quicksilver.Core;

/// <summary>Reads a .env file: <c>NAME=VALUE</c>, with comments, <c>export</c> and quotes. Variables in values are not expanded.</summary>
internal static class EnvFile
{
    /// <summary>Of equal names the last counts. Throws <see cref="FormatException"/>; no message has a value.</summary>
    /// <param name="text">As <see cref="TextFile"/> gives it, with the blanks at the ends of lines.</param>
    public static List<ParsedKey> Parse(string text)
    {
        var keys = new OrderedDictionary<string, ParsedKey>(StringComparer.Ordinal);
        var (number, counted) = (1, 0);
        for (var at = 0; at < text.Length; at = EndOfLine(text, at) + 1)
        {
            var line = text.AsSpan(at, EndOfLine(text, at) - at);
            if (line.TrimStart() is [] or ['#', ..])
            {
                continue;
            }

            (number, counted) = (number + text.AsSpan(counted, at - counted).Count('\n'), at);
            var equals = line.IndexOf('=');
            var name = line[..Math.Max(equals, 0)].Trim();
            name = name.StartsWith("export ") || name.StartsWith("export\t") ? name["export".Length..].TrimStart() : name;
            if (name.IsEmpty || !name.ToString().All(c => char.IsLetterOrDigit(c) || c is '_' or '.' or '-' or ':' or '/'))
            {
                throw new FormatException(
                    $"line {number} is not NAME=VALUE. A comment starts with #, and a value of several lines needs quotes.");
            }

            var value = line[(equals + 1)..];
            var quoted = value.TrimStart();
            if (quoted is ['"' or '\'', ..] || (quoted is ['`', ..] && SpansLines(text, at + line.Length - quoted.Length)))
            {
                var start = at += line.Length - quoted.Length;
                var unquoted = Quoted(text, ref at);
                keys[name.ToString()] = new(name.ToString(), unquoted, number) { Warnings = EnvDifferences.OfQuoted(text[start..at]) };
            }
            else
            {
                var written = WithoutComment(value).ToString();
                var warnings = EnvDifferences.OfUnquoted(written, value[written.Length..]);
                keys[name.ToString()] = new(name.ToString(), written.Trim(), number) { Warnings = warnings };
            }
        }

        return [.. keys.Values];
    }

    private static int EndOfLine(string text, int at) => text.IndexOf('\n', at) is >= 0 and var end ? end : text.Length;

    /// <summary>Backticks are text, unless the next line is within them and cannot be a setting, as in files for npm's dotenv.</summary>
    private static bool SpansLines(string text, int backtick) => text.IndexOf('`', backtick + 1) is > 0 and var end
        && text[backtick..EndOfLine(text, end)].Split('\n').Skip(1).Select(line => line.Trim())
            .FirstOrDefault(line => line is [not '#', ..]) is { } next && !next.Contains('=');

    /// <summary>Only after a blank: colors, URLs and passwords have # too.</summary>
    private static ReadOnlySpan<char> WithoutComment(ReadOnlySpan<char> value)
    {
        for (var i = 1; i < value.Length; i++)
        {
            if (value[i] == '#' && char.IsWhiteSpace(value[i - 1]))
            {
                return value[..i];
            }
        }

        return value;
    }

    /// <summary>Moves <paramref name="at"/> from the opening quote to behind the closing one.</summary>
    private static string Quoted(string text, ref int at)
    {
        var (start, quote) = (at, text[at]);
        var value = new StringBuilder();
        for (at++; at < text.Length && text[at] != quote; at++)
        {
            if (quote == '"' && text.AsSpan(at) is ['\\', 'n' or 'r' or 't' or '"' or '\\' or '$', ..])
            {
                value.Append(text[++at] switch { 'n' => '\n', 'r' => '\r', 't' => '\t', var other => other });
            }
            else
            {
                value.Append(text[at]);
            }
        }

        if (at++ == text.Length)
        {
            throw new FormatException($"the quote in line {TextFile.LineAt(text, start)} is not closed.");
        }

        return text.AsSpan(at, EndOfLine(text, at) - at).TrimStart() is [] or ['#', ..]
            ? value.ToString()
            : throw new FormatException($"the value that starts in line {TextFile.LineAt(text, start)} has text after its closing quote.");
    }
}
