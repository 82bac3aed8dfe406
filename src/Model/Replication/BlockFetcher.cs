using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Where a block of a snapshot starts.</summary>
/// <param name="After">The last key before it in its section; empty for none.</param>
internal readonly record struct BlockStart(SnapshotSection Section, ReadOnlyMemory<byte> After)
{
    /// <summary>Where the block after this one starts. Throws <see cref="MalformedDataException"/> for another block, or a corrupted one.</summary>
    public BlockStart Behind(ReadOnlySpan<byte> block, Func<SnapshotSection, SnapshotSection> sectionAfter)
    {
        var (last, isLast) = SnapshotBlockReader.Read(block, Section, After.Span);
        return isLast ? new(sectionAfter(Section), default) : new(Section, last);
    }
}

/// <summary>
/// Fetches the blocks of a snapshot in their order, for a replica, a hub member or a backup. It keeps as many requests in flight as fill
/// the link. A request cannot name a key that has not arrived yet, so it says how many blocks to skip after the last one that has.
/// For one caller at a time; not to be used after a call has failed.
/// </summary>
/// <param name="sectionAfter">The order of the sections, up to <see cref="SnapshotSection.End"/>.</param>
internal sealed class BlockFetcher(
    Func<NextBlockRequest, Task<NextBlockAnswer>> ask, long session, BlockStart from,
    Func<SnapshotSection, SnapshotSection> sectionAfter, TimeProvider time)
{
    /// <summary>Most requests in flight: 32 MiB of rows, which fill a link of 200 MB/s before compression at 150 ms.</summary>
    public const int MaxWindow = 16;

    /// <summary>Heartbeats wait behind a block, so on a thin link a large one would end the connection every time.</summary>
    private const int MinBlockBytes = 64 << 10, FirstBlockBytes = 256 << 10, MaxBlockBytes = 2 << 20;

    /// <summary>
    /// Blocks grow while they arrive within this time, and shrink if one alone takes twice as long. So two of them delay a heartbeat by less
    /// than its timeout.
    /// </summary>
    private static readonly TimeSpan BlockTime = TimeSpan.FromMilliseconds(400);

    private readonly Queue<Task<Arrival>> _asked = new();
    private readonly TransferWindow _window = new(MaxWindow);
    private int _blockBytes = FirstBlockBytes, _nextBlockBytes = FirstBlockBytes;

    private readonly record struct Arrival(NextBlockAnswer Answer, ReadOnlyMemory<byte> Block, TimeSpan Took);

    /// <summary>As <see cref="NextBlockRequest.Last"/>.</summary>
    public SnapshotSection Last { get; init; }

    /// <summary>Of the block that <see cref="NextAsync"/> returns next.</summary>
    public BlockStart Start { get; private set; } = from;

    /// <summary>
    /// The answer for the next block, and, if its status is Ok, that block without compression. Throws what the source throws, and
    /// <see cref="MalformedDataException"/> if the block is not the one that is due, or corrupted.
    /// </summary>
    public async Task<(NextBlockAnswer Answer, ReadOnlyMemory<byte> Block)> NextAsync()
    {
        Fill();
        var (answer, block, took) = await _asked.Dequeue().ConfigureAwait(false);
        if (answer.Status == SnapshotStatus.Ok)
        {
            Start = Start.Behind(block.Span, sectionAfter);
            Resize(took);
            if (answer.ReadsAhead && _nextBlockBytes == _blockBytes)
            {
                _window.OnAnswer(took);
            }

            // The next blocks are on their way while the caller writes this one.
            Fill();
        }

        return (answer, block);
    }

    private void Resize(TimeSpan took)
    {
        if (took < BlockTime)
        {
            _nextBlockBytes = Math.Min(2 * _blockBytes, MaxBlockBytes);
        }
        else if (took >= 2 * BlockTime && _asked.Count == 0 && _window.Size == 1)
        {
            _nextBlockBytes = Math.Max(_blockBytes / 2, MinBlockBytes);
        }
    }

    /// <summary>Invariant: all requests in flight have one size, because each counts the blocks before it in its own.</summary>
    private void Fill()
    {
        if (_nextBlockBytes != _blockBytes && _asked.Count == 0)
        {
            _blockBytes = _nextBlockBytes;
            _window.ForgetTimes();
        }

        while (Start.Section != SnapshotSection.End && _asked.Count < _window.Size && _nextBlockBytes == _blockBytes)
        {
            var asked = AskAsync(new(session, Start.Section, new(Start.After), _blockBytes)
            {
                Skip = _asked.Count, AcceptsCompressed = true, Last = Last,
            });

            // Nobody waits for it if the transfer ends before.
            _ = asked.ContinueWith(
                static failed => failed.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
            _asked.Enqueue(asked);
        }
    }

    private async Task<Arrival> AskAsync(NextBlockRequest request)
    {
        var began = time.GetTimestamp();
        var answer = await ask(request).ConfigureAwait(false);
        var took = time.GetElapsedTime(began);
        return new(answer, BlockCompression.IsCompressed(answer.Block.Span) ? BlockCompression.Decompress(answer.Block.Span) : answer.Block.Memory, took);
    }
}
