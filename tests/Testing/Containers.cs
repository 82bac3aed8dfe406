namespace Quicksilver.Testing;

/// <summary>Containers of this build's image, by podman. Needs root.</summary>
public static class Containers
{
    public const string Image = "localhost/quicksilver:tests";

    /// <summary>User and group of a node in the image.</summary>
    public const string User = "64198:64198";

    private static readonly Lazy<Task> s_image = new(() => RunAsync("bash", [Repository.PathOf("infra", "image", "build.sh"), Image], TimeSpan.FromMinutes(20)));

    /// <summary>What is missing to run them, for people; null where nothing is.</summary>
    public static string? Missing => !Environment.IsPrivilegedProcess
        ? Needs.Root
        : Array.Find(["buildah", "podman", "runc"], program => !File.Exists($"/usr/bin/{program}") && !File.Exists($"/usr/sbin/{program}")) is { } missing
        ? Needs.Package(missing) : null;

    /// <summary>What podman is to have in its environment.</summary>
    public static IReadOnlyDictionary<string, string> Settings { get; } =
        new Dictionary<string, string> { ["CONTAINERS_CONF"] = Repository.PathOf("tests", "Testing", "containers.conf") };

    /// <summary>Builds the image, once for all tests of this process.</summary>
    public static Task BuildAsync() => s_image.Value;

    public static Task PodmanAsync(params string[] args) => RunAsync("podman", args, TimeSpan.FromMinutes(2));

    private static async Task RunAsync(string program, string[] args, TimeSpan limit)
    {
        await using var process = ChildProcess.StartFile(program, args, Settings);
        if (await process.WaitAsync(CancellationToken.None, limit) is var code and not 0)
        {
            throw new InvalidOperationException($"{program} {string.Join(' ', args)} ended with {code}: {process.Output}{process.Errors}");
        }
    }
}
