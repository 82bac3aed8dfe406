namespace Quicksilver.Testing.Hosts;

/// <summary>A tmpfs of a fixed size at one directory: it fills as a disk does, and costs less than a <see cref="LoopDisk"/>. Needs root.</summary>
internal sealed class MemoryDisk(ChildProcess holder) : IAsyncDisposable
{
    /// <summary>Keeps the mount until its input ends, so the memory is freed however the test's process ends.</summary>
    private const string Holder = "mount -t tmpfs -o \"size=$1,mode=0700\" tmpfs \"$0\" && echo ready && cat > /dev/null && umount --lazy \"$0\"";

    public static async Task<MemoryDisk> MountAsync(string directory, long bytes, CancellationToken stop)
    {
        Directory.CreateDirectory(directory);
        var holder = ChildProcess.StartFile("setsid", ["sh", "-c", Holder, directory, $"{bytes}"]);
        await holder.WaitForOutputAsync("ready", stop);
        return new(holder);
    }

    /// <summary>Its files are gone afterwards.</summary>
    public async ValueTask DisposeAsync()
    {
        holder.Input.Close();
        await holder.WaitAsync(CancellationToken.None);
        await holder.DisposeAsync();
    }
}
