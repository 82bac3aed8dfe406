using System.Reflection;
using System.Runtime.InteropServices;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a program that was written against the packages of the last release compiles and runs with today's. Method: Microsoft's
/// ApiCompat compares the released assemblies with today's.
/// </summary>
public sealed class PublicApiTests
{
    private static readonly string s_today =
        Repository.PathOf("artifacts", "bin", "Quicksilver.Silo", new DirectoryInfo(AppContext.BaseDirectory).Name);

    /// <summary>The folders of the libraries that a node does not have.</summary>
    private static readonly string[] s_others =
    [
        .. from project in (string[])["Quicksilver.FeatureManagement", "Quicksilver.TestServer", "Quicksilver.Aspire"]
           let framework = project == "Quicksilver.FeatureManagement" ? $"_net{Environment.Version.Major}.0" : ""
           select Repository.PathOf("artifacts", "bin", project, Path.GetFileName(s_today) + framework),
    ];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Packages_keep_the_public_API_of_the_last_release()
    {
        using var build = new ReleasedBuild(Releases.Last);
        Assert.Contains("Quicksilver.Orleans.Client.dll", build.Libraries);

        var (code, output) = await CompareAsync(build.Libraries, baseline: build.PathOf(""), current: s_today, build.ApiSuppressions);

        Assert.True(code == 0, $"The public API of {build.Name} has changed. See \"Packages and releases\" in docs/internals/conventions.md.\n{output}");
    }

    /// <summary>Another library takes the place of the model, so all types of the model count as removed.</summary>
    [Fact(Explicit = true)]
    public async Task Check_reports_a_removed_type()
    {
        const string Model = "Quicksilver.Orleans.Model.dll";
        using var build = new ReleasedBuild(Releases.Last);
        using var other = new TempDirectory();
        File.Copy(Path.Combine(s_today, "Quicksilver.Orleans.Storage.dll"), other.Sub(Model));

        var (code, output) = await CompareAsync([Model], baseline: build.PathOf(""), current: other.Path, suppressions: null);

        Assert.NotEqual(0, code);
        Assert.Contains("CP0001: Type 'Quicksilver.Model.Revision'", output, StringComparison.Ordinal);
    }

    private static string Find(string folder, string library) =>
        (folder == s_today ? s_others : []).Prepend(folder).Select(place => Path.Combine(place, library)).First(File.Exists);

    private static async Task<(int Code, string Output)> CompareAsync(
        IReadOnlyList<string> libraries, string baseline, string current, string? suppressions)
    {
        var version = typeof(PublicApiTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .First(data => data.Key == "ApiCompatVersion").Value!;
        var tool = Path.Combine(
            ReleasedBuild.PackageRoot, "microsoft.dotnet.apicompat.tool", version, "tools", "net10.0", "any",
            "Microsoft.DotNet.ApiCompat.Tool.dll");

        // Without references it cannot follow forwarded types, or see what a type inherits from another package.
        var runtime = new DirectoryInfo(RuntimeEnvironment.GetRuntimeDirectory());
        var web = Directory.GetDirectories(
            Path.Combine(runtime.Parent!.Parent!.FullName, "Microsoft.AspNetCore.App"), $"{Environment.Version.Major}.*")[0];
        string[] Side(string side, string folder) =>
        [
            $"--{side}-assembly", string.Join(',', libraries.Select(library => Find(folder, library))),
            $"--{side}-assembly-references", string.Join(',', folder, s_today, runtime.FullName, web),

            // Suppressions name an assembly by its file name, which is the same on every machine.
            $"--{side}-assemblies-transformation-pattern", "^.*/([^/]+)$;$1",
        ];

        await using var process = ChildProcess.StartFile(
            "dotnet",
            [
                tool, .. Side("left", baseline), .. Side("right", current), "--enable-rule-cannot-change-parameter-name",
                .. suppressions is null ? [] : (string[])["--suppression-file", suppressions],
            ]);
        return (await process.WaitAsync(Stop), process.Output + process.Errors);
    }
}
