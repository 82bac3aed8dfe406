using System.Diagnostics;

namespace Quicksilver.Peers;

/// <summary>The programs that <c>bench/peers.sh</c> has published and installed, in <c>artifacts/peers</c>.</summary>
internal static class Programs
{
    private const string NodeName = "Quicksilver.Orleans.Silo";

    public static string Node => Find($"node/{NodeName}");

    public static string Qs => Find("qs/qs");

    public static string Redis => Find("redis-server");

    public static string Garnet => Find("garnet-server");

    private static string Find(string name)
    {
        var path = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "..", "..", "..", "peers", name));
        return File.Exists(path) ? path : throw new UsageException($"{path} is missing. Run bench/peers.sh without --no-build.");
    }

    /// <summary>The full path of another build's node, given as the program or as its directory.</summary>
    public static string NodeAt(string path)
    {
        var program = Path.GetFullPath(Directory.Exists(path) ? Path.Combine(path, NodeName) : path);
        return File.Exists(program) ? program : throw new UsageException($"--node is '{path}', but {program} does not exist. Name a published node.");
    }

    /// <summary>Runs a program to its end. Throws where its exit code is not 0.</summary>
    public static async Task<(string Output, string Errors)> RunAsync(string program, IEnumerable<string> arguments, CancellationToken stop)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["LC_ALL"] = "C";

        // What the shell has set for qs belongs to another cluster.
        foreach (var name in start.Environment.Keys.Where(name => name.StartsWith("QUICKSILVER_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(name);
        }

        using var process = Process.Start(start) ?? throw new InvalidOperationException($"{program} did not start.");
        await using var ending = stop.Register(() => process.Kill(entireProcessTree: true));
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
        await process.WaitForExitAsync(stop);
        return process.ExitCode == 0 ? (await output, await errors) : throw new InvalidOperationException($"{program} ended with {process.ExitCode}: {await errors}");
    }
}

/// <summary>Wrong arguments, or a program that is missing. The message is all that a person needs.</summary>
internal sealed class UsageException(string message) : Exception(message);
