using Microsoft.AspNetCore.Http;
using YamlDotNet.RepresentationModel;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tour;

/// <summary>The sample workflow plans a pull request and applies its merge. This class stands for GitHub's runner.</summary>
internal sealed class PipelineChapter(Company company, TestIssuer github)
{
    private const string Identity = "docs/identity.md";

    private static readonly GitHubJob s_merge = new("push", "refs/heads/main", Environment: null);

    private int _jobs;

    public async Task RunAsync()
    {
        var manual = company.Manual;
        var said = await company.Operator.RunAsync(
        [
            .. manual.Block("samples/ConfigRepository/README.md", "qs rollout set"),
            .. manual.Block(Identity, "issuer add github"), .. manual.Block(Identity, "trust review"),
        ]);
        Assert.DoesNotContain("warning", said, StringComparison.Ordinal);
        await CommitAsync();

        var plan = await RunJobAsync("plan", s_merge with { Event = "pull_request", Ref = "refs/pull/1/merge" });
        Assert.True(plan.Code == 0 && plan.Said.Contains("Fresh coffee", StringComparison.Ordinal), plan.Said);
        var stray = await RunJobAsync("apply", s_merge with { Ref = "refs/heads/feature" });
        Assert.True(stray.Code != 0 && stray.Said.Contains("trust rule", StringComparison.Ordinal), stray.Said);
        var merge = await RunJobAsync("apply", s_merge);
        Assert.True(merge.Code == 0, merge.Said);
        var wait = await RunJobAsync("wait", s_merge);
        Assert.True(wait.Code == 0, wait.Said);
    }

    private async Task CommitAsync()
    {
        Write("ca.pem", File.ReadAllText(company.PathOf("certificates/ca.pem")));
        Write("shop/appsettings.json", company.Manual.Localize(File.ReadAllText(Repository.PathOf("samples", "Shop", "settings.json"))));
        Write("routes/shop", "http://shop-v2");
        Write(
            "nuget.config",
            $"""<configuration><packageSources><clear /><add key="release" value="{company.Packages}" /></packageSources></configuration>""");
        await company.OpenTerminal("config").RunAsync(
            "git init -q && git add . && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm Start");

        void Write(string name, string text)
        {
            var file = new FileInfo(company.PathOf($"config/{name}"));
            file.Directory!.Create();
            File.WriteAllText(file.FullName, text);
        }
    }

    /// <summary>Runs the steps up to the first that fails, on a runner that has no <c>qs</c> yet. Returns the result of the last.</summary>
    private async Task<(int Code, string Said)> RunJobAsync(string name, GitHubJob trigger)
    {
        var outputs = company.PathOf("job-outputs");
        var revision = File.Exists(outputs) ? File.ReadLines(outputs).Last().Split("revision=")[1] : "";
        var yaml = new YamlStream();
        yaml.Load(new StringReader(File.ReadAllText(Repository.PathOf("samples", "ConfigRepository", "quicksilver.yml"))
            .Replace("${{ vars.QUICKSILVER_GATEWAY }}", company.Manual.Localize("10.1.0.2:8080"))
            .Replace("${{ needs.apply.outputs.revision }}", revision)
            .Replace("${{ github.repository }}", GitHubJob.Repository)));
        var workflow = yaml.Documents[0].RootNode;
        var job = workflow["jobs"][name];
        var token = (trigger with { Environment = Find(job, "environment") }).TokenFrom(github);
        github.Fault = context => context.Request.Query["audience"] == TestIssuer.Audience
            ? context.Response.WriteAsync($$"""{"value":"{{token}}"}""")
            : null;
        var home = Directory.CreateDirectory(company.PathOf($"runner-{++_jobs}")).FullName;
        var runner = company.OpenTerminal(
            "config",
            [
                .. ((YamlMappingNode)workflow["env"]).Select(variable => ($"{variable.Key}", $"{variable.Value}")),
                ("ACTIONS_ID_TOKEN_REQUEST_URL", $"{github.Url}/token?api-version=2.0"), ("ACTIONS_ID_TOKEN_REQUEST_TOKEN", "job"),
                ("RUNNER_TEMP", home), ("DOTNET_CLI_HOME", home), ("DOTNET_GENERATE_ASPNET_CERTIFICATE", "false"),
                ("GITHUB_OUTPUT", outputs), ("PATH", $"{home}/.dotnet/tools:{Environment.GetEnvironmentVariable("PATH")}"),
            ]);

        var result = (Code: 0, Said: "");
        foreach (var script in ((YamlSequenceNode)job["steps"]).Select(step => Find(step, "run")).OfType<string>())
        {
            result = result.Code == 0 ? await runner.TryAsync(script) : result;
        }

        return result;
    }

    private static string? Find(YamlNode node, string key) =>
        ((YamlMappingNode)node).Children.TryGetValue(key, out var value) ? $"{value}" : null;
}
