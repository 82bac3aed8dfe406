using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// The folder of the installed programs, and the links to them.
/// Invariant: the folder is only replaced as a whole, so it never mixes two versions. A file that no archive has brought is never deleted.
/// </summary>
/// <param name="root">The root of the file system.</param>
internal sealed class ProgramFolder(string root, TextWriter output)
{
    public const string UsualLocation = "/opt/quicksilver";

    private static readonly string[] s_linkFolders = ["usr/local/bin", "usr/bin"];

    public string Location => Path.Join(root.TrimEnd('/'), UsualLocation);

    /// <summary>The name that every version has, so that units and links still work after going back.</summary>
    public string Node => Path.Combine(Location, "Quicksilver.Orleans.Silo");

    /// <summary>True once the programs were replaced, or a link was made.</summary>
    public bool HasChanged { get; private set; }

    private bool IsOwn => new DirectoryInfo(Location).LinkTarget is null && ArchiveFolder.Find(Location)?.IsUnchanged() == true;

    private string Work => Path.Combine(root, "opt/.quicksilver-install");

    private string Staged => Path.Combine(Work, "new");

    /// <summary>Does all that needs time or disk space, and leaves the installed programs alone.</summary>
    public void Stage(ArchiveFolder archive)
    {
        CleanUp();
        try
        {
            archive.CopyTo(Staged);
        }
        catch (IOException e)
        {
            throw new SetupException($"Cannot copy the programs, so nothing was installed: {e.Message}", ExitCode.Error);
        }
    }

    /// <summary>Installs what is staged. No process may run from the folder.</summary>
    public void Replace()
    {
        string? kept = null;
        if (Directory.Exists(Location))
        {
            kept = IsOwn ? null : Enumerable.InfiniteSequence(1, 1).Select(n => $"{Location}.old-{n}").First(path => !Path.Exists(path));
            Directory.Move(Location, kept ?? Path.Combine(Work, "old"));
        }

        Directory.Move(Staged, Location);
        HasChanged = true;
        DurableNames.Flush(Path.GetDirectoryName(Location)!);
        output.WriteLine($"Installed the programs in {Location}.");
        if (kept is not null)
        {
            output.WriteLine($"The former files are in {kept}. Delete that folder when you no longer need them.");
        }
    }

    /// <summary>Deletes the links and the programs. A process that runs from them can load no further assembly.</summary>
    public void Remove()
    {
        string[] names = ["quicksilver", "qs"];
        s_linkFolders.SelectMany(folder => names.Select(name => Path.Combine(root, folder, name)))
            .Where(link => new FileInfo(link).LinkTarget?.StartsWith($"{Location}/", StringComparison.Ordinal) == true)
            .ToList().ForEach(File.Delete);
        CleanUp();
        if (IsOwn)
        {
            output.WriteLine($"Removed the programs in {Location}.");
            Directory.Delete(Location, recursive: true);
        }
        else if (Path.Exists(Location))
        {
            output.WriteLine($"Kept {Location}, because it has files that no archive has brought.");
        }
    }

    /// <summary>Also removes what an interrupted installation has left.</summary>
    public void CleanUp()
    {
        if (Directory.Exists(Work))
        {
            Directory.Delete(Work, recursive: true);
        }
    }

    /// <summary>Puts both programs on the PATH. That of sudo lacks /usr/local/bin on RHEL and its relatives.</summary>
    public void Link()
    {
        foreach (var folder in s_linkFolders)
        {
            Link(Path.Combine(root, folder, "quicksilver"), Node);
            Link(Path.Combine(root, folder, "qs"), Path.Combine(Location, "qs"));
        }
    }

    private void Link(string link, string program)
    {
        try
        {
            if (!Path.Exists(link))
            {
                PublicFiles.CreateDirectory(Path.GetDirectoryName(link)!);
                File.CreateSymbolicLink(link, program);
                HasChanged = true;
            }
            else if (!RunningPrograms.WithoutLinks(link).StartsWith($"{RunningPrograms.WithoutLinks(Location)}/", StringComparison.Ordinal))
            {
                output.WriteLine($"{link} is another program, and was kept. If it is an older version, run 'ln -sf {program} {link}'.");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Some systems have a read-only /usr, and the node needs no link.
            output.WriteLine($"Cannot link {link} to {program}: {e.Message}");
        }
    }
}
