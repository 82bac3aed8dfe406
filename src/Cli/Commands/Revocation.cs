using Quicksilver.Cli.Trust;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs access revoke</c>. A right that the principal lacks is an error, because the one that was meant would remain.</summary>
internal static class Revocation
{
    public static async Task<int> RunAsync(Invocation run, string name, AccessRule taken)
    {
        if (taken is { Grants.Count: 0, Roles.Count: 0 })
        {
            throw new ArgumentException("Name the rights to take away. To remove the principal, use qs access remove.");
        }

        var key = AccessRows.PrincipalPrefix + name;
        string? problem = null;
        var result = await TrustRows.ChangeAsync(run, policy =>
        {
            var rows = policy.Rows.ToDictionary();
            if (!rows.TryGetValue(key, out var rule) || LinesOf(taken).Except(LinesOf(rule)).Any())
            {
                problem = rule is null ? $"'{name}' does not exist. See qs access list."
                    : $"'{name}' was not given '{LinesOf(taken).Except(LinesOf(rule)).First()}', so nothing was changed. "
                        + $"It has: {string.Join(", ", LinesOf(rule).DefaultIfEmpty("no rights"))}.";
                return [];
            }

            rule = rule with
            {
                Grants = [.. rule.Grants.ExceptBy(LinesOf(taken), grant => grant.Line)], Roles = [.. rule.Roles.Except(taken.Roles)],
            };
            ThrowIfKept(name, taken, rule, rows);
            return [new(key, rule.ToString())];
        });
        if (result is not { } done)
        {
            return Removal.NotFound(run, problem!);
        }

        return await Removal.ReportAccessAsync(run, done, $"changed {name}");
    }

    /// <summary>A narrower right may stay. One that includes all of a revoked right would make the command have no effect.</summary>
    private static void ThrowIfKept(string name, AccessRule taken, AccessRule left, Dictionary<string, AccessRule> rows)
    {
        var sources = left.Grants.Select(grant => (Grant: grant, Line: grant.Line)).Concat(
            from role in left.Roles
            from grant in rows.GetValueOrDefault(AccessRows.RolePrefix + role)?.Grants ?? []
            select (Grant: grant, Line: $"role {role}"));
        var kept =
            from grant in taken.Grants
            from source in sources
            where AccessGrant.Intersect([grant], [source.Grant]).Contains(grant)
            select $"'{name}' would keep the right '{grant.Line}' through '{source.Line}', so nothing was changed. "
                + "Revoke that too, or name all rights that are to stay with qs access set.";
        if (kept.FirstOrDefault() is { } problem)
        {
            throw new InvalidDataException(problem);
        }
    }

    private static IEnumerable<string> LinesOf(AccessRule rule) =>
        rule.Grants.Select(grant => grant.Line).Concat(rule.Roles.Select(role => $"role {role}"));
}
