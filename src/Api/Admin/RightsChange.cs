using System.Buffers;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Gives and revokes the rights of a principal, with the safeguards that <c>qs access</c> and the dashboard share.</summary>
internal static class RightsChange
{
    /// <summary>The outcome of a revocation.</summary>
    /// <param name="Rule">What is left; null if nothing may be changed.</param>
    /// <param name="IsKept">True if another right includes a revoked one. Otherwise, a problem says what does not exist.</param>
    public sealed record Revoked(AccessRule? Rule, string? Problem = null, bool IsKept = false);

    /// <summary>Reads a scope as people write it, with spaces and letters of any language. An escape stays one. Null if it is invalid.</summary>
    public static AccessGrant? ParseScope(AccessRight right, string scope)
    {
        var escaped = string.Concat(Encoding.UTF8.GetBytes(scope).Select(
            letter => letter is > (byte)' ' and <= (byte)'~' ? $"{(char)letter}" : $"%{letter:X2}"));
        return AccessGrant.TryParse(right, escaped, out var grant) ? grant : null;
    }

    /// <summary>What <see cref="ParseScope"/> accepts.</summary>
    public static string FormOfScope(AccessRight right) =>
        $"the name of a keyspace{(right == AccessRight.Manage ? "" : ", or KEYSPACE/PREFIX with %25 for '%'")}";

    /// <summary>
    /// The first right whose prefix ends in a letter or digit, and why it needs a confirmation. A right that is stored needs none, so that
    /// a script can be repeated.
    /// </summary>
    public static (AccessGrant Grant, string Problem)? FindOpen(IEnumerable<AccessGrant> given, AccessRule? stored)
    {
        var open = given.ExceptBy(stored?.Grants.Select(grant => grant.Line) ?? [], grant => grant.Line).FirstOrDefault(
            grant => Rune.DecodeLastFromUtf8(grant.Prefix.Span, out var last, out _) == OperationStatus.Done && Rune.IsLetterOrDigit(last));
        return open is null
            ? null
            : (open, $"The right '{open.Line}' also covers longer names, such as '{open.Scope}0', so nothing was changed.");
    }

    public static AccessRule Grant(AccessRule rule, AccessRule more) => rule with
    {
        Grants = [.. rule.Grants.Concat(more.Grants).DistinctBy(grant => grant.Line)], Roles = [.. rule.Roles.Union(more.Roles)],
    };

    /// <summary>A right that the principal lacks is a problem, because the one that was meant would remain.</summary>
    public static Revoked Revoke(AccessPolicy policy, string name, AccessRule taken)
    {
        var rows = policy.Rows.ToDictionary();
        if (!rows.TryGetValue(AccessRows.PrincipalPrefix + name, out var rule))
        {
            return new(null, $"'{name}' does not exist. See qs access list.");
        }

        if (LinesOf(taken).Except(LinesOf(rule)).FirstOrDefault() is { } lacking)
        {
            return new(null, $"'{name}' was not given '{lacking}', so nothing was changed. "
                + $"It has: {string.Join(", ", LinesOf(rule).DefaultIfEmpty("no rights"))}.");
        }

        var left = rule with
        {
            Grants = [.. rule.Grants.ExceptBy(LinesOf(taken), grant => grant.Line)], Roles = [.. rule.Roles.Except(taken.Roles)],
        };
        return FindKept(name, taken, left, rows) is { } kept ? new(null, kept, IsKept: true) : new(left);
    }

    /// <summary>The rights and roles of a row, for people.</summary>
    public static IEnumerable<string> LinesOf(AccessRule rule) =>
        rule.Grants.Select(grant => grant.Line).Concat(rule.Roles.Select(role => $"role {role}"));

    /// <summary>Warnings, not errors: a role or keyspace may be created after the right for it.</summary>
    /// <param name="seesAllKeyspaces">False for a caller to whom a keyspace may be hidden.</param>
    public static async Task<List<string>> FindMissingAsync(
        IQuicksilverClient client, AccessRule rule, bool seesAllKeyspaces, CancellationToken cancellation)
    {
        List<string> warnings = [];
        foreach (var role in rule.Roles.Distinct())
        {
            var rows = client.Keyspace(AccessRows.Keyspace.Value);
            if (await rows.GetAsync(AccessRows.RolePrefix + role, ReadOptions.Linearizable, cancellation).ConfigureAwait(false) is null)
            {
                warnings.Add($"the role '{role}' does not exist, so it permits nothing yet. Correct the name, or create it with qs access role.");
            }
        }

        // A right to manage a keyspace is there to create it.
        var keyspaces = rule.Grants
            .Where(grant => seesAllKeyspaces && grant.Right is AccessRight.Read or AccessRight.Write or AccessRight.Evaluate)
            .Select(grant => grant.Pattern).Distinct()
            .Where(name => !name.Contains('*') && name != GuardPolicy.Keyspace.Value && name != ShardTable.Keyspace.Value
                && !rule.Grants.Any(grant => grant.Right == AccessRight.Manage && grant.IsFor(name)));
        foreach (var keyspace in keyspaces)
        {
            if (await client.Catalog.FindAsync(keyspace, ReadOptions.Linearizable, cancellation).ConfigureAwait(false) is null)
            {
                warnings.Add($"the keyspace '{keyspace}' does not exist, so the right for it permits nothing yet. "
                    + "Correct the name, or create it with qs keyspace create.");
            }
        }

        return warnings;
    }

    /// <summary>A narrower right may stay. One that includes all of a revoked right would make the revocation have no effect.</summary>
    private static string? FindKept(string name, AccessRule taken, AccessRule left, Dictionary<string, AccessRule> rows)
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
        return kept.FirstOrDefault();
    }
}
