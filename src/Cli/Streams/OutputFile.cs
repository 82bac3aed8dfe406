using Quicksilver.Core;

namespace Quicksilver.Cli.Streams;

/// <summary>
/// Writes a file that a person named. A regular file gets its name when it is whole, with the permissions of the one before it, behind links where
/// there are any. Into a pipe, a device or a descriptor of a shell it is written as it comes: nothing that is there is replaced.
/// </summary>
internal static class OutputFile
{
    /// <summary>Whether this is standard output by another name.</summary>
    public static bool IsStandardOutput(string path) => path == "-" || FileKind.IsStandardOutput(path);

    /// <summary>The directory for temporary data of about the file's size: its own, because that of the system may be in memory.</summary>
    public static string ScratchDirectoryOf(string path) =>
        IsStandardOutput(path) || IsWrittenInto(path) ? Path.GetTempPath() : Path.GetDirectoryName(TargetOf(path)) ?? path;

    public static async Task WriteAsync(string path, Func<Stream, Task> write, CancellationToken cancellation)
    {
        if (Directory.Exists(path))
        {
            throw new IOException($"'{path}' is a directory. Name a file in it.");
        }

        if (IsWrittenInto(path))
        {
            await WriteIntoAsync(path, write, cancellation);
            return;
        }

        var target = TargetOf(path);

        // A name of its own: another export into the same file may be under way, and each is whole.
        var partial = $"{target}.{Path.GetRandomFileName()}.partial";
        try
        {
            // On disk before it gets its name: after a power failure there must be no empty file in the place of an old one.
            var options = new FileStreamOptions
            {
                Mode = FileMode.CreateNew, Access = FileAccess.Write, Share = FileShare.None, BufferSize = 1, Options = FileOptions.WriteThrough,
            };
            await using (var stream = ServiceUser.Use(path, () => PrivateFiles.Open(partial, options)))
            {
                PrivateFiles.CopyMode(target, stream.SafeFileHandle);
                await write(stream);
            }

            ServiceUser.Use(path, () => LocalDisk.Replace(partial, target));
        }
        catch
        {
            // What is not whole is of no use, and may be secret.
            ServiceUser.Use(path, () => File.Delete(partial));
            throw;
        }
    }

    private static bool IsWrittenInto(string path) => FileKind.IsDescriptor(path) || FileKind.IsSpecial(path);

    private static string TargetOf(string path)
    {
        // The runtime needs the full path, or it looks for a relative target in the root directory. It throws if the file is missing.
        var whole = new FileInfo(Path.GetFullPath(path));
        return whole.LinkTarget is null ? whole.FullName : whole.ResolveLinkTarget(returnFinalTarget: true)!.FullName;
    }

    private static async Task WriteIntoAsync(string path, Func<Stream, Task> write, CancellationToken cancellation)
    {
        // A named pipe opens when somebody reads it.
        FileStream Open() => new(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite, 1);
        var stream = await Task.Run(() => ServiceUser.Use(path, Open), CancellationToken.None).WaitAsync(cancellation);
        await using (stream)
        {
            if (stream.CanSeek && !FileKind.IsSpecial(path))
            {
                // A descriptor that a shell opened for a file, perhaps to append to it.
                stream.Seek(0, SeekOrigin.End);
            }

            await write(stream);
        }
    }
}
