using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Compares the total of a replacement's deletions with the job's own limits, and with the guard of the keyspace.</summary>
/// <param name="isHolding">Returns false once the puts have needed batches, or in a dry run would have.</param>
internal sealed class DeletionCheck(
    IKeyspace keyspace, ImportSettings settings, ImportTally tally, InputKeys input, Func<bool> isHolding, CancellationToken cancellation)
{
    private readonly DeleteGuard _guard = new(keyspace, settings.OverridesGuard, settings.HasAllRights, cancellation);
    private long _missing;
    private long _before;

    /// <summary>True if the guard could not be checked, so the hub must see as many deletions at once as possible.</summary>
    public bool IsLeftToHub { get; private set; }

    public bool ExceedsOwnLimit { get; private set; }

    /// <summary>If so, the puts are refused too. Their keys would count in the next run, which could then pass.</summary>
    /// <remarks>In binary fractions, 0.57 % of 10,000 keys would be less than 57.</remarks>
    public bool ExceedsOwnShare => ExceedsDefault || _missing * 100 > (decimal?)settings.MaxDeletePercent * _before;

    /// <summary>
    /// Invariant: a retry gets the same refusal. Batches are written before the count, and the retry finds their keys stored. So a
    /// replacement in batches is refused only if it would also be refused with its whole input stored.
    /// </summary>
    private bool ExceedsDefault => settings is { MaxDeletes: null, MaxDeletePercent: null, OverridesGuard: false }
        && (IsOneFolder || (DefaultDeleteLimit.IsExceeded(_missing, _before, input.Count)
            && (isHolding() || DefaultDeleteLimit.IsExceeded(_missing, input.Count + _missing, input.Count))));

    /// <summary>True if the input looks like the export of one prefix, which would delete the keys of all others.</summary>
    private bool IsOneFolder => input.MissingOutside > DefaultDeleteLimit.FewKeys;

    /// <summary>Keys that were added to the keyspace. The tally of a dry run counts rows that it does not write.</summary>
    public long Added => settings.IsDryRun ? 0 : tally[RowOutcome.Added];

    /// <summary>Adds deletions to the total. Throws <see cref="QuicksilverException"/> if that is too many.</summary>
    /// <param name="before">The keys among which they were found, without those that the import has added.</param>
    public async Task AddAsync(long missing, long before)
    {
        _missing += missing;
        _before += Math.Max(before, missing);
        if (missing == 0)
        {
            return;
        }

        if (ExceedsDefault)
        {
            ExceedsOwnLimit = true;
            var folder = IsOneFolder ? $"All its keys start with '{input.Folder}': to replace only such keys, give that as the prefix. " : "";
            throw Refuse(
                "which is more than the default limit permits",
                $"{folder}If the {settings.InputName} is complete, repeat it with {settings.NoLimitOption}");
        }

        if (FindExceededLimit() is { } limit)
        {
            ExceedsOwnLimit = true;
            var retry = ExceedsOwnShare && Added > 0
                ? $" Otherwise do not repeat it: the {Added} keys that it has added would count towards the share."
                : "";
            throw Refuse($"which is more than {limit} permits", $"If the {settings.InputName} is complete, raise that limit.{retry}");
        }

        var growth = Added - tally[RowOutcome.Deleted];
        var verdict = await _guard.JudgeAsync(new(_missing, _before, growth)).ConfigureAwait(false);
        var guard = $"the guard '{DeleteLimits.Word}' of keyspace '{keyspace.Name}'";
        if (verdict is GuardVerdict.Refused or GuardVerdict.OverrideRefused)
        {
            throw Refuse($"and {guard} refuses to delete so many", DeleteGuard.Advise(verdict, settings.OverrideOption));
        }

        if (verdict == GuardVerdict.Uncounted && _missing > Limits.MaxMutations)
        {
            throw Refuse(
                $"and {guard} permits only a share of all its keys, which the caller cannot count",
                "Give the caller the right to read the whole keyspace.", QuicksilverErrorCode.AccessDenied);
        }

        IsLeftToHub = verdict != GuardVerdict.Permitted;
    }

    private string? FindExceededLimit()
    {
        if (_missing > settings.MaxDeletes)
        {
            return $"{settings.MaxDeletesOption} of {settings.MaxDeletes}";
        }

        return ExceedsOwnShare
            ? string.Create(CultureInfo.InvariantCulture, $"{settings.MaxDeletePercentOption} of {settings.MaxDeletePercent}%")
            : null;
    }

    private QuicksilverException Refuse(string why, string advice, QuicksilverErrorCode code = QuicksilverErrorCode.GuardRefused)
    {
        var done = tally[RowOutcome.Deleted] == 0 ? "No key was deleted" : "The keys that another writer has just added stay";
        return new(code, $"The {settings.InputName} lacks {_missing} of {_before} keys, {why}. {done}. {advice}", WriteOutcome.NotCommitted);
    }
}
