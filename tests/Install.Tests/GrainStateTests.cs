using System.IO.Compression;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: grain state that a release has stored loads, although it names assemblies that no longer have its types, and is stored with the
/// same names again. Method: a silo is built from the packages, and loads the recording of version 0.7. Each value must equal the one that version 0.7 has loaded.
/// </summary>
public sealed class GrainStateTests(Installation installation)
{
    private static readonly string s_recording = Path.Combine(Releases.Folder, "08-7ce1909a", "grain-state.tsv.gz");

    /// <param name="library">An application with Client has no assembly Model. One with Replica has it, but without the stored types.</param>
    [Theory]
    [InlineData("Client", false)]
    [InlineData("Client", true)]
    [InlineData("Replica", true)]
    public async Task State_of_version_0_7_loads_with_default_settings(string library, bool isNewest)
    {
        var stop = TestContext.Current.CancellationToken;
        var orleans = isNewest ? Pin.Orleans.Newest : Pin.Orleans.Oldest;
        using var project = OutsideProject.Copy(installation, "tests/Install.Tests/Programs/GrainState");
        await project.PublishAsync($"-p:Library={library}", $"-p:OrleansVersion={orleans}");
        Assert.Equal(orleans, DependencyFile.PackagesOf(project.Sub("out/GrainState.deps.json"))["Microsoft.Orleans.Core"]);
        Assert.Equal(library == "Replica", File.Exists(project.Sub("out/Quicksilver.Orleans.Model.dll")));
        using var recording = new StreamReader(new GZipStream(File.OpenRead(s_recording), CompressionMode.Decompress));
        var count = (await recording.ReadToEndAsync(stop)).AsSpan().Count('\n');

        foreach (var arguments in new string[][] { [s_recording], [s_recording, "--with-client"] })
        {
            var output = await installation.RunAsync(project.Sub("out/GrainState"), project.Sub("out"), stop, arguments);
            Assert.True(count > 600 && output == $"{count} states loaded", output);
        }
    }
}
