namespace Quicksilver.Core;

/// <summary>A file that several processes may replace at once, and that only its owner can read.</summary>
internal static class PrivateFile
{
    private const string PartialSuffix = ".partial";

    /// <summary>No write takes this long, so an older partial file is that of a process that was killed.</summary>
    private static readonly TimeSpan s_abandonedAfter = TimeSpan.FromMinutes(10);

    /// <summary>Readers see the old file or the new one. On Windows the file inherits the rights of its directory.</summary>
    public static void Replace(string path, Action<Stream> write)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path) ?? path);
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.WriteThrough, BufferSize = 1 << 20 };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        var partial = $"{path}.{Path.GetRandomFileName()}{PartialSuffix}";
        try
        {
            using (var file = new FileStream(partial, options))
            {
                write(file);
            }

            File.Move(partial, path, overwrite: true);
        }
        finally
        {
            File.Delete(partial);
        }
    }

    /// <summary>Deletes what killed processes have left of their writes, which are much older than the file.</summary>
    public static void DeleteAbandoned(string path)
    {
        var file = new FileInfo(path);
        foreach (var partial in file.Directory!.EnumerateFiles($"{file.Name}.????????.???{PartialSuffix}"))
        {
            if (file.LastWriteTimeUtc - partial.LastWriteTimeUtc > s_abandonedAfter)
            {
                partial.Delete();
            }
        }
    }
}
