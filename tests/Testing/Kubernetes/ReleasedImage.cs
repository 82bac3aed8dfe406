using Quicksilver.Testing.Hosts;

namespace Quicksilver.Testing.Kubernetes;

/// <summary>The container image of the last release.</summary>
public static class ReleasedImage
{
    public static string Tag => Releases.Last;

    /// <summary>Extracts the source of the release, builds its image unless buildah has it, and returns the image's name.</summary>
    public static async Task<string> BuildAsync(TempDirectory source, CancellationToken stop)
    {
        if (KubeCluster.Missing is { } missing)
        {
            throw Needs.Skip(missing);
        }

        Releases.Extract(Releases.Last, source.Path);
        var image = $"{KubeCluster.ImageName}:{Tag}";
        if ((await RunAsync("buildah", ["inspect", "--type=image", image], stop)).ExitCode != 0)
        {
            (await RunAsync("bash", [source.Sub("infra/image/build.sh"), image], stop)).OrThrow();
        }

        return image;
    }

    private static async Task<KubeResult> RunAsync(string program, string[] args, CancellationToken stop)
    {
        await using var process = ChildProcess.StartFile(program, args, HostPrograms.Runtime);
        var code = await process.WaitAsync(stop, TimeSpan.FromMinutes(20));
        return new($"{program} {string.Join(' ', args)}", code, process.Output, process.Errors);
    }
}
