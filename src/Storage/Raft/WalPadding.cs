using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// Extends RocksDB's write-ahead log ahead of its writer while entries are small. A sync that overwrites existing blocks
/// has no file size to write. RocksDB gets the same by recycling its files, but only after 128 MiB since the start, which
/// a hub with rare writes may never reach (docs/internals/design/raft-log.md). For one thread at a time.
/// </summary>
internal sealed class WalPadding
{
    /// <summary>Appends to the Raft log between two checks of the file.</summary>
    public const int CheckPeriod = 32;

    /// <summary>
    /// Invariant: recovery stops at padding, as at the old content of a recycled file. It would skip zeros, and so
    /// continue behind a page that a power cut has lost.
    /// </summary>
    public const byte Filler = 0xFF;

    /// <summary>One write each: larger writes make larger pages in the cache of Linux, which are slower to sync.</summary>
    private const int PageBytes = 4096;

    private const int PaddingPages = 128;

    /// <summary>Between two checks. Above it, writing each block twice costs more than the syncs save.</summary>
    private const int MaxGrowthBytes = CheckPeriod * PageBytes;

    private static readonly byte[] s_page = [.. Enumerable.Repeat(Filler, PageBytes)];

    private (string? Path, long Length) _checked;
    private int _appends;

    /// <summary>
    /// Before the write, not after it: RocksDB may have just closed the file, and it accepts padding in a closed file
    /// only if the next one has a record. Throws nothing.
    /// </summary>
    /// <param name="database">Its directory.</param>
    public void BeforeAppend(string database)
    {
        if (++_appends < CheckPeriod)
        {
            return;
        }

        _appends = 0;
        try
        {
            Check(database);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file was recycled meanwhile. A disk that fails is reported by the write that follows.
        }
    }

    private void Check(string database)
    {
        // The names are numbers of six digits or more.
        if (Directory.GetFiles(database, "*.log").OrderBy(path => path.Length).ThenBy(path => path, StringComparer.Ordinal)
            .LastOrDefault() is not { } newest)
        {
            return;
        }

        // A file grows only if its writer has reached its end: not while it is in padding or in recycled blocks.
        var file = new FileInfo(newest);
        if (newest == _checked.Path && file.Length - _checked.Length is > 0 and <= MaxGrowthBytes)
        {
            AtomicAppend.TryRepeat(newest, s_page, PaddingPages);
            file.Refresh();
        }

        _checked = (newest, file.Length);
    }
}
