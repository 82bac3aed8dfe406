using Quicksilver.Model;

namespace Quicksilver.Cli.Trust;

/// <summary>Finds trust rules for GitHub Actions that admit more jobs than their author is likely to mean.</summary>
internal static class GitHubRules
{
    private const string Url = "https://token.actions.githubusercontent.com";

    /// <summary>Empty for the rule of another issuer.</summary>
    public static IEnumerable<string> WarningsOf(string issuerUrl, TrustRule rule)
    {
        bool Has(params string[] names) => rule.Claims.Any(claim => names.Contains(claim.Name));
        bool SubjectHas(string part) =>
            rule.Claims.Any(claim => claim.Name == "sub" && claim.Value.Contains(part, StringComparison.Ordinal));

        // The issuer of an enterprise has its name after this URL, and serves only its repositories.
        if (issuerUrl == Url && !Has("sub", "repository", "repository_id", "repository_owner", "repository_owner_id", "workflow_ref"))
        {
            yield return "the rule names no repository, so it trusts jobs of every repository on GitHub. "
                + "Remove it with 'qs access distrust', and add it again with --claim repository_id=ID.";
        }

        var hasBranch = Has("ref", "workflow_ref", "job_workflow_ref") || SubjectHas("refs/");
        if (issuerUrl.StartsWith(Url, StringComparison.Ordinal) && (Has("environment") || SubjectHas(":environment:")) && !hasBranch)
        {
            yield return "a job of any branch can name this environment, unless the repository limits it. "
                + "Remove the rule with 'qs access distrust', and add it again with --claim ref=refs/heads/main.";
        }
    }
}
