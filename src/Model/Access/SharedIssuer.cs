using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>A trust rule that admits every customer of a <see cref="SharedIssuer"/>.</summary>
internal sealed record OpenRule(string Principal, TrustRule Rule, SharedIssuer Issuer);

/// <summary>An issuer at which any stranger can get a token, so that a trust rule must name one of its customers.</summary>
/// <param name="Everybody">Whom a rule trusts that names no customer.</param>
/// <param name="Example">A claim that names one, with a placeholder as its value.</param>
/// <param name="Names">True for a claim whose value a stranger cannot get.</param>
internal sealed record SharedIssuer(string Url, string Everybody, string Example, Func<string, string, bool> Names)
{
    /// <summary>Any repository can call a public workflow, and any user can trigger a stranger's job, so those claims are not here.</summary>
    private static readonly string[] s_ofGitHub =
        ["repository", "repository_id", "repository_owner", "repository_owner_id", "workflow_ref", "enterprise", "enterprise_id"];

    /// <summary>A stranger's project can have any value in these. GitLab also signs people in, whose claims are too many to list.</summary>
    private static readonly string[] s_ofAnyGitLabProject =
    [
        "aud", "iss", "ref", "ref_type", "ref_path", "ref_protected", "environment", "environment_protected", "environment_action",
        "deployment_tier", "pipeline_source", "runner_environment", "project_visibility", "user_access_level", "email_verified", "sha",
    ];

    /// <summary>The issuer of a GitHub enterprise has its name after the URL, and serves only its repositories.</summary>
    public static SharedIssuer GitHub { get; } = new(
        "https://token.actions.githubusercontent.com", "every repository on GitHub", "repository_id=ID",

        // A repository chooses the parts of its subject, and may leave out its name.
        (name, value) => name == "sub" ? value.Split(':').SkipLast(1).Any(part => part == "repo" || s_ofGitHub.Contains(part)) : s_ofGitHub.Contains(name));

    private static readonly SharedIssuer[] s_all =
    [
        GitHub, new("https://accounts.google.com", "every Google account", "hd=DOMAIN", (name, _) => name is "sub" or "hd" or "email"),
        new("https://gitlab.com", "every project on GitLab", "project_id=ID", (name, _) => !s_ofAnyGitLabProject.Contains(name)),
    ];

    /// <summary>The issuer whose customers the rule all admits; null for a rule that names one, and for a private issuer.</summary>
    public static SharedIssuer? OpenedBy(TrustRule rule, string? issuerUrl) => Array.Find(
        s_all, issuer => issuer.Url == issuerUrl && !rule.Claims.Any(claim => issuer.Names(claim.Name.TrimStart('/'), claim.Value)));

    public static IEnumerable<OpenRule> OpenRulesOf(TrustPolicy policy) =>
        from principal in policy.Rules
        from rule in principal.Value
        let issuer = OpenedBy(rule, policy.Issuers.GetValueOrDefault(rule.Issuer)?.Url)
        where issuer is not null
        select new OpenRule(principal.Key, rule, issuer);
}
