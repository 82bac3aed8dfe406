namespace Quicksilver.Peers.Fleet;

/// <summary>The programs of Quicksilver that are measured: by default the published ones, and this build's client.</summary>
/// <param name="bin">The directory <c>artifacts/bin</c> of a Release build, or null.</param>
/// <param name="node">Another node, or null.</param>
internal sealed class FleetBuild(string? bin, string? node)
{
    public string Node => (node ?? Built("Silo")) is { } path ? Programs.NodeAt(path) : Programs.Node;

    public string Qs => Built("Cli") is { } path ? Path.Combine(path, "qs") : Programs.Qs;

    /// <summary>Returns the program of the readers: this one, or a copy in a directory with the other build's client.</summary>
    public string PrepareReaders(string directory)
    {
        const string Name = "Quicksilver.Peers";
        if (Built("Client") is not { } client)
        {
            return Path.Combine(AppContext.BaseDirectory, Name);
        }

        Directory.CreateDirectory(directory);
        foreach (var file in Directory.GetFiles(AppContext.BaseDirectory).Concat(Directory.GetFiles(client, "Quicksilver.*")))
        {
            File.Copy(file, Path.Combine(directory, Path.GetFileName(file)), overwrite: true);
        }

        Directory.CreateSymbolicLink(Path.Combine(directory, "runtimes"), Path.Combine(AppContext.BaseDirectory, "runtimes"));
        return Path.Combine(directory, Name);
    }

    private string? Built(string project)
    {
        if (bin is null)
        {
            return null;
        }

        var path = Path.GetFullPath(Path.Combine(bin, $"Quicksilver.{project}", "release"));
        return Directory.Exists(path)
            ? path
            : throw new UsageException($"--bin is '{bin}', but {path} does not exist. Build src/{project} in Release.");
    }
}
