using System.Text;
using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>
/// Reads the files that people write: in UTF-8, or in the encoding that a byte-order mark names, with any line ends.
/// No message has text of the file, which may be secret.
/// </summary>
internal static class TextFile
{
    /// <summary>What stands for bytes that are not valid in the encoding of the file.</summary>
    public const char Undecodable = '\uFFFD';

    public const int MaxBytes = 16 << 20;

    /// <summary>What a file with zero bytes is. They are valid UTF-8, so no decoder rejects them.</summary>
    public const string NotText = "binary, or UTF-16 without a byte-order mark";

    /// <summary>Throws <see cref="DecoderFallbackException"/>, and has no preamble.</summary>
    public static readonly UTF8Encoding StrictUtf8 = new(false, true);

    /// <summary>JSON as .NET's configuration and editors take it.</summary>
    public static JsonDocumentOptions JsonOptions => new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>
    /// The text, with <c>\n</c> between lines and no blanks at their ends. Throws <see cref="IOException"/>, <see cref="UnauthorizedAccessException"/>, or
    /// <see cref="FormatException"/> without the name of the file.
    /// </summary>
    /// <param name="isStrict">False for a format whose data is ASCII, so that only a comment can be <see cref="Undecodable"/>.</param>
    /// <param name="keepsBlanks">True for a format in which blanks at the end of a line can be data.</param>
    /// <param name="open">Null opens the file with the rights of the process.</param>
    public static string Read(string path, bool isStrict, bool keepsBlanks = false, Func<string, FileStream>? open = null) =>
        Decode(ReadBytes(path, open ?? File.OpenRead), isStrict, keepsBlanks);

    /// <summary>As <see cref="Read"/>, for the bytes of a file.</summary>
    public static string Decode(byte[] bytes, bool isStrict, bool keepsBlanks = false)
    {
        var encoding = MarkedEncodingOf(bytes) ?? StrictUtf8;
        var markBytes = encoding.Preamble.Length;
        if (markBytes == 0 && Array.IndexOf(bytes, (byte)0) is >= 0 and var zero && (isStrict || zero < sizeof(char)))
        {
            throw new FormatException($"it is {NotText}. Save the file as UTF-8.");
        }

        try
        {
            return Tidy(encoding.GetString(bytes.AsSpan(markBytes)), keepsBlanks);
        }
        catch (DecoderFallbackException e)
        {
            var text = Tidy(Encoding.GetEncoding(encoding.CodePage).GetString(bytes.AsSpan(markBytes)), keepsBlanks);
            return isStrict
                ? throw new FormatException($"line {LineAt(text, text.IndexOf(Undecodable))} is not valid {encoding.WebName.ToUpperInvariant()}. Save the file as UTF-8.", e)
                : text;
        }
    }

    /// <summary>As <see cref="Read"/>; a <see cref="FormatException"/>, also one of <paramref name="parse"/>, names the file.</summary>
    public static T Parse<T>(string path, bool isStrict, Func<string, T> parse, bool keepsBlanks = false, Func<string, FileStream>? open = null)
    {
        try
        {
            return parse(Read(path, isStrict, keepsBlanks, open));
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            throw new FormatException($"Cannot use '{path}': {(e is JsonException json ? Describe(json) : e.Message)}", e);
        }
    }

    /// <summary>
    /// A stored value as text, with its line ends as they are: it can be a file as an editor saved it. Null if it is not text.
    /// </summary>
    public static string? TextOf(ReadOnlySpan<byte> value)
    {
        try
        {
            return StoredEncodingOf(value) is var (encoding, markBytes) ? (encoding ?? StrictUtf8).GetString(value[markBytes..]) : null;
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    /// <summary>The line, from 1, of an offset in a text.</summary>
    public static int LineAt(string text, int offset) => text.AsSpan(0, Math.Max(offset, 0)).Count('\n') + 1;

    /// <summary>What is wrong with a JSON text, and in which line.</summary>
    public static string Describe(JsonException e)
    {
        var said = e.Message.Split(" LineNumber: ")[0];

        // This message of the library quotes the rest of the file.
        var problem = said.Contains("invalid JSON literal", StringComparison.Ordinal) ? "a text needs double quotes."
            : said.Contains("escapable character", StringComparison.Ordinal) ? @"a backslash in a text is written as \\."
            : said.Contains("does not contain any JSON tokens", StringComparison.Ordinal) ? "the file is empty."
            : said.Contains("is invalid after a value", StringComparison.Ordinal) ? "a comma or a closing bracket is missing in this line or before it."
            : said.StartsWith("'0xE2' is an invalid start", StringComparison.Ordinal) ? "replace typographic quotes and dashes by plain ones."
            : said;
        return $"not valid JSON{(e.LineNumber is { } line ? $" in line {line + 1}" : "")}: {problem}";
    }

    /// <summary>
    /// The encoding that a byte-order mark names, which is its preamble; null without a mark. Unlike that of a <see cref="StreamReader"/>,
    /// it throws <see cref="DecoderFallbackException"/>.
    /// </summary>
    public static Encoding? MarkedEncodingOf(ReadOnlySpan<byte> head)
    {
        const int MaxMarkBytes = 4;
        using var start = new MemoryStream(head[..Math.Min(head.Length, MaxMarkBytes)].ToArray());
        using var reader = new StreamReader(start, Encoding.Latin1, detectEncodingFromByteOrderMarks: true, MaxMarkBytes);
        _ = reader.Peek();
        return reader.CurrentEncoding == Encoding.Latin1
            ? null
            : Encoding.GetEncoding(reader.CurrentEncoding.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
    }

    /// <summary>
    /// Null in the pair for UTF-8, and no pair for what is not text. Without a mark the zeros tell (RFC 4627, 3).
    /// Invariant: this never changes, because it decides what stored flags and settings mean.
    /// </summary>
    private static (Encoding? Encoding, int MarkBytes)? StoredEncodingOf(ReadOnlySpan<byte> head) => head switch
    {
        [0xEF, 0xBB, 0xBF, ..] => (null, 3),
        [0xFF, 0xFE, 0, 0, ..] => (new UTF32Encoding(false, false, true), 4),
        [0, 0, 0xFE, 0xFF, ..] => (new UTF32Encoding(true, false, true), 4),
        [0xFF, 0xFE, ..] => (new UnicodeEncoding(false, false, true), 2),
        [0xFE, 0xFF, ..] => (new UnicodeEncoding(true, false, true), 2),
        [not 0, 0, 0, 0, ..] => (new UTF32Encoding(false, false, true), 0),
        [0, 0, 0, not 0, ..] => (new UTF32Encoding(true, false, true), 0),
        [not 0, 0, not 0, 0, ..] => (new UnicodeEncoding(false, false, true), 0),
        [0, not 0, 0, not 0, ..] => (new UnicodeEncoding(true, false, true), 0),
        _ => head.Contains((byte)0) ? null : (null, 0),
    };

    /// <summary>To the end, whatever the length is said to be: it may be a pipe.</summary>
    private static byte[] ReadBytes(string path, Func<string, FileStream> open)
    {
        // The runtime reports a directory as a lack of rights.
        using var file = Directory.Exists(path) ? throw new IOException($"'{path}' is a directory, not a file.") : open(path);
        using var all = new MemoryStream();
        var buffer = new byte[4096];
        for (int read; (read = file.Read(buffer)) > 0;)
        {
            all.Write(buffer, 0, read);
            if (all.Length > MaxBytes)
            {
                throw new FormatException($"it is longer than {MaxBytes >> 20} MiB.");
            }
        }

        return all.ToArray();
    }

    /// <summary>Joined files have a mark at the start of each part, and Windows' <c>copy</c> ends them with Ctrl-Z.</summary>
    private static string Tidy(string text, bool keepsBlanks) => string.Join(
        '\n', text.TrimEnd('\u001A').Replace("\r\n", "\n", StringComparison.Ordinal).Split('\n', '\r')
            .Select(line => (keepsBlanks ? line : line.TrimEnd()).TrimStart('\uFEFF')));
}
