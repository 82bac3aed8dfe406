using System.CommandLine;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Trust;

/// <summary><c>qs access trust|distrust</c></summary>
internal static class TrustCommands
{
    /// <summary>At many issuers a user can change these, or another user can get them later.</summary>
    private static readonly string[] s_changeable = ["email", "name", "nickname", "preferred_username", "unique_name", "upn", "actor"];

    public static Command Trust(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (principal, issuer, claims) = (AccessCommands.PrincipalArgument(), IssuerOption(), ClaimOption());
        claims.Required = true;
        var changeable = new Option<bool>("--allow-changeable") { Description = "Confirm a claim such as email or name, which users of your issuer cannot choose" };
        var verb = new Verb(
            "trust", Needs.ChangeAccess, "Lets tokens with some claims stand for a principal, which is added if it does not exist",
            "qs access trust checkout --issuer k8s-eu --claim sub=system:serviceaccount:shop:checkout") { principal, issuer, claims, changeable };
        return add(verb, async (parsed, run) =>
        {
            var name = AccessCommands.Check(parsed.GetRequiredValue(principal));
            var rule = RuleOf(parsed.GetRequiredValue(issuer), parsed.GetRequiredValue(claims));
            Check(run, rule, parsed.GetValue(changeable));
            var (isNew, url) = (false, "");
            var result = await TrustRows.ChangeAsync(run, policy =>
            {
                if (!policy.Trust.Issuers.TryGetValue(rule.Issuer, out var known))
                {
                    throw new FormatException($"There is no issuer '{rule.Issuer}'. Add it with qs access issuer add.");
                }

                if (SharedIssuer.OpenedBy(rule, known.Url) is { } shared)
                {
                    throw new FormatException($"This rule would trust {shared.Everybody}, so nothing was changed. Add --claim {shared.Example}");
                }

                // Rules that an earlier version has left behind were those of another principal of this name.
                (isNew, url) = (policy.FindRule(name) is null, known.Url);
                return isNew
                    ? [new(AccessRows.PrincipalPrefix + name, ""), TrustRows.RulesOf(name, [rule])]
                    : [TrustRows.RulesOf(name, policy.Trust.RulesOf(name).Append(rule).DistinctBy(one => one.ToString()))];
            });
            if (GitHubRules.WarningOf(url, rule) is { } warning)
            {
                run.Warn(warning);
            }

            var rights = isNew ? $" (new, without rights: see 'qs access grant {name}')" : "";
            return run.Report(result!.Value, $"added a trust rule to {name}{rights}");
        });
    }

    public static Command Distrust(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var (principal, issuer, claims) = (AccessCommands.PrincipalArgument(), IssuerOption(), ClaimOption());
        var exact = new Option<bool>("--exact") { Description = "Remove only the rule that has no other claims than these" };
        var verb = new Verb(
            "distrust", Needs.ChangeAccess, "Removes the trust rules of a principal that have these claims, or all for the issuer",
            "qs access distrust checkout --issuer k8s-eu") { principal, issuer, claims, exact };
        return add(verb, async (parsed, run) =>
        {
            var (name, from) = (AccessCommands.Check(parsed.GetRequiredValue(principal)), parsed.GetRequiredValue(issuer));
            var named = parsed.GetValue(claims) is [_, ..] given ? RuleOf(from, given).Claims : [];
            bool IsMeant(TrustRule rule) =>
                rule.Issuer == from && named.All(rule.Claims.Contains) && (!parsed.GetValue(exact) || rule.Claims.Count == named.Count);
            var result = await TrustRows.ChangeAsync(
                run, policy => policy.Trust.RulesOf(name) is var rules && rules.Any(IsMeant)
                    ? [TrustRows.RulesOf(name, rules.Where(rule => !IsMeant(rule)))]
                    : []);
            return result is { } done
                ? await Removal.ReportAccessAsync(run, done, $"removed trust rules of {name}")
                : Removal.NotFound(run, $"'{name}' has no such trust rule, so nothing was removed. See qs access list.");
        });
    }

    /// <summary>Before a principal is removed or added: a later one of the same name must not inherit its rules.</summary>
    public static async Task ForgetAsync(Invocation run, string principal)
    {
        try
        {
            await run.Client.Keyspace(AccessPolicy.Keyspace.Value)
                .DeleteAsync(AccessRows.TrustPrefix + principal, new() { SkipUnchanged = true }, run.Cancellation);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
        {
            // There are no rules.
        }
    }

    /// <summary>For <c>qs access list</c>; null for a row that is not of an issuer or of trust rules.</summary>
    public static IEnumerable<string>? LinesOf(Key key, string row) => !TrustPolicy.Has(key.Span)
        ? null
        : row.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => key.Span.StartsWith("issuer/"u8) && line.StartsWith("ca ", StringComparison.Ordinal) ? "ca ..." : line);

    private static Option<string> IssuerOption() =>
        new("--issuer") { Description = "Name of the issuer, as given to qs access issuer add", HelpName = "NAME", Required = true };

    private static Option<string[]> ClaimOption() => new("--claim")
    {
        Description = "A claim with its exact value, or /PATH/TO/CLAIM=VALUE for a nested one. Repeat it; all must match",
        HelpName = "NAME=VALUE",
    };

    /// <summary>An escape stays one, because <c>qs access list</c> shows it.</summary>
    private static TrustRule RuleOf(string issuer, string[] claims) =>
        TrustRule.Of(AccessCommands.Check(issuer), claims.Select(claim => Uri.UnescapeDataString(claim)))
        ?? throw new FormatException("Each --claim must be NAME=VALUE, such as sub=system:serviceaccount:shop:checkout.");

    /// <summary>A claim that a stranger may be able to take, unless the rule also names one subject. Null if there is none.</summary>
    public static string? FindChangeable(TrustRule rule) => rule.Claims.Any(claim => claim.Name == "sub") ? null : rule.Claims
        .Select(claim => claim.Name.TrimStart('/'))
        .FirstOrDefault(name => s_changeable.Contains(name) && !(name == "email" && rule.Claims.Contains(("email_verified", "true"))));

    private static void Check(Invocation run, TrustRule rule, bool allowsChangeable)
    {
        if (rule.Claims.All(claim => claim.Name is "iss" or "aud"))
        {
            throw new FormatException("Every token of the issuer has these claims. Add one that names the caller, such as sub.");
        }

        if (!allowsChangeable && FindChangeable(rule) is { } changeable)
        {
            throw new FormatException(
                $"At many issuers '{changeable}' can change, or pass to another user, so nothing was changed. Use sub, an ID or a role"
                + $"{(changeable == "email" ? ", or add --claim email_verified=true" : "")}. If users of your issuer cannot choose it, add --allow-changeable.");
        }

        foreach (var (name, value) in rule.Claims)
        {
            if (value.Contains('*'))
            {
                run.Warn($"the value of '{name}' is matched exactly: '*' is not a pattern.");
            }
        }
    }
}
