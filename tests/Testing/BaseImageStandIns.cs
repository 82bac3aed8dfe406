namespace Quicksilver.Testing;

/// <summary>Local images that replace the base images of the Dockerfile, so that tests pull nothing. See <c>stand-ins.sh</c>.</summary>
public static class BaseImageStandIns
{
    public const string Sdk = "localhost/stand-in/sdk:11.0";

    public const string Runtime = "localhost/stand-in/aspnet:11.0";

    /// <summary>Makes <see cref="Sdk"/> and <see cref="Runtime"/> for this machine's processor, unless they are up to date.</summary>
    public static async Task BuildAsync()
    {
        await RunAsync("sdk", Sdk);
        await RunAsync("runtime", Runtime);
    }

    /// <summary>Makes the runtime image for <c>amd64</c> or <c>arm64</c>, and returns its name.</summary>
    public static async Task<string> BuildRuntimeAsync(string processor)
    {
        var name = $"{Runtime}-{processor}";
        await RunAsync("runtime", name, processor);
        return name;
    }

    private static Task<string> RunAsync(params string[] args) =>
        Containers.RunAsync("bash", [Repository.PathOf("tests", "Testing", "stand-ins.sh"), .. args], Containers.BuildLimit);
}
