using Quicksilver.Model;

namespace Quicksilver.Cli.Trust;

/// <summary>Finds trust rules for GitHub Actions that admit more jobs of a repository than their author is likely to mean.</summary>
internal static class GitHubRules
{
    /// <summary>Null for the rule of another issuer.</summary>
    public static string? WarningOf(string issuerUrl, TrustRule rule)
    {
        bool Has(params string[] names) => rule.Claims.Any(claim => names.Contains(claim.Name));
        bool SubjectHas(string part) =>
            rule.Claims.Any(claim => claim.Name == "sub" && claim.Value.Contains(part, StringComparison.Ordinal));

        var hasBranch = Has("ref", "workflow_ref", "job_workflow_ref") || SubjectHas("refs/");
        return issuerUrl.StartsWith(SharedIssuer.GitHub.Url, StringComparison.Ordinal) && (Has("environment") || SubjectHas(":environment:")) && !hasBranch
            ? "a job of any branch can name this environment, unless the repository limits it. "
                + "Remove the rule with 'qs access distrust', and add it again with --claim ref=refs/heads/main."
            : null;
    }
}
