using System.Buffers;
using System.Text;
using System.Text.Unicode;
using Quicksilver.Core;

namespace Quicksilver.Cli.Apply;

/// <summary>What editors, Windows and git do to a file. Throws <see cref="FormatException"/> with the line.</summary>
internal static class CheckedOutText
{
    /// <summary>Control characters that text does not have: all but tab, line ends, form feed, Ctrl-Z and escape.</summary>
    private static readonly SearchValues<byte> s_binary =
        SearchValues.Create([.. Enumerable.Range(0, 32).Except([9, 10, 12, 13, 26, 27]).Select(code => (byte)code)]);

    public static bool IsText(ReadOnlySpan<byte> bytes) => !bytes.ContainsAny(s_binary) && Utf8.IsValid(bytes);

    /// <summary>
    /// The value of a file that is one key. Text becomes UTF-8 with LF and loses its byte-order mark and one final newline, unless
    /// <paramref name="isRaw"/>. Other files stay as they are.
    /// </summary>
    public static byte[] ValueOf(byte[] file, bool isRaw)
    {
        var isMarked = TextFile.MarkedEncodingOf(file) is not null;
        if ((!isMarked && IsText(file) ? file : ToUtf8(file)) is not { } text)
        {
            // Text in a legacy code page would reach readers as invalid UTF-8, and with the line ends of the checkout.
            var looksLikeText = !file.AsSpan().ContainsAny(s_binary) || (isMarked && TextFile.TextOf(file) is null);
            if (looksLikeText && !isRaw)
            {
                var lossy = Encoding.UTF8.GetString(file);
                var line = TextFile.LineAt(lossy, lossy.IndexOf(TextFile.Undecodable));
                throw new FormatException($"line {line}: it is not valid text. Save the file as UTF-8, or keep all bytes with --raw.");
            }

            return file;
        }

        ThrowIfNotContent(text);
        if (isRaw)
        {
            return file;
        }

        // As a binary file it would be stored unchanged, and only some readers would take it for text.
        if (!isMarked && file.AsSpan().Contains((byte)0))
        {
            throw new FormatException($"it is {TextFile.NotText}. Save the file as UTF-8, or keep all bytes with --raw.");
        }

        if (text.AsSpan().ContainsAny((byte)'\r', (byte)0x1A))
        {
            var lines = Encoding.UTF8.GetString(text).TrimEnd('\u001A').Replace("\r\n", "\n", StringComparison.Ordinal);
            text = Encoding.UTF8.GetBytes(lines.Replace('\r', '\n'));
        }

        return text is [.., (byte)'\n'] ? text[..^1] : text;
    }

    /// <summary>Rejects what git leaves in place of the content.</summary>
    public static void ThrowIfNotContent(ReadOnlySpan<byte> text)
    {
        if (text.StartsWith("version https://git-lfs.github.com/spec/"u8))
        {
            throw new FormatException("line 1: it is a Git LFS pointer, not the content. Run git lfs pull.");
        }

        // Not '=======': that also underlines a heading.
        var at = FindMarker(text, "<<<<<<<"u8) ?? FindMarker(text, ">>>>>>>"u8);
        if (at is { } offset)
        {
            throw new FormatException($"line {text[..offset].Count((byte)'\n') + 1}: it is a merge conflict marker. Resolve the conflict.");
        }
    }

    private static int? FindMarker(ReadOnlySpan<byte> text, ReadOnlySpan<byte> marker)
    {
        for (var start = 0; text[start..].IndexOf(marker) is >= 0 and var found; start += found + marker.Length)
        {
            var at = start + found;
            if (text[..at] is [] or [.., (byte)'\n' or (byte)'\r']
                && text[(at + marker.Length)..] is [] or [(byte)' ' or (byte)'\r' or (byte)'\n', ..])
            {
                return at;
            }
        }

        return null;
    }

    /// <summary>What readers of flags and settings would take the bytes for; null if that is not text.</summary>
    private static byte[]? ToUtf8(byte[] file) =>
        TextFile.TextOf(file) is { } decoded && Encoding.UTF8.GetBytes(decoded) is var text && IsText(text) ? text : null;
}
