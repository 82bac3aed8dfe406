using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>A copy of a project that gets our packages from the installation, and all others from the sources of this machine.</summary>
internal sealed class OutsideProject : IDisposable
{
    private readonly TempDirectory _folder = new();
    private readonly Installation _installation;

    private OutsideProject(Installation installation) => _installation = installation;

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
        await installation.DotnetAsync(project._folder.Path, TestContext.Current.CancellationToken, command);
        return project;
    }

    public string Sub(string path) => _folder.Sub(path);

    /// <summary>Publishes into the folder "out", and returns what the build printed.</summary>
    public Task<string> PublishAsync(params string[] options) => _installation.DotnetAsync(
        _folder.Path,
        TestContext.Current.CancellationToken,
        ["publish", "-o", "out", $"-p:RestoreAdditionalProjectSources={_installation.Packages}", "-p:NuGetAudit=false", .. options]);

    public void Dispose() => _folder.Dispose();
}
