using Quicksilver.Cli.Import;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>
/// Checks a plan against its limit on deletions, and against the guards that the caller may learn. The hub decides on guards,
/// but only after the pull request is merged.
/// </summary>
internal static class PlanGuards
{
    /// <summary>A sentence that says which limit the deletions exceed; null if they exceed none.</summary>
    public static string? CheckDeletions(ApplyPlan plan, MaxDelete limit, bool overrides)
    {
        var deletes = plan.Count(ApplyAction.Delete);
        var after = plan.Unchanged + plan.Steps.Count(step => step.Value is not null);
        var before = after + deletes - plan.Count(ApplyAction.Create);

        // Input without keys has needed --allow-empty, which confirms its deletions.
        var (name, isExceeded) = limit == default
            ? ("the default limit", !overrides && after > 0 && DefaultDeleteLimit.IsExceeded(deletes, before, after))
            : (MaxDelete.Option, deletes > limit.Keys || deletes * 100 > (decimal?)limit.Percent * before);
        return isExceeded ? $"the input lacks {deletes} of {before} keys, which is more than {name} permits." : null;
    }

    /// <summary>One sentence for each violation.</summary>
    /// <param name="list">It has all changes of the plan.</param>
    public static async Task<List<string>> CheckAsync(Invocation run, IKeyspace keyspace, ApplyPlan plan, ListWriter list, bool overrides)
    {
        var violations = overrides ? [] : await CheckValuesAsync(run, keyspace, plan);
        try
        {
            await list.CheckAsync();
        }
        catch (QuicksilverException e) when (e.Reasons.HasFlag(ErrorReasons.DeletesGuard))
        {
            violations.Add($"the guard 'deletes' rejects the deletion of {English.Count(list.Deletions, "key")}.");
        }

        if (list.IsGuardUnchecked && !overrides)
        {
            run.Warn("these credentials cannot check the guard on deletes, so only the hub checks it.");
        }

        return violations;
    }

    private static async Task<List<string>> CheckValuesAsync(Invocation run, IKeyspace keyspace, ApplyPlan plan)
    {
        const string IfHidden = "only the hub checks them";
        if (!plan.Writes.Any() || GuardRule.OfStored((await StoredGuards.ReadAsync(run, keyspace.Name, IfHidden)).Span) is not { } rule)
        {
            return [];
        }

        var violations = new List<string>();
        foreach (var step in plan.Writes)
        {
            if (step.Value is { } value && StoredGuards.Judge(rule, value, step.Stored?.Length) is { } breach)
            {
                violations.Add($"the guard '{GuardRule.WordOf(breach.Kind)}' rejects '{step.Key}': its value {breach.Text}.");
            }
        }

        return violations;
    }
}
