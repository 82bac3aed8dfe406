using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>Bicep from its package, downloaded at the first use. None of these commands contacts Azure.</summary>
public sealed class BicepCompiler : IDisposable
{
    private const string Package = "azure.bicep.commandline.linux-x64";

    private readonly TempDirectory _directory = new();
    private string? _path;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>The resources and outputs of a deployment. What only Azure knows stays an expression.</summary>
    public async Task<JsonNode> EvaluateAsync(string parameterFile)
    {
        await RunAsync("snapshot", parameterFile, "--mode", "overwrite", "--subscription-id", "00000000-0000-0000-0000-000000000001");
        var snapshot = JsonNode.Parse(await File.ReadAllTextAsync(Path.ChangeExtension(parameterFile, "snapshot.json"), Stop))!;
        Assert.Empty(snapshot["diagnostics"]!.AsArray());
        return snapshot;
    }

    /// <summary>Returns all that it prints: it ends with 0 after a warning, too.</summary>
    public async Task<string> RunAsync(params string[] args)
    {
        _path ??= await DownloadAsync();
        await using var bicep = ChildProcess.StartFile(_path, args, new Dictionary<string, string> { ["ADMINISTRATORS"] = "group" });
        Assert.True(await bicep.WaitAsync(Stop) == 0, bicep.Output + bicep.Errors);
        return (bicep.Output + bicep.Errors).Trim();
    }

    public void Dispose() => _directory.Dispose();

    /// <summary>Not with the build, which would then wait for 200 MB.</summary>
    private async Task<string> DownloadAsync()
    {
        Assert.SkipUnless(
            OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture == System.Runtime.InteropServices.Architecture.X64,
            "The package of Bicep is for Linux on x64.");
        var metadata = typeof(BicepCompiler).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>();
        var version = metadata.First(data => data.Key == "BicepVersion").Value!;
        var project = _directory.Sub("Bicep.csproj");
        File.WriteAllText(project, $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup>
              <ItemGroup><PackageDownload Include="{Package}" Version="[{version}]" /></ItemGroup>
            </Project>
            """);
        await using var restore = ChildProcess.StartFile("dotnet", ["restore", project, "--packages", _directory.Sub("packages")]);
        Assert.True(await restore.WaitAsync(Stop) == 0, restore.Output + restore.Errors);
        var path = Path.Combine(_directory.Sub("packages"), Package, version, "tools", "bicep");

        // Packages lose the right to be executed.
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return path;
    }
}
