using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Finds the rights to the writers' keyspace of a staged keyspace that their holders lack for that keyspace itself.</summary>
internal static class StagingRights
{
    private const int MaxNamed = 5;

    /// <summary>Holders by a pattern such as <c>shop.*</c>, which counts unless the copies inherit. For people; null for none.</summary>
    public static string? ByPattern(AccessPolicy policy, string staged) => Describe(policy, staged, isByName: false);

    /// <summary>Holders by a grant that ends in <c>.next</c>, which always counts. For people; null for none.</summary>
    public static string? ByName(AccessPolicy policy, string staged) => Describe(policy, staged, isByName: true);

    private static string? Describe(AccessPolicy policy, string staged, bool isByName)
    {
        var next = RolloutNames.Next(staged);
        var intended = new RightsTarget(staged) { Next = isByName ? null : next };
        List<string> holders =
        [
            .. from row in policy.Rows
               where row.Key.StartsWith(AccessPolicy.PrincipalPrefix, StringComparison.Ordinal)
               let name = row.Key[AccessPolicy.PrincipalPrefix.Length..]
               from grant in policy.GrantsOf(row.Value).Where(grant => IsGain(name, grant)).Take(1)
               select $"{name} ('{grant.Pattern}')",
        ];
        var more = holders.Count > MaxNamed ? $" and {holders.Count - MaxNamed} more" : "";
        return holders.Count == 0 ? null : string.Join(", ", holders.Take(MaxNamed)) + more;

        bool IsGain(string principal, AccessGrant grant) =>
            grant.IsFor(next) && (RolloutNames.AsNext(grant.Pattern) is not null) == isByName
            && !policy.OfPast(principal, LogTime.None).May(grant.Right, intended, grant.Prefix.Span);
    }
}
