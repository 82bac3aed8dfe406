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
        List<AccessGrant> remaining = [];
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
            remaining = [.. rule.Grants, .. rule.Roles.SelectMany(role => rows.GetValueOrDefault(AccessRows.RolePrefix + role)?.Grants ?? [])];
            return [new(key, rule.ToString())];
        });
        if (result is not { } done)
        {
            return Removal.NotFound(run, problem!);
        }

        foreach (var grant in AccessGrant.Intersect([.. taken.Grants], remaining))
        {
            run.Warn(run.ForErrors(
                plain: $"'{name}' still has the right '{grant.Line}', because another right or a role includes it. See 'qs access list'.",
                released: $"'{name}' still has '{grant.Line}' by another of its rights or by a role. See qs access list."));
        }

        return await Removal.ReportAccessAsync(run, done, $"changed {name}");
    }

    private static IEnumerable<string> LinesOf(AccessRule rule) =>
        rule.Grants.Select(grant => grant.Line).Concat(rule.Roles.Select(role => $"role {role}"));
}
