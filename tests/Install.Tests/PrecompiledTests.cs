using System.IO.Compression;
using System.Reflection.PortableExecutable;
using System.Runtime.InteropServices;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: with <c>-p:Precompile=true</c> a listed platform gets compiled code, any other one gets IL, and both work. Method: the
/// tools are packed for this platform, and installed outside of the repository.
/// </summary>
public sealed class PrecompiledTests(Installation installation)
{
    private const string Cli = "Quicksilver.Orleans.Cli";
    private const string Node = "Quicksilver.Orleans.Node";

    private static readonly string Platform = RuntimeInformation.RuntimeIdentifier;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Precompiled_tools_install_and_work_and_so_does_their_fallback()
    {
        var packages = installation.Sub("precompiled-packages");
        await PackAsync(packages);

        await installation.AssertToolWorksAsync(packages, "precompiled");
        await AssertNodeWorksAsync(packages, "precompiled");
        Assert.True(IsCompiled("precompiled", "qs.dll") && IsCompiled("precompiled", "Quicksilver.Orleans.Storage.dll"));
        Assert.Single(Directory.GetFiles(installation.Sub("precompiled"), "librocksdb*", SearchOption.AllDirectories));

        // Root installs it, and another user runs it.
        var qs = installation.Sub("precompiled", "qs");
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(qs).HasFlag(UnixFileMode.OtherExecute));

        // As local tools and Aspire start a tool: without its launcher.
        foreach (var tool in new[] { Cli, Node })
        {
            var help = await installation.DotnetAsync(
                installation.Sub(), Stop, "tool", "exec", tool, "--source", packages, "--yes", "--", "--help");
            Assert.Contains("Usage:", help, StringComparison.Ordinal);
        }

        // For qs this machine takes the place of a musl without a package, and for the node it is not listed at all.
        EditList(packages, Cli, list => list.Replace(Platform, "freebsd-arm64").Replace("\"linux-musl-arm64\"", $"\"{Platform}\""));
        EditList(packages, Node, list => list.Replace(Platform, "freebsd-arm64"));
        await installation.AssertToolWorksAsync(packages, "fallback");
        await AssertNodeWorksAsync(packages, "fallback");
        Assert.False(IsCompiled("fallback", "qs.dll") || IsCompiled("fallback", "Quicksilver.Orleans.Storage.dll"));
        Assert.NotEmpty(Directory.GetFiles(installation.Sub("fallback"), "librocksdb.dylib", SearchOption.AllDirectories));
    }

    /// <summary>With the sources of this machine: it may have to download the compiler and the runtime.</summary>
    private static async Task PackAsync(string packages)
    {
        await using var pack = ChildProcess.StartFile(
            "dotnet",
            [
                "pack", Repository.PathOf("Quicksilver.Orleans.sln"), "-c", "Release", "-o", packages, "-p:Precompile=true",
                $"-p:ToolPlatforms={Platform}", "-nodeReuse:false",
            ],
            new Dictionary<string, string> { ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1" });
        Assert.True(await pack.WaitAsync(Stop, TimeSpan.FromMinutes(15)) == 0, pack.Output);
    }

    private async Task AssertNodeWorksAsync(string packages, string folder)
    {
        await installation.DotnetAsync(installation.Sub(), Stop, "tool", "install", Node, "--tool-path", folder, "--source", packages);
        await installation.AssertStartsAsync(installation.Sub(folder, "quicksilver"), installation.Sub($"{folder}-data"));
    }

    private bool IsCompiled(string folder, string assembly)
    {
        var file = Directory.GetFiles(installation.Sub(folder), assembly, SearchOption.AllDirectories).Single();
        using var image = new PEReader(File.OpenRead(file));
        return image.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0;
    }

    /// <summary>Changes which package of a tool is for which platform.</summary>
    private static void EditList(string packages, string tool, Func<string, string> edit)
    {
        var file = Directory.GetFiles(packages).Single(path => char.IsDigit(Path.GetFileName(path).Replace($"{tool}.", "")[0]));
        using var package = ZipFile.Open(file, ZipArchiveMode.Update);
        using var settings = package.Entries.Single(entry => entry.Name == "DotnetToolSettings.xml").Open();
        var text = new StreamReader(settings).ReadToEnd();
        settings.SetLength(0);
        using var writer = new StreamWriter(settings);
        writer.Write(edit(text));
    }
}
