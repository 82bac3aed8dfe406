using Quicksilver.Core;

namespace Quicksilver.Cli.Apply;

/// <summary>A file as it was when it was listed.</summary>
/// <param name="Path">As the user would type it.</param>
/// <param name="Name">Below the directory, with <c>/</c> on every system.</param>
internal readonly record struct InputFile(string Path, string Name, long LengthBytes, DateTime WrittenAt);

/// <summary>The one file of a run, or all files below its directory. Throws <see cref="InvalidDataException"/> with the path.</summary>
internal sealed class InputFiles
{
    /// <summary>All keys and values of a run are in memory.</summary>
    public const int MaxBytes = 1 << 30;
    public const int MaxKeys = 1_000_000;

    private static readonly EnumerationOptions s_everything = new() { AttributesToSkip = FileAttributes.None, IgnoreInaccessible = false };

    private readonly List<InputFile> _files = [];
    private long _bytes;

    private InputFiles(string path, bool isDirectory) => (Root, IsDirectory) = (path, isDirectory);

    public string Root { get; }

    public bool IsDirectory { get; }

    /// <summary>In the same order on every system.</summary>
    public IReadOnlyList<InputFile> Files => _files;

    public static InputFiles List(string path)
    {
        path = Path.TrimEndingDirectorySeparator(path);
        if (path == "-" || FileKind.IsSpecial(path))
        {
            throw new InvalidDataException(
                $"{path}: it is not a regular file. A pipe whose writer failed looks complete: write it into a file first.");
        }

        FileSystemInfo root = Directory.Exists(path) ? new DirectoryInfo(path) : new FileInfo(path);
        if (!root.Exists)
        {
            throw new InvalidDataException($"{path}: there is no such file or directory.");
        }

        var files = new InputFiles(path, root is DirectoryInfo);
        files.Add(root, path, files.IsDirectory ? "" : root.Name);
        return files;
    }

    public static byte[] Read(InputFile file)
    {
        using var stream = new FileStream(file.Path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 0);
        var bytes = new byte[file.LengthBytes];
        return stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) == bytes.Length ? bytes : throw Changed(file.Path);
    }

    /// <summary>Lists the files again: a checkout that is in progress has some files of each commit.</summary>
    public void ThrowIfChanged()
    {
        var now = List(Root)._files;
        if (!now.SequenceEqual(_files))
        {
            throw Changed(now.Except(_files).Concat(_files.Except(now)).First().Path);
        }
    }

    private static InvalidDataException Changed(string path) => new($"{path}: it changed while it was read. Run the command again.");

    private void Add(FileSystemInfo entry, string path, string name)
    {
        if (entry.Attributes.HasFlag(FileAttributes.ReparsePoint) && entry.LinkTarget is not null)
        {
            throw new InvalidDataException($"{path}: it is a symbolic link, which can lead out of the repository. Replace it with a copy.");
        }

        if (entry is not FileInfo file)
        {
            AddChildren((DirectoryInfo)entry, path, name.Length == 0 ? "" : name + "/");
            return;
        }

        if (file.Length == 0 && FileKind.IsSpecial(path))
        {
            throw new InvalidDataException($"{path}: it is not a regular file. Remove it.");
        }

        if ((_bytes += file.Length) > MaxBytes || _files.Count == MaxKeys)
        {
            throw new InvalidDataException(
                $"{Root}: it has more than {MaxKeys} files or {MaxBytes >> 20} MiB. Apply one prefix at a time.");
        }

        _files.Add(new(path, name, file.Length, file.LastWriteTimeUtc));
    }

    private void AddChildren(DirectoryInfo directory, string path, string prefix)
    {
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var children = directory.EnumerateFileSystemInfos("*", s_everything).Where(child => !child.Name.StartsWith('.'));
        foreach (var child in children.OrderBy(child => child.Name, StringComparer.Ordinal))
        {
            var childPath = Path.Join(path, child.Name);
            if (seen.TryGetValue(child.Name, out var other))
            {
                throw new InvalidDataException(
                    $"{childPath}: it differs from '{other}' only by case, so Windows and macOS check out only one of them. Rename one.");
            }

            seen.Add(child.Name);
            Add(child, childPath, prefix + child.Name);
        }
    }
}
