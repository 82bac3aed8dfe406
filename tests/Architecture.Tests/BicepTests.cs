using System.Reflection;
using System.Runtime.InteropServices;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: infra/azure has no fault that can be found without Azure. Method: Bicep's own check, which knows the properties of every resource.
/// </summary>
public sealed class BicepTests
{
    private const string Package = "azure.bicep.commandline.linux-x64";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Bicep_has_nothing_to_say_of_the_deployment()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture == System.Runtime.InteropServices.Architecture.X64, "The package of Bicep is for Linux on x64.");
        using var directory = new TempDirectory();
        var bicep = await DownloadAsync(directory);

        // Packages lose the right to be executed.
        File.SetUnixFileMode(bicep, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        await using var lint = ChildProcess.StartFile(bicep, ["lint", Repository.PathOf("infra", "azure", "main.bicep")]);

        var code = await lint.WaitAsync(Stop);

        // It ends with 0 after a warning, too.
        Assert.Equal((0, ""), (code, (lint.Output + lint.Errors).Trim()));
    }

    /// <summary>Not with the build, which would then wait for 200 MB.</summary>
    private static async Task<string> DownloadAsync(TempDirectory directory)
    {
        var metadata = typeof(BicepTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>();
        var version = metadata.First(data => data.Key == "BicepVersion").Value!;
        var project = directory.Sub("Bicep.csproj");
        File.WriteAllText(project, $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup>
              <ItemGroup><PackageDownload Include="{Package}" Version="[{version}]" /></ItemGroup>
            </Project>
            """);
        await using var restore = ChildProcess.StartFile("dotnet", ["restore", project, "--packages", directory.Sub("packages")]);
        Assert.True(await restore.WaitAsync(Stop) == 0, restore.Output + restore.Errors);
        return Path.Combine(directory.Sub("packages"), Package, version, "tools", "bicep");
    }
}
