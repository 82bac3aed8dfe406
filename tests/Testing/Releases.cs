using System.Diagnostics;

namespace Quicksilver.Testing;

/// <summary>The releases that this build is tested against (tests/Upgrade.Tests/Released), from the history of the clone.</summary>
public static class Releases
{
    public static string Folder { get; } = Repository.PathOf("tests", "Upgrade.Tests", "Released");

    /// <summary>The oldest is first. A name is a number and a commit, such as <c>06-13910176</c>.</summary>
    public static IReadOnlyList<string> Names { get; } =
        [.. Directory.GetDirectories(Folder).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)];

    /// <summary>The only release whose programs the tests run. The older ones have left only data.</summary>
    public static string Last => Names[^1];

    /// <summary>Builds the last release unless it is cached, and returns the directory of its assemblies.</summary>
    public static string Build()
    {
        RequireCommit(Last);
        Run("""bash "$1/build.sh" """, Folder);
        return Repository.PathOf("artifacts", "released", Last);
    }

    /// <summary>Writes the source tree of a release into an existing directory.</summary>
    public static void Extract(string name, string directory) =>
        Run("""git archive "$1" | tar -x -C "$2" """, RequireCommit(name), directory);

    private static string RequireCommit(string name)
    {
        var commit = name.Split('-')[1];
        return TryRun("""git cat-file -e "$1" """, commit) is null
            ? commit
            : throw Needs.Skip($"git, and a clone with the commit {commit} (git fetch --unshallow)");
    }

    private static void Run(string script, params string[] args)
    {
        if (TryRun(script, args) is { } errors)
        {
            throw new InvalidOperationException(errors);
        }
    }

    /// <summary>Returns what a failed script has printed; null if it succeeded.</summary>
    private static string? TryRun(string script, params string[] args)
    {
        // A file, because the servers that a build leaves running would keep a pipe open.
        using var directory = new TempDirectory();
        var log = directory.Sub("log");
        var start = new ProcessStartInfo("bash", ["-o", "pipefail", "-c", $"exec >\"$0\" 2>&1; {script}", log, .. args])
        {
            WorkingDirectory = Repository.Root,
        };
        using var process = Process.Start(start)!;
        process.WaitForExit();
        return process.ExitCode == 0 ? null : File.ReadAllText(log);
    }
}
