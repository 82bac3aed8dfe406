namespace Quicksilver.Testing;

/// <summary>A directory of its own for a test, gone afterwards; with the environment variable <c>QS_KEEP</c> it stays, and with it the logs.</summary>
public sealed class TempDirectory : IDisposable
{
    public TempDirectory() => Path = Directory.CreateTempSubdirectory("quicksilver-test-").FullName;

    public string Path { get; }

    public string Sub(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose()
    {
        if (Environment.GetEnvironmentVariable("QS_KEEP") is not null)
        {
            return;
        }

        SaveLogs();
        var start = TimeProvider.System.GetTimestamp();
        var wait = default(SpinWait);
        while (Directory.Exists(Path))
        {
            try
            {
                Directory.Delete(Path, recursive: true);
            }
            catch (IOException) when (TimeProvider.System.GetElapsedTime(start) < Eventually.Deadline)
            {
                // A node that was given up, because it could not stop in time, writes its last files now.
                wait.SpinOnce();
            }
        }
    }

    /// <summary>Copies the logs of nodes to <c>QS_LOGS</c>, which <c>test.sh</c> sets, and keeps if a test has failed.</summary>
    private void SaveLogs()
    {
        if (Environment.GetEnvironmentVariable("QS_LOGS") is not { } saved || !Directory.Exists(Path))
        {
            return;
        }

        // The write-ahead logs of RocksDB have the same extension, and numbers as names.
        var near = new EnumerationOptions
        {
            RecurseSubdirectories = true, MaxRecursionDepth = 2, AttributesToSkip = FileAttributes.ReparsePoint,
        };
        var directory = new DirectoryInfo(Path);
        foreach (var log in directory.EnumerateFiles("*.log", near).Where(file => !char.IsAsciiDigit(file.Name[0])))
        {
            var copy = new FileInfo(System.IO.Path.Combine(saved, directory.Name, System.IO.Path.GetRelativePath(Path, log.FullName)));
            copy.Directory!.Create();
            log.CopyTo(copy.FullName, overwrite: true);
        }
    }
}
