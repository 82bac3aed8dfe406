using System.IO.Compression;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: a wrong release is rejected with the fix before anything is built, and the workflows are valid. Method: the scripts in a
/// small repository of the files that they read, and actionlint.
/// </summary>
public sealed class ReleaseCheckTests : IDisposable
{
    private readonly TempDirectory _root = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Workflows_pass_actionlint()
    {
        var actionlint = Needs.Find("actionlint") ?? throw Needs.Skip("actionlint (micromamba install -c conda-forge actionlint)");
        await using var lint = ChildProcess.StartFile(actionlint, Directory.GetFiles(Repository.PathOf(".github", "workflows")));
        Assert.True(await lint.WaitAsync(Stop) == 0, lint.Output + lint.Errors);
    }

    [Fact]
    public async Task Release_with_wrong_versions_or_uncommitted_files_is_rejected_with_each_fix()
    {
        await CommitAsync();
        Write("infra/chart/Chart.yaml", "version: 1.2.2\nappVersion: \"1.2.1\"\n");
        Write("CHANGELOG.md", "## [1.2.3] - unreleased\n");

        var (code, errors) = await RunAsync("infra/release/build.sh v1.2.4 --image localhost/quicksilver");

        Assert.Equal(1, code);
        Assert.Contains("Use the tag v1.2.3", errors, StringComparison.Ordinal);
        Assert.Contains("version in infra/chart/Chart.yaml is '1.2.2'", errors, StringComparison.Ordinal);
        Assert.Contains("appVersion in infra/chart/Chart.yaml is '1.2.1'", errors, StringComparison.Ordinal);
        Assert.Contains("Give it the heading '## [1.2.3] - 2", errors, StringComparison.Ordinal);
        Assert.Contains("Commit or remove them:\n M CHANGELOG.md", errors, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_root.Sub("artifacts")));
    }

    [Fact(Explicit = true)]
    public async Task Release_is_accepted_only_with_the_newest_runtime_and_on_the_commit_of_its_tag()
    {
        await CommitAsync();
        Offer("11.0.9");
        Offer("12.0.0");
        Assert.Equal((0, ""), await RunAsync("git tag v1.2.3 && infra/release/check.sh v1.2.3"));

        Offer("11.0.10");
        var (code, errors) = await RunAsync("infra/release/check.sh v1.2.3");
        Assert.Equal(1, code);
        Assert.Contains("Set ShippedRuntimeVersion in Directory.Packages.props to 11.0.10", errors, StringComparison.Ordinal);

        (code, errors) = await RunAsync("git commit -q --allow-empty -m later && infra/release/check.sh v1.2.3");
        Assert.Equal(1, code);
        Assert.Contains("the tag v1.2.3 is on another commit", errors, StringComparison.Ordinal);
    }

    public void Dispose() => _root.Dispose();

    private async Task CommitAsync()
    {
        Needs.Program("git", "git");
        foreach (var file in new[] { "infra/release/build.sh", "infra/release/check.sh", "src/Precompiled.props" })
        {
            Write(file, await File.ReadAllTextAsync(Repository.PathOf(file), Stop));
        }

        Write("Directory.Build.props", "<VersionPrefix>1.2.3</VersionPrefix>\n");
        Write("Directory.Packages.props", "<ShippedRuntimeVersion>11.0.9</ShippedRuntimeVersion>\n");
        Write("infra/chart/Chart.yaml", "version: 1.2.3\nappVersion: \"1.2.3\"\n");
        Write("CHANGELOG.md", "## [1.2.3] - 2026-01-31\n");
        Write("Quicksilver.Orleans.sln", "Microsoft Visual Studio Solution File, Format Version 12.00\n");
        Write(".gitignore", "/artifacts/\n/feed/\n");
        Write("nuget.config", """<configuration><packageSources><clear /><add key="a" value="feed" /></packageSources></configuration>""");
        Assert.Equal((0, ""), await RunAsync("chmod +x infra/release/* && git init -q -b main && git add . && git commit -q -m first"));
    }

    private void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_root.Sub(file))!);
        File.WriteAllText(_root.Sub(file), text);
    }

    /// <summary>Adds a version of the library by which the script finds the newest patch.</summary>
    private void Offer(string version)
    {
        const string Id = "Microsoft.Extensions.Primitives";
        Directory.CreateDirectory(_root.Sub("feed"));
        using var package = ZipFile.Open(_root.Sub($"feed/{Id}.{version}.nupkg"), ZipArchiveMode.Create);
        using var writer = new StreamWriter(package.CreateEntry($"{Id}.nuspec").Open());
        writer.Write($"<package><metadata><id>{Id}</id><version>{version}</version></metadata></package>");
    }

    private async Task<(int Code, string Errors)> RunAsync(string command)
    {
        var settings = new Dictionary<string, string>
        {
            ["GIT_CONFIG_GLOBAL"] = "/dev/null",
            ["GIT_AUTHOR_NAME"] = "test",
            ["GIT_COMMITTER_NAME"] = "test",
            ["EMAIL"] = "test@example.com",
        };
        await using var shell = ChildProcess.StartFile("bash", ["-c", command], settings, _root.Path);
        return (await shell.WaitAsync(Stop), shell.Errors.Trim());
    }
}
