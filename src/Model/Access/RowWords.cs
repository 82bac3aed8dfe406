using System.Text;

namespace Quicksilver.Model;

/// <summary>The form of the rows of issuers and trust rules: lines of words, with escapes for all but printable ASCII.</summary>
internal static class RowWords
{
    public static string Escape(string text) => AccessGrant.Escape(Encoding.UTF8.GetBytes(text));

    /// <summary>Null for a row that is too large, or has an empty word or a wrong escape.</summary>
    public static List<string[]>? Read(ReadOnlySpan<byte> row)
    {
        if (row.Length > AccessRule.MaxBytes || row.Count((byte)'\n') > AccessRule.MaxLines)
        {
            return null;
        }

        var lines = new List<string[]>();
        foreach (var line in Encoding.Latin1.GetString(row).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var words = Array.ConvertAll(line.Split(' '), word => AccessGrant.Unescape(word));
            if (Array.Exists(words, word => word is null or []))
            {
                return null;
            }

            lines.Add(Array.ConvertAll(words, word => Encoding.UTF8.GetString(word!)));
        }

        return lines;
    }
}
