using System.Security.Cryptography;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the page that is committed is that of its source. Method: compare the hashes that its build recorded, and build it again elsewhere.
/// </summary>
public sealed class BundleTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void Sources_and_bundle_are_unchanged_since_the_last_build()
    {
        var page = Repository.PathOf("src", "Dashboard", "page");
        var files = new[] { "src", "../wwwroot" }
            .SelectMany(folder => Directory.GetFiles(Path.Combine(page, folder), "*", SearchOption.AllDirectories))
            .Where(file => !Path.GetFileName(file).StartsWith('.'))
            .Select(file => Path.GetRelativePath(page, file).Replace('\\', '/'))
            .Concat(["build.mjs", "index.html", "package-lock.json", "package.json", "tsconfig.json"]);
        var differing = files.Select(file => $"{Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(Path.Combine(page, file))))}  {file}").ToHashSet();
        differing.SymmetricExceptWith(File.ReadLines(Path.Combine(page, "bundle.sha256")));

        var names = string.Join(", ", differing.Select(line => line.Split("  ")[^1]).Distinct());
        Assert.True(differing.Count == 0, $"The bundle is stale ({names}): run 'npm run build' in src/Dashboard/page and commit the result.");
    }

    [Fact]
    public async Task The_committed_page_is_what_its_source_gives()
    {
        Needs.Program("npm", "npm");
        using var directory = new TempDirectory();
        var source = Repository.PathOf("src", "Dashboard", "page");
        foreach (var file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories).Select(file => Path.GetRelativePath(source, file)).Where(file => !file.StartsWith("node_modules", StringComparison.Ordinal)))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(directory.Sub($"page/{file}"))!);
            File.Copy(Path.Combine(source, file), directory.Sub($"page/{file}"));
        }

        await using var build = ChildProcess.StartFile("sh", ["-c", "npm ci --no-audit --no-fund && npm run build"], directory: directory.Sub("page"));
        Assert.True(await build.WaitAsync(Stop, TimeSpan.FromMinutes(5)) == 0, $"{build.Output}\n{build.Errors}");
        var committed = Repository.PathOf("src", "Dashboard", "wwwroot");
        Assert.Equal(Directory.GetFiles(committed).Select(Path.GetFileName).Order(), Directory.GetFiles(directory.Sub("wwwroot")).Select(Path.GetFileName).Order());
        Assert.All(Directory.GetFiles(committed), file => Assert.True(
            File.ReadAllBytes(file).AsSpan().SequenceEqual(File.ReadAllBytes(directory.Sub($"wwwroot/{Path.GetFileName(file)}"))),
            $"{Path.GetFileName(file)} is not that of its source: run 'npm run build' in src/Dashboard/page and commit it."));
    }
}
