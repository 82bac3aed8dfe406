using System.Runtime.InteropServices;
using System.Xml.Linq;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// The output of <c>infra/release/build.sh</c> for this platform, built at its first use from a clone that is then deleted.
/// The environment variable <c>QS_RELEASE</c> names an existing output instead, which is only read.
/// </summary>
public sealed class Release(Installation installation) : IDisposable
{
    private readonly TempDirectory _folder = new();
    private Task<string>? _output;
    private Task<string>? _application;

    public static string Platform { get; } = $"linux-{(RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "arm64" : "x64")}";

    public static string Version { get; } =
        XDocument.Load(Repository.PathOf("Directory.Build.props")).Descendants("VersionPrefix").Single().Value;

    /// <summary>The path of a file or folder of the output.</summary>
    public async Task<string> PathOfAsync(string name) => Path.Combine(await (_output ??= BuildAsync()), name);

    /// <summary>The assembly of the program Live, built from the packages of the output.</summary>
    public Task<string> ApplicationAsync() => _application ??= BuildApplicationAsync();

    public void Dispose() => _folder.Dispose();

    private async Task<string> BuildAsync()
    {
        if (Environment.GetEnvironmentVariable("QS_RELEASE") is { Length: > 0 } existing)
        {
            return Path.GetFullPath(existing);
        }

        Assert.SkipWhen(Containers.Missing is not null, $"This needs {Containers.Missing}.");
        Assert.SkipWhen(Needs.Find("micromamba") is null, "This needs micromamba, which installs helm and syft from conda-forge.");
        foreach (var program in new[] { "file", "jq", "unzip", "zip" })
        {
            Needs.Program(program, program);
        }

        // Not in the installation, whose sources of NuGet lack the compiler and the runtime.
        var clone = _folder.Sub("clone");
        await installation.CloneAsync(clone);
        await using var build = ChildProcess.StartFile(
            Path.Combine(clone, "infra", "release", "build.sh"), ["--trial", "--platforms", Platform, "--output", _folder.Sub("output")]);
        Assert.True(await build.WaitAsync(CancellationToken.None, TimeSpan.FromMinutes(40)) == 0, build.Output + build.Errors);
        Directory.Delete(clone, recursive: true);
        return _folder.Sub("output");
    }

    private async Task<string> BuildApplicationAsync()
    {
        var packages = await PathOfAsync("packages");
        var folder = Directory.CreateDirectory(_folder.Sub("Live")).FullName;
        foreach (var file in Directory.GetFiles(Repository.PathOf("tests", "Install.Tests", "Programs", "Live")))
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        }

        // The installation has restored other packages of the same names and version.
        installation.LinkRestoredPackages("release-restored");
        await installation.DotnetAsync(
            folder, CancellationToken.None, "build", "-f", "net11.0", "-o", "bin", "--source", packages,
            $"-p:RestorePackagesPath={installation.Sub("release-restored")}");
        return Path.Combine(folder, "bin", "Live.dll");
    }
}
