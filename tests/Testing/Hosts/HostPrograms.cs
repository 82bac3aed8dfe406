namespace Quicksilver.Testing.Hosts;

/// <summary>
/// The programs that a cluster of hosts runs: those of this build, or those in the directory <see cref="Variable"/> names.
/// </summary>
public static class HostPrograms
{
    /// <summary>A directory with both programs, or one that is laid out as <c>artifacts/bin</c>.</summary>
    public const string Variable = "QS_HOSTS_BUILD";

    public static string Node => Find("Quicksilver.Silo", "Quicksilver.Orleans.Silo");

    public static string Qs => Find("Quicksilver.Cli", "qs");

    /// <summary>
    /// Many processes share few cores, and live for minutes at most: less compiling and no spinning leave time for their work.
    /// </summary>
    public static IReadOnlyDictionary<string, string> Runtime { get; } = new Dictionary<string, string>
    {
        ["DOTNET_TieredPGO"] = "0",
        ["DOTNET_TC_CallCounting"] = "0",
        ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
    };

    private static string Find(string project, string name)
    {
        var root = Environment.GetEnvironmentVariable(Variable) ?? Repository.PathOf("artifacts", "bin");
        string[] paths = [Path.Combine(root, name), Path.Combine(root, project, new DirectoryInfo(AppContext.BaseDirectory).Name, name)];
        return Path.GetFullPath(
            Array.Find(paths, File.Exists)
                ?? throw new FileNotFoundException($"Neither {paths[0]} nor {paths[1]} exists. Check {Variable}."));
    }
}
