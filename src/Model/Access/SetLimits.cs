namespace Quicksilver.Model;

/// <summary>The limits of a caller with several principals. Invariant: it may send all that any one of them may send.</summary>
internal static class SetLimits
{
    /// <summary>An expired principal lifts no limit, and one that cannot write does not lift that of writes.</summary>
    public static AccessRule Of(AccessPolicy policy, string[] members, LogTime now)
    {
        var rules = members.Where(name => policy.Of(name, now) != Principal.Nobody).Select(name => policy.FindRule(name)!).ToList();
        var writes = members.Where(name => !policy.Of(name, now).IsReadOnly).Select(name => policy.FindRule(name)!.MaxWrites).ToList();
        var calls = rules.Max(rule => rule.MaxCalls);
        if (rules.Exists(rule => rule.MaxCalls is null))
        {
            // A limit of its own counts the watches too, which the default has beside its requests.
            const int Both = AccessRule.DefaultMaxCalls + AccessRule.DefaultMaxWatches;
            calls = calls > AccessRule.DefaultMaxCalls ? Math.Max(calls.Value, Both) : null;
        }

        return new()
        {
            MaxCalls = calls, MaxWrites = writes.Contains(null) ? null : writes.Max(),
            Fresh = rules.Exists(rule => rule.Fresh is null) ? null : rules.Max(rule => rule.Fresh),
        };
    }
}
