using System.Buffers;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Decompresses and parses the pages of one load on the cores of the process, and adds them to the rows in their order. For one
/// caller at a time.
/// </summary>
/// <param name="complete">Returns a page with its large values.</param>
internal sealed class PageParser(IFollowedRows rows, Func<RowBlock, Task<RowBlock>>? complete, CancellationToken stop)
{
    /// <summary>
    /// One core is left for receiving and adding, and for the compiler: until that has optimized the serializer, threads that parse slow
    /// each other down. More than eight only wait for the one that adds the pages.
    /// </summary>
    private static readonly int s_maxThreads = Math.Clamp(Environment.ProcessorCount - 1, 1, 8);

    /// <summary>All readers of the process share it, so that their loads leave threads for heartbeats and for the application.</summary>
    private static readonly SemaphoreSlim s_threads = new(s_maxThreads);

    /// <summary>A load receives so many bytes of rows ahead of its parser, which then never waits for the network.</summary>
    private readonly long _maxWaitingBytes = Math.Min(128 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 128);
    private readonly Queue<Task<Parsed>> _parsing = new();
    private long _waitingBytes;

    /// <summary>Returns when another page may follow.</summary>
    /// <param name="rawLength">As <see cref="ScanAnswer.RawLength"/>.</param>
    public async Task AddAsync(ReadOnlyMemory<byte> page, int rawLength)
    {
        var parsed = ParseAsync(page, rawLength);
        parsed.ObserveException();
        _parsing.Enqueue(parsed);
        _waitingBytes += rawLength > 0 ? rawLength : page.Length;
        while (_parsing.TryPeek(out var oldest) && (oldest.IsCompleted || _waitingBytes > _maxWaitingBytes))
        {
            await AddOldestAsync().ConfigureAwait(false);
        }
    }

    public async Task CompleteAsync()
    {
        while (_parsing.Count > 0)
        {
            await AddOldestAsync().ConfigureAwait(false);
        }
    }

    private async Task<Parsed> ParseAsync(ReadOnlyMemory<byte> page, int rawLength)
    {
        await s_threads.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            var buffer = rawLength is > 0 and <= Limits.MaxMessageBytes ? ArrayPool<byte>.Shared.Rent(rawLength) : null;
            var raw = rawLength == 0 ? default : (buffer ?? new byte[rawLength]).AsMemory(0, rawLength);
            if (rawLength > 0)
            {
                PageCompression.Decompress(page.Span, raw.Span);
            }

            var bytes = rawLength == 0 ? page : raw;
            var block = complete is null ? new(bytes, IsPage: true, IsWhole: true) : RowBlock.FirstOf(bytes, isPage: true);
            block = rawLength == 0 ? block : block with { Compressed = page };
            return new(block, block.IsWhole ? rows.Prepare(block) : null, buffer);
        }
        finally
        {
            s_threads.Release();
        }
    }

    /// <summary>Large values are fetched here, so that only one page of them is in memory.</summary>
    private async Task AddOldestAsync()
    {
        var (block, add, buffer) = await _parsing.Dequeue().ConfigureAwait(false);
        _waitingBytes -= block.Bytes.Length;
        (add ?? rows.Prepare(await complete!(block).ConfigureAwait(false)))();
        if (buffer is not null)
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <param name="Add">Null if the page lacks large values.</param>
    private readonly record struct Parsed(RowBlock Block, Action? Add, byte[]? Buffer);
}
