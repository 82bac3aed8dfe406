using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Quicksilver.Testing;
using Quicksilver.Testing.Kubernetes;

namespace Quicksilver.Upgrade.Tests;

/// <summary>An image of a released node: today's image for the system libraries, with that node and this machine's .NET on top.</summary>
internal static class ReleasedImage
{
    private const string Node = "Quicksilver.Orleans.Silo";

    public static async Task LoadAsync(ReleasedBuild build, KubeCluster cluster, string name, CancellationToken stop)
    {
        using var context = new TempDirectory();
        var files = context.Sub("released");
        void Copy(string from, string to)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(files, to))!);
            File.Copy(from, Path.Combine(files, to), overwrite: true);
        }

        foreach (var file in Directory.GetFiles(build.PathOf(""), "Quicksilver.Orleans.*"))
        {
            Copy(file, Path.GetFileName(file));
        }

        // As in the output of a build: assemblies beside the program, and native libraries below runtimes.
        var dependencies = JsonNode.Parse(File.ReadAllText(build.PathOf($"{Node}.deps.json")))!;
        foreach (var (library, content) in dependencies["targets"]!.AsObject().First().Value!.AsObject())
        {
            if ((string?)dependencies["libraries"]![library]!["path"] is not { } package)
            {
                continue;
            }

            foreach (var (file, _) in content!["runtime"]?.AsObject() ?? [])
            {
                Copy(Path.Combine(ReleasedBuild.PackageRoot, package, file), Path.GetFileName(file));
            }

            foreach (var (file, target) in content["runtimeTargets"]?.AsObject() ?? [])
            {
                if ((string?)target!["rid"] is { } platform && (platform is "unix" or "linux" || platform == $"linux-{Processor}"))
                {
                    Copy(Path.Combine(ReleasedBuild.PackageRoot, package, file), file);
                }
            }
        }

        var dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));
        Copy(Path.Combine(dotnet, "dotnet"), "dotnet/dotnet");
        foreach (var folder in new[] { "host", $"shared/Microsoft.NETCore.App/{Environment.Version}", $"shared/Microsoft.AspNetCore.App/{Environment.Version}" })
        {
            FileTree.Copy(Path.Combine(dotnet, folder), Path.Combine(files, "dotnet", folder));
        }

        File.WriteAllText(context.Sub("Containerfile"), $"""
            FROM {await KubeCluster.BuildImageAsync()}
            COPY --chmod=755 released /released
            ENTRYPOINT ["/released/dotnet/dotnet", "/released/{Node}.dll"]
            """);
        var own = $"localhost/quicksilver-released:{Environment.ProcessId}";
        await BuildahAsync(["build", "--quiet", "--pull=never", "--tag", own, context.Path], stop);
        try
        {
            await cluster.LoadImageAsync(own, name);
        }
        finally
        {
            await BuildahAsync(["rmi", own], CancellationToken.None);
        }
    }

    private static string Processor => RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant();

    private static async Task BuildahAsync(string[] args, CancellationToken stop)
    {
        await using var buildah = ChildProcess.StartFile("buildah", args);
        Assert.True(await buildah.WaitAsync(stop) == 0, buildah.Errors);
    }
}
