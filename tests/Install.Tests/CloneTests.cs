using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: the repository alone is enough to build and install. Method: a clone by a file URL, built in a folder outside of this one.
/// </summary>
public sealed class CloneTests(Installation installation)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>From a clone, because that proves as well that all it takes is committed.</summary>
    [Fact(Explicit = true)]
    public async Task Tool_packed_from_a_clone_installs_and_works()
    {
        await installation.CloneAsync("tool-source");

        // The sources were analyzed when the tests were built.
        await installation.DotnetAsync(installation.Sub("tool-source"), Stop, "pack", "src/Cli", "-o", "packages", "-p:RunAnalyzers=false");
        await installation.AssertToolWorksAsync(installation.Sub("tool-source", "packages"), "from-clone");
    }

    [Fact(Explicit = true)]
    public async Task Node_published_from_a_clone_starts()
    {
        await installation.CloneAsync("node-source");
        await installation.DotnetAsync(installation.Sub("node-source"), Stop, "publish", "src/Silo", "-o", "published");
        await installation.AssertStartsAsync(installation.Sub("node-source", "published", "Quicksilver.Orleans.Silo"), installation.Sub("node-source", "data"));
    }
}
