using System.Globalization;

namespace Quicksilver.Cli.Wording;

/// <summary>Counts and lists for the messages of <c>qs</c>.</summary>
internal static class English
{
    /// <summary>Returns "1 key" or "1,200 keys".</summary>
    /// <param name="plural">By default the singular with an "s". Both may include a verb: "key is", "keys are".</param>
    public static string Count(long count, string singular, string? plural = null) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {(count == 1 ? singular : plural ?? singular + "s")}");

    /// <summary>Returns "a, b and c" of the parts whose count is not zero; an empty text if there is none.</summary>
    public static string ListNonZero(params (long Count, string Text)[] parts)
    {
        string[] texts = [.. parts.Where(part => part.Count > 0).Select(part => part.Text)];
        return texts.Length < 2 ? string.Concat(texts) : $"{string.Join(", ", texts[..^1])} and {texts[^1]}";
    }

    /// <summary>Adds a capital letter and a full stop to a text that is not empty.</summary>
    public static string Sentence(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..]}.";
}
