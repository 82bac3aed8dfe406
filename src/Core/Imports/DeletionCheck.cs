using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Compares the total of an import's deletions with the job's own limits, or with the default limit.</summary>
internal sealed class DeletionCheck(ImportSettings settings, InputKeys input)
{
    private long _missing;
    private long _before;

    /// <summary>True if the input looks like the export of one prefix, which would delete the keys of all others.</summary>
    private bool IsOneFolder => input.MissingOutside > DefaultDeleteLimit.FewKeys;

    /// <summary>Adds deletions to the total. Returns the refusal if that is too many.</summary>
    /// <param name="before">The keys among which they were found.</param>
    /// <param name="after">The keys that the list will have.</param>
    public QuicksilverException? Add(long missing, long before, long after)
    {
        (_missing, _before) = (_missing + missing, _before + Math.Max(before, missing));
        var ifComplete = settings.IsReplacement ? $"If the {settings.InputName} is complete" : "If that is meant";
        if (settings.HasDefaultLimit && (IsOneFolder || DefaultDeleteLimit.IsExceeded(_missing, _before, after)))
        {
            var folder = IsOneFolder ? $"All its keys start with '{input.Folder}': to replace only such keys, give that as the prefix. " : "";
            return Refuse("the default limit", $"{folder}{ifComplete}, repeat it with {settings.NoLimitOption}");
        }

        return FindExceededLimit() is { } limit ? Refuse(limit, $"{ifComplete}, raise that limit.") : null;
    }

    /// <summary>For expired rows that exceed the job's number, or need a share of a prefix that the caller may not list.</summary>
    public QuicksilverException RefuseUncounted(long deleted) => new(
        QuicksilverErrorCode.GuardRefused,
        $"The {settings.InputName} has expired records for {deleted} {(deleted == 1 ? "key" : "keys")}" + (deleted > settings.MaxDeletes
            ? $", which is more than {settings.MaxDeletesOption} of {settings.MaxDeletes} permits. Nothing was changed. "
                + "If that is meant, raise that limit."
            : ". The limit on deletions is a share of all keys of the prefix, which the caller may not read. Nothing was changed. "
                + "Give a --prefix that the caller may read, or only a number as the limit, "
                + $"as in {settings.MaxDeletesOption} {deleted}"),
        WriteOutcome.NotCommitted);

    private string? FindExceededLimit()
    {
        if (_missing > settings.MaxDeletes)
        {
            return $"{settings.MaxDeletesOption} of {settings.MaxDeletes}";
        }

        // In binary fractions, 0.57 % of 10,000 keys would be less than 57.
        return _missing * 100 > (decimal?)settings.MaxDeletePercent * _before
            ? string.Create(CultureInfo.InvariantCulture, $"{settings.MaxDeletePercentOption} of {settings.MaxDeletePercent}%")
            : null;
    }

    private QuicksilverException Refuse(string limit, string advice) => new(
        QuicksilverErrorCode.GuardRefused,
        $"The {settings.InputName} {(settings.IsReplacement ? "lacks" : "has expired records for")} {_missing} of {_before} keys, "
        + $"which is more than {limit} permits. Nothing was changed. {advice}",
        WriteOutcome.NotCommitted);
}
