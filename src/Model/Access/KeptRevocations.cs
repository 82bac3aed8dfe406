using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// What a restore to an earlier revision changes in the policies. Invariant: afterwards no one has a key or right that they lacked at the end of the
/// backup. Later additions are dropped with all other later writes: they may be the damage that is being undone.
/// </summary>
internal static class KeptRevocations
{
    /// <param name="restored">Rows at the restored revision.</param>
    /// <param name="latest">Rows at the end of the backup.</param>
    public static List<PolicyChange> Between(IReadOnlyDictionary<string, string> restored, IReadOnlyDictionary<string, string> latest)
    {
        var changes = latest.Where(row => RevocationRows.KeyIdOf(row.Key) is not null && !restored.ContainsKey(row.Key)).Select(row => new PolicyChange(row.Key, row.Value)).ToList();
        changes.AddRange(
            from row in latest
            where SignOutRows.Has(row.Key) && restored.GetValueOrDefault(row.Key) != row.Value
            select new PolicyChange(row.Key, row.Value));

        // These machines keep their certificates, and only their rows let the hub revoke them by name or with their credentials.
        changes.AddRange(
            from row in latest
            where MachineKey.Parse(row.Key) is not null && !restored.ContainsKey(row.Key)
            select new PolicyChange(row.Key, row.Value));
        changes.AddRange(StricterMode(restored, latest));
        foreach (var (key, value) in restored.Where(row => RevocationRows.KeyIdOf(row.Key) is null && !SignOutRows.Has(row.Key) && row.Key != CertificateRow.Key))
        {
            if (!latest.ContainsKey(key))
            {
                changes.Add(new(key, null));
            }
            else if (key.StartsWith(AccessRows.IssuerPrefix, StringComparison.Ordinal)
                || key.StartsWith(AccessRows.TrustPrefix, StringComparison.Ordinal))
            {
                changes.AddRange(NarrowTrust(key, restored, latest) is var trust && trust != value ? [new PolicyChange(key, trust)] : []);
            }
            else if (latest[key] != value && RuleOf(restored, key) is { } before && RuleOf(latest, key) is { } after
                && Narrow(before, after, restored, latest) is var narrowed && narrowed != before.ToString())
            {
                changes.Add(new(key, narrowed));
            }
        }

        return [.. changes.OrderBy(change => change.Key, StringComparer.Ordinal)];
    }

    /// <summary>
    /// The latest rows, with their new expiries in the log time of the restored hub. An expiry includes the offset of the corrections of
    /// the hub's time, and a restore drops the corrections after its revision.
    /// </summary>
    public static IReadOnlyDictionary<string, string> InTimeOf(
        IReadOnlyDictionary<string, string> restored, TimeCorrections restoredTimes,
        IReadOnlyDictionary<string, string> latest, TimeCorrections latestTimes)
    {
        var converted = new Dictionary<string, string>(latest);
        foreach (var key in latest.Keys.Where(_ => latestTimes.Offset != restoredTimes.Offset))
        {
            if (RuleOf(latest, key) is { } rule && rule.Expires != LogTime.None && rule.Expires != RuleOf(restored, key)?.Expires)
            {
                converted[key] = (rule with { Expires = restoredTimes.ToLog(latestTimes.ToWall(rule.Expires)) }).ToString();
            }
        }

        return converted;
    }

    /// <summary>The names of the principals that were added after the restored revision, or have got a key or a secret since.</summary>
    public static List<string> FindLockedOut(IReadOnlyDictionary<string, string> restored, IReadOnlyDictionary<string, string> latest) =>
    [
        .. from key in latest.Keys.Order(StringComparer.Ordinal)
           where key.StartsWith(AccessRows.PrincipalPrefix, StringComparison.Ordinal)
           let before = RuleOf(restored, key)
           where RuleOf(latest, key) is { } after && (before is null || !after.Keys.All(before.Keys.Contains))
           select key[AccessRows.PrincipalPrefix.Length..],
    ];

    /// <summary>Null if there is no such row, or it is not a policy.</summary>
    public static AccessRule? RuleOf(IReadOnlyDictionary<string, string> rows, string key) =>
        rows.TryGetValue(key, out var value) && AccessRule.TryParse(Encoding.Latin1.GetBytes(value), out var rule, out _) ? rule : null;

    /// <summary>The row of an issuer or of trust rules; null if nothing is left of it.</summary>
    private static string? NarrowTrust(string key, IReadOnlyDictionary<string, string> restored, IReadOnlyDictionary<string, string> latest)
    {
        var (had, has) = (Encoding.Latin1.GetBytes(restored[key]), Encoding.Latin1.GetBytes(latest[key]));
        if (key.StartsWith(AccessRows.IssuerPrefix, StringComparison.Ordinal))
        {
            return Issuer.Read(has) is { } later ? Issuer.Read(had)?.NarrowedBy(later)?.ToString() : null;
        }

        return TrustRule.Intersect(TrustRule.ReadAll(had) ?? [], TrustRule.ReadAll(has) ?? []) is [_, ..] rules
            ? TrustRule.RowOf(rules)
            : null;
    }

    private static string Narrow(AccessRule before, AccessRule after, IReadOnlyDictionary<string, string> restored, IReadOnlyDictionary<string, string> latest)
    {
        // Roles that it keeps are narrowed in their own rows. A right may have moved into a role, or out of one.
        var had = before.Grants.Concat(GrantsOf(before.Roles.Except(after.Roles), restored)).ToList();
        var has = after.Grants.Concat(GrantsOf(after.Roles, latest)).ToList();
        return (before.WithKeysAndExpiryOf(after) with
        {
            Roles = [.. before.Roles.Where(after.Roles.Contains)], Grants = AccessGrant.Intersect(had, has),
        }).ToString();
    }

    private static IEnumerable<AccessGrant> GrantsOf(IEnumerable<string> roles, IReadOnlyDictionary<string, string> rows) =>
        roles.SelectMany(role => RuleOf(rows, AccessRows.RolePrefix + role)?.Grants ?? []);

    /// <summary>The principal of the regions comes with the mode, because no region could replicate without it.</summary>
    private static IEnumerable<PolicyChange> StricterMode(IReadOnlyDictionary<string, string> restored, IReadOnlyDictionary<string, string> latest)
    {
        const string Regions = AccessRows.PrincipalPrefix + CertificateRow.Regions;
        var before = CertificateRow.Read(restored.GetValueOrDefault(CertificateRow.Key)) ?? CertificateMode.All;
        if (CertificateRow.Read(latest.GetValueOrDefault(CertificateRow.Key)) > before)
        {
            yield return new(CertificateRow.Key, latest[CertificateRow.Key]);
            if (!restored.ContainsKey(Regions) && RuleOf(latest, Regions) is { } rule)
            {
                yield return new(Regions, (rule with { Keys = [] }).ToString());
            }
        }
    }
}
