using System.Buffers.Binary;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>Remembers, also over restarts, the last backup that was completed from this node. Safe for concurrent use.</summary>
/// <param name="directory">Data directory of the node.</param>
internal sealed class LastBackup(string directory, TimeProvider time)
{
    private const int FileBytes = HistoryId.SizeBytes + sizeof(long);

    private readonly string _path = Path.Combine(directory, "last-backup");
    private readonly Lock _gate = new();
    private (HistoryId History, long UnixMilliseconds)? _last;

    /// <summary>Age of the data in the last backup of a history; null if there is none.</summary>
    public TimeSpan? AgeIn(HistoryId history)
    {
        lock (_gate)
        {
            var last = _last ??= Load();
            return !history.IsNone && last.History == history ? TimeSpan.FromMilliseconds(Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds() - last.UnixMilliseconds)) : null;
        }
    }

    /// <param name="lag">Of the node: the backup of a disconnected replica succeeds, but is as old as its data.</param>
    public void Record(HistoryId history, TimeSpan lag)
    {
        var at = time.GetUtcNow().ToUnixTimeMilliseconds() - (long)lag.TotalMilliseconds;
        Span<byte> bytes = stackalloc byte[FileBytes];
        history.Write(bytes);
        BinaryPrimitives.WriteInt64BigEndian(bytes[HistoryId.SizeBytes..], at);
        lock (_gate)
        {
            _last = (history, at);
            try
            {
                DurableFile.Replace(_path, bytes);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // After a restart the age is too high until the next backup, which is the safe side.
            }
        }
    }

    private (HistoryId, long) Load()
    {
        try
        {
            return File.Exists(_path) && File.ReadAllBytes(_path) is { Length: FileBytes } bytes
                && BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(HistoryId.SizeBytes)) is >= 0 and var at
                ? (HistoryId.Read(bytes), at)
                : default;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }
}
