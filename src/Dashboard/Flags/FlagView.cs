using Quicksilver.FeatureManagement;

namespace Quicksilver.Dashboard;

/// <summary>What the page shows of one version of a flag.</summary>
/// <param name="IsOn">Its switch, also if it is invalid; null if it cannot be read at all.</param>
/// <param name="Problem">Why it is invalid, as a sentence; else null.</param>
/// <param name="Description">The start of what its author wrote about it.</param>
/// <param name="Sentences">Who has it now, when that changes, and who gets which variant.</param>
/// <param name="Percent">Of all users; null if it cannot be read.</param>
internal sealed record FlagView(
    bool? IsOn, bool CanSwitchOff, string? Problem, IReadOnlyList<string> Warnings, string? Description,
    IReadOnlyList<string> Sentences, double? Percent)
{
    private const int MaxDescriptionLength = 200;

    /// <summary>As <see cref="IsFlag"/>.</summary>
    public bool IsDefinition { get; private init; }

    public bool IsSegment { get; private init; }

    /// <inheritdoc cref="FlagDescription.IsForSome"/>
    public bool IsForSome { get; private init; }

    /// <inheritdoc cref="FlagDescription.IsForAll"/>
    public bool IsForAll { get; private init; }

    /// <summary>False for a value that was not meant as a flag, and for broken JSON.</summary>
    public static bool IsFlag(Flag flag) => flag.Document is { } document && ForeignObject.FindFault(flag.Name, document) is null;

    /// <param name="text">What the flag was read from.</param>
    public static FlagView Of(Flag flag, string? text, DateTimeOffset now, TimeZoneInfo zone)
    {
        var form = flag.Form;
        var words = FlagDescription.Of(flag, now, zone);
        var isValid = flag.Problem is null;
        return new(
            form is null || flag.IsSegment || (!isValid && !form.Enabled) ? null : form.Enabled,
            !flag.IsSegment && (form is not null || FlagDocument.BeginsAsJson(text ?? "")),
            isValid ? null : $"{char.ToUpperInvariant(flag.Problem![0])}{flag.Problem[1..]}.",
            flag.Warnings,
            form?.Description is { Length: > MaxDescriptionLength } whole ? $"{whole[..MaxDescriptionLength]} …" : form?.Description,
            isValid ? [.. words.Later.Prepend(words.Now).Append(words.Variants).OfType<string>()] : [],
            flag.IsSegment ? null : form?.Audience.Percent)
        {
            IsDefinition = IsFlag(flag), IsSegment = flag.IsSegment, IsForSome = words.IsForSome, IsForAll = words.IsForAll,
        };
    }
}

/// <summary>The time zone of a browser.</summary>
/// <param name="Name">As <c>Europe/Berlin</c>.</param>
/// <param name="OffsetMinutes">From UTC, now. It is used if this machine does not know the name.</param>
internal sealed record ViewerZone(string Name, int OffsetMinutes)
{
    private const int MaxOffsetMinutes = 14 * 60;

    /// <summary>UTC for null.</summary>
    public static TimeZoneInfo Find(ViewerZone? zone)
    {
        if (zone is null)
        {
            return TimeZoneInfo.Utc;
        }

        // The name becomes the path of a file.
        var isName = zone.Name.Length is > 0 and <= 64 && char.IsAsciiLetter(zone.Name[0])
            && zone.Name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '/' or '_' or '-' or '+');
        if (isName && TimeZoneInfo.TryFindSystemTimeZoneById(zone.Name, out var known))
        {
            return known;
        }

        var offset = TimeSpan.FromMinutes(Math.Clamp(zone.OffsetMinutes, -MaxOffsetMinutes, MaxOffsetMinutes));
        return TimeZoneInfo.CreateCustomTimeZone("viewer", offset, null, null);
    }
}
