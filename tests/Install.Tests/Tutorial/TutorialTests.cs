using Quicksilver.Install.Tests.Tour;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tutorial;

/// <summary>
/// Goal: the tutorial works as printed. Method: a <see cref="Newcomer"/> saves its files and types its commands into a shell, and
/// compares the output with the page. Only ports and time limits differ.
/// </summary>
public sealed class TutorialTests(Installation installation)
{
    private static readonly Document s_page = Document.Read("docs/getting-started.md");

    [Fact]
    public void Tutorial_uses_the_version_of_Orleans_that_this_build_is_tested_with() =>
        Assert.Contains($"dotnet add package Microsoft.Orleans.Server --version {Pin.Orleans.Newest}", s_page.Lines);

    [Fact]
    public Task Tutorial_works_as_printed() => FollowWithoutCompilingAsync(s_page, "tutorial-built");

    [Fact]
    public async Task Tutorial_of_the_last_release_works_with_this_build()
    {
        using var source = new TempDirectory();
        Releases.Extract(Releases.Last, source.Path);
        await FollowWithoutCompilingAsync(Document.Read(source.Sub("docs/getting-started.md")), "tutorial-released");
    }

    [Fact(Explicit = true)]
    public async Task Tutorial_works_in_a_new_clone()
    {
        await installation.CloneAsync("tutorial-clone");
        await FollowAsync(s_page, installation.Sub("tutorial-clone"), new Manual());
    }

    /// <summary>The first step packs and starts the programs that the tests were built with, instead of compiling them again.</summary>
    private Task FollowWithoutCompilingAsync(Document page, string folder)
    {
        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Name == "debug" ? "Debug" : "Release";
        var built = $"--no-build -c {configuration}";
        var manual = new Manual();
        manual.Differ("dotnet pack src/", $"dotnet pack {built} {Repository.PathOf("src")}/");
        manual.Differ("dotnet run --project src/", $"dotnet run {built} --project {Repository.PathOf("src")}/");
        return FollowAsync(page, Directory.CreateDirectory(installation.Sub(folder)).FullName, manual);
    }

    private async Task FollowAsync(Document page, string clone, Manual manual)
    {
        Needs.Program("curl", "curl");
        Needs.Program("script", "bsdutils");
        var restored = $"{Path.GetFileName(clone)}-restored";
        installation.LinkRestoredPackages(restored);
        await using var newcomer = new Newcomer(clone, installation.Sub(restored), manual);
        var steps = TutorialStep.Of(page);
        foreach (var step in steps)
        {
            await newcomer.FollowAsync(step);
        }

        Assert.Contains(steps, step => step.File?.EndsWith(".csv", StringComparison.Ordinal) == true);
        Assert.True(steps.Count(step => step.Output is not null) >= 5, "The page must show the output of its commands.");
    }
}
