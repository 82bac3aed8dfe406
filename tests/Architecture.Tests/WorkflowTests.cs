using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>Goal: the jobs on GitHub have what their tests need. Method: read the workflow.</summary>
public sealed partial class WorkflowTests
{
    [Fact]
    public void A_job_that_runs_tests_has_the_commits_of_earlier_releases()
    {
        var workflow = File.ReadAllText(Repository.PathOf(".github", "workflows", "tests.yml"));
        var jobs = StartOfJob().Split(workflow).Where(job => job.Contains("./test.sh", StringComparison.Ordinal)).ToList();

        Assert.NotEmpty(jobs);
        Assert.All(jobs, job => Assert.Contains("fetch-depth: 0", job, StringComparison.Ordinal));
    }

    [GeneratedRegex(@"^  [\w-]+:$", RegexOptions.Multiline)]
    private static partial Regex StartOfJob();
}
