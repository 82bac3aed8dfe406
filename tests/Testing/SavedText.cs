using System.Text;

namespace Quicksilver.Testing;

/// <summary>A text as editors, shells and Windows save it.</summary>
public static class SavedText
{
    /// <summary>Writes the file in one form after the other, and yields the name of each. An existing file keeps its mode.</summary>
    public static IEnumerable<string> WriteEach(string path, string text)
    {
        var crlf = text.ReplaceLineEndings("\r\n");
        foreach (var (name, content, encoding) in new (string, string, Encoding)[]
        {
            ("UTF-8 with a mark", crlf, new UTF8Encoding(true)),
            ("UTF-16", crlf, new UnicodeEncoding(false, true)),
            ("UTF-16, big-endian", text, new UnicodeEncoding(true, true)),
            ("UTF-32", text, new UTF32Encoding(false, true)),
            ("CR", text.ReplaceLineEndings("\r"), new UTF8Encoding(false)),
            ("blanks", $"\n{text.ReplaceLineEndings(" \t\u00A0\r\n")}\n\n", new UTF8Encoding(false)),
            ("no last line end", text.TrimEnd(), new UTF8Encoding(false)),
            ("Ctrl-Z", crlf + '\u001A', new UTF8Encoding(false)),
        })
        {
            File.WriteAllBytes(path, [.. encoding.Preamble, .. encoding.GetBytes(content)]);
            yield return name;
        }
    }
}
