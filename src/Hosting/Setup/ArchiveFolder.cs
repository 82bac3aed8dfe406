using System.Security.Cryptography;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>An unpacked or installed archive of infra/archive. It lists its files in the format of <c>sha256sum</c>.</summary>
internal sealed class ArchiveFolder(string path, string list)
{
    private const string ListFile = "archive.sha256";
    private const string Link = "qs";

    public string Root => path;

    private IEnumerable<(string Hash, string Name)> Files =>
        list.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split("  ", 2)).Select(parts => (parts[0], parts[^1]));

    /// <summary>Null if the folder is not from such an archive.</summary>
    public static ArchiveFolder? Find(string path) => new FileInfo(Path.Combine(path, ListFile)) is { Exists: true, Length: > 0 } file
        ? new(Path.TrimEndingDirectorySeparator(path), File.ReadAllText(file.FullName))
        : null;

    public bool Contains(string name) => Files.Any(file => file.Name == name);

    /// <summary>Compares the contents, because two builds can have one version, and files can have been overwritten.</summary>
    public bool IsInstalledIn(string folder) =>
        Find(folder)?.Files.SequenceEqual(Files) == true && Files.All(file => ReadIntact(folder, file) is not null);

    /// <summary>True if unpacking the archive again would bring back all that is in the folder.</summary>
    public bool IsUnchanged() => IsInstalledIn(path) && !Directory.EnumerateFiles(path, "*", SearchOption.AllDirectories)
        .Select(file => Path.GetRelativePath(path, file)).Except([ListFile, Link, .. Files.Select(file => file.Name)]).Any();

    /// <summary>Copies only the listed files, to a new folder, durably. Throws <see cref="SetupException"/> if one is corrupted.</summary>
    public void CopyTo(string folder)
    {
        foreach (var file in Files)
        {
            var source = Path.Combine(path, file.Name);
            var content = ReadIntact(path, file)
                ?? throw new SetupException($"{source} is missing or corrupted. Copy and unpack the archive again.", ExitCode.Error);
            PublicFiles.Create(Path.Combine(folder, file.Name), content, PublicFiles.IsProgram(source));
        }

        PublicFiles.Create(Path.Combine(folder, ListFile), Encoding.UTF8.GetBytes(list), isProgram: false);
        File.CreateSymbolicLink(Path.Combine(folder, Link), "cli/qs");
        Array.ForEach([folder, .. Directory.GetDirectories(folder, "*", SearchOption.AllDirectories)], DurableNames.Flush);
    }

    private static byte[]? ReadIntact(string folder, (string Hash, string Name) file)
    {
        var content = File.Exists(Path.Combine(folder, file.Name)) ? File.ReadAllBytes(Path.Combine(folder, file.Name)) : null;
        return content is not null && Convert.ToHexStringLower(SHA256.HashData(content)) == file.Hash ? content : null;
    }
}
