namespace Quicksilver.Testing.Hosts;

/// <summary>
/// The programs that a cluster of hosts runs: those of this source tree, or those in the directory <see cref="Variable"/> names.
/// </summary>
public static class HostPrograms
{
    /// <summary>A directory with both programs, or one that is laid out as <c>artifacts/bin</c>.</summary>
    public const string Variable = "QS_HOSTS_BUILD";

    private const string NodeName = "Quicksilver.Orleans.Silo";

    private static readonly Lazy<Task<string>> Published = new(PublishAsync);

    public static string Qs => Find("Quicksilver.Cli", "qs");

    /// <summary>For a short test, which does not wait for <see cref="NodeAsync"/> to precompile the node.</summary>
    public static string Node => Find("Quicksilver.Silo", NodeName);

    /// <summary>
    /// Many processes share few cores, and live for minutes at most: less compiling and no spinning leave time for their work.
    /// </summary>
    public static IReadOnlyDictionary<string, string> Runtime { get; } = new Dictionary<string, string>
    {
        ["DOTNET_TieredPGO"] = "0",
        ["DOTNET_TC_CallCounting"] = "0",
        ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
    };

    /// <summary>The executable of the node. That of this source tree is precompiled at the first call, as docs/deployment.md says.</summary>
    public static Task<string> NodeAsync() =>
        Environment.GetEnvironmentVariable(Variable) is null ? Published.Value : Task.FromResult(Node);

    private static async Task<string> PublishAsync()
    {
        // With artifacts of its own: a restore for precompiling would change those of the running tests.
        var artifacts = Repository.PathOf("artifacts", "hosts");
        var output = Path.Combine(artifacts, "node");
        await using var dotnet = ChildProcess.StartFile(
            "dotnet",
            [
                "publish", Repository.PathOf("src", "Silo"), "-c", "Release", "-p:PublishReadyToRun=true", "-o", output,
                $"-p:ArtifactsPath={artifacts}", "-p:RunAnalyzers=false", "-nodeReuse:false",
            ],
            directory: Repository.Root);
        return await dotnet.WaitAsync(CancellationToken.None, TimeSpan.FromMinutes(20)) == 0
            ? Path.Combine(output, NodeName)
            : throw new InvalidOperationException($"The node could not be published:\n{dotnet.Output}\n{dotnet.Errors}");
    }

    private static string Find(string project, string name)
    {
        var root = Environment.GetEnvironmentVariable(Variable) ?? Repository.PathOf("artifacts", "bin");
        string[] paths = [Path.Combine(root, name), Path.Combine(root, project, new DirectoryInfo(AppContext.BaseDirectory).Name, name)];
        return Path.GetFullPath(
            Array.Find(paths, File.Exists)
                ?? throw new FileNotFoundException($"Neither {paths[0]} nor {paths[1]} exists. Check {Variable}."));
    }
}
