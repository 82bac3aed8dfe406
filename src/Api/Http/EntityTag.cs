using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// The <c>ETag</c> of a value: <c>"17"</c>, the revision that last changed its key. A restored hub gives revisions out again, so its tags also name its
/// history: <c>"17-HISTORY"</c>.
/// </summary>
/// <param name="History">That of a restored hub, or <see cref="HistoryId.Original"/>.</param>
internal readonly record struct EntityTag(Revision Revision, HistoryId History)
{
    private const int HalfDigits = HistoryId.SizeBytes;

    /// <summary>What Apache and Caddy add to the tag of a response that they compress.</summary>
    private static readonly string[] Codings = ["-gzip", "-br", "-zstd", "-deflate"];

    public static EntityTag Of(Revision revision, HistoryId history) => new(revision, history.IsRestored ? history : HistoryId.Original);

    public static EntityTag Of(Entry entry) => Of(entry.Revision, entry.History);

    /// <summary>Null if the text is not a tag of this API. A weak one counts as the strong one: proxies that compress make tags weak.</summary>
    public static EntityTag? Parse(ReadOnlySpan<char> text)
    {
        text = text.Trim();
        if ((text.StartsWith("W/") ? text[2..] : text) is not ['"', .. var content, '"'])
        {
            return null;
        }

        foreach (var coding in Codings)
        {
            content = content.EndsWith(coding) ? content[..^coding.Length] : content;
        }

        var dash = content.IndexOf('-');
        return long.TryParse(dash < 0 ? content : content[..dash], NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            && (dash < 0 ? HistoryId.Original : ParseHistory(content[(dash + 1)..])) is { } history
            ? new(new(revision), history)
            : null;
    }

    private static HistoryId? ParseHistory(ReadOnlySpan<char> digits) => digits.Length == 2 * HalfDigits
        && ulong.TryParse(digits[..HalfDigits], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var high)
        && ulong.TryParse(digits[HalfDigits..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var low)
        && new HistoryId(high, low) is { IsRestored: true } history
            ? history
            : null;

    /// <summary>Whether the list of <c>If-Match</c> or <c>If-None-Match</c> has this tag, or is <c>*</c>.</summary>
    public bool IsIn(string tags)
    {
        var own = this;
        return tags.Split(',').Any(tag => tag.Trim() == "*" || Parse(tag) == own);
    }

    public override string ToString() => History.IsRestored ? $"\"{Revision.Value}-{History}\"" : $"\"{Revision.Value}\"";
}
