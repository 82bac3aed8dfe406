using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the manual's rules for GitHub Actions let only a merge write. Method: its commands at a secured cluster, whose issuer signs the
/// claims of GitHub.
/// </summary>
public sealed class GitHubRuleTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_job_of_the_main_branch_deploys_with_either_form_of_the_subject(bool hasIds)
    {
        var rules = Document.Read("docs/identity.md").Blocks().SelectMany(block => block.Commands())
            .Where(line => line.StartsWith("qs access trust", StringComparison.Ordinal)
                && line.Contains("github", StringComparison.Ordinal));
        foreach (var rule in rules)
        {
            await cluster.QsAsync(rule["qs ".Length..].Replace("github", "idp", StringComparison.Ordinal));
        }

        var merge = new GitHubJob("push", "refs/heads/main", "production", hasIds);
        var review = merge with { Event = "pull_request", Ref = "refs/pull/7/merge", Environment = null };
        (GitHubJob Job, string? Principal)[] cases =
        [
            (merge, "deploy"), (review, "review"), (review with { Environment = "production" }, "review"),
            (merge with { Ref = "refs/heads/feature" }, null), (merge with { Ref = "refs/tags/main" }, null),
            (merge with { Event = "pull_request_target" }, null),
            (merge with { Environment = null }, null), (merge with { RepositoryId = 9 }, null), (review with { RepositoryId = 9 }, null),
        ];
        foreach (var (job, principal) in cases)
        {
            var (status, body) = await cluster.GetAsync(job.TokenFrom(cluster.Issuer));
            var isRight = principal is null ? status == 401 : status == 200 && body.Contains($"\"{principal}", StringComparison.Ordinal);
            Assert.True(isRight, $"{job} got {status}: {body}");
        }
    }

    [Theory]
    [InlineData("sub=repo:example/config:environment:production", "any branch")]
    [InlineData("repository_id=1 --claim ref=refs/heads/main --claim environment=production", null)]
    public async Task Qs_warns_of_a_rule_that_admits_too_many_jobs(string claims, string? warning)
    {
        // With the URL of the keys, nothing asks GitHub.
        await cluster.RunAsync(
            $"access issuer add github {GitHubJob.IssuerUrl} --audience other --keys-url {cluster.Issuer.Url}/keys "
            + $"--ca {cluster.Issuer.AuthorityFile}");

        var said = await cluster.RunAsync($"access trust wide --issuer github --claim {claims}");

        Assert.True(said.Contains(warning ?? "warning", StringComparison.Ordinal) == warning is not null, said);
    }
}
