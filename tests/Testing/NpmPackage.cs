namespace Quicksilver.Testing;

/// <summary>Runs a script of the tests with a package from npm, which is installed once, below <c>artifacts</c>.</summary>
public static class NpmPackage
{
    /// <summary>Returns when the script has printed "listening".</summary>
    public static async Task<ChildProcess> ServeAsync(string name, string version, string script, string[] args, CancellationToken stop)
    {
        var directory = Repository.PathOf("artifacts", $"{name}-{version}");
        var copy = Path.Combine(directory, Path.GetFileName(script));
        FileStream? held = null;
        await Eventually.TrueAsync(() => (held = TryLock(directory)) is not null, $"the directory of {name}", stop, ChildProcess.Limit);
        await using var turn = held;
        if (!File.Exists(copy))
        {
            await using var install = ChildProcess.StartFile(
                Needs.Program("npm", "npm"),
                ["install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", directory, $"{name}@{version}"]);
            if (await install.WaitAsync(stop) != 0)
            {
                throw new InvalidOperationException($"{name} was not installed: {install.Errors}");
            }
        }

        File.Copy(script, copy, overwrite: true);
        var process = ChildProcess.StartFile("node", [copy, .. args]);
        await process.WaitForOutputAsync("listening", stop);
        return process;
    }

    /// <summary>Several test projects use one package at the same time.</summary>
    private static FileStream? TryLock(string directory)
    {
        try
        {
            return new(directory + ".lock", FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
