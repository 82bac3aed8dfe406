using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>A copy of a project that gets our packages from the installation, and all others from the sources of this machine.</summary>
internal sealed partial class OutsideProject : IDisposable
{
    private readonly TempDirectory _folder = new();
    private readonly Installation _installation;

    private OutsideProject(Installation installation) => _installation = installation;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <param name="folder">Relative to the repository.</param>
    public static OutsideProject Copy(Installation installation, string folder)
    {
        var project = new OutsideProject(installation);
        foreach (var file in Directory.GetFiles(Repository.PathOf(folder)))
        {
            File.Copy(file, project.Sub(Path.GetFileName(file)));
        }

        return project;
    }

    /// <param name="template">The arguments of <c>dotnet new</c>.</param>
    public static async Task<OutsideProject> CreateAsync(Installation installation, string[] template)
    {
        var project = new OutsideProject(installation);
        string[] command = ["new", .. template, "--output", ".", "--no-restore", "--no-update-check"];
        await installation.DotnetAsync(project._folder.Path, Stop, command);
        return project;
    }

    public string Sub(string path) => _folder.Sub(path);

    /// <summary>Publishes into the folder "out", and returns what the build printed.</summary>
    public Task<string> PublishAsync(params string[] options) => _installation.DotnetAsync(
        _folder.Path,
        Stop,
        ["publish", "-o", "out", $"-p:RestoreAdditionalProjectSources={_installation.Packages}", "-p:NuGetAudit=false", .. options]);

    /// <summary>The project file gets packages in place of projects, and the settings that it had from the repository.</summary>
    public async Task PublishSampleAsync(string sample)
    {
        var file = Sub($"{sample}.csproj");
        var text = await File.ReadAllTextAsync(file, Stop);
        text = PackageWithoutVersion().Replace(text, found => $"{found.Value} Version=\"{Pin.All[found.Groups[1].Value].Newest}\"");
        text = ProjectReference().Replace(text, $"PackageReference Include=\"Quicksilver.Orleans.$1\" Version=\"{Release.Version}\"");

        // The changelog has this upgrade step for the samples of version 0.7.
        await File.WriteAllTextAsync(file, text.Replace(">net10.0<", ">net11.0<", StringComparison.Ordinal), Stop);
        await File.WriteAllTextAsync(
            Sub("Directory.Build.props"),
            "<Project><PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup></Project>", Stop);
        await PublishAsync(
            "-p:ImplicitUsings=enable", "-p:Nullable=enable", "-p:RunAnalyzers=false", $"-p:QuicksilverVersion={Release.Version}");
    }

    public void Dispose() => _folder.Dispose();

    [GeneratedRegex("""PackageReference Include="([^"]+)"(?= />)""")]
    private static partial Regex PackageWithoutVersion();

    [GeneratedRegex(@"ProjectReference Include=""\.\./\.\./src/(\w+)/[^""]+""")]
    private static partial Regex ProjectReference();
}
