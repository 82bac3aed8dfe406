using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>
/// Answers the requests of one snapshot session, several at a time and in any order. Where a block starts is known only from the one
/// before it, so the last blocks are remembered. That only saves work: a block that was forgotten is read again. Safe for concurrent use.
/// </summary>
/// <param name="reading">Bounds the threads that read and compress, for all sessions.</param>
internal sealed class BlockReadAhead(SnapshotContent content, SemaphoreSlim reading, int maxBlockBytes)
{
    /// <summary>The blocks that are in flight, and those that their requests skip.</summary>
    private const int MaxKnown = 2 * BlockFetcher.MaxWindow;

    private readonly List<(BlockStart Start, int MaxBytes, Task<Link> Read)> _known = [];

    private sealed class Link(ReadOnlyMemory<byte> block, BlockStart next)
    {
        private object? _block = block;

        public BlockStart Next => next;

        /// <summary>Null after the first call: only the start of the next block is remembered.</summary>
        public ReadOnlyMemory<byte>? TakeBlock() => (ReadOnlyMemory<byte>?)Interlocked.Exchange(ref _block, null);
    }

    /// <summary>Throws <see cref="MalformedDataException"/> for an invalid request, and <see cref="Storage.StorageException"/>.</summary>
    public async Task<NextBlockAnswer> AnswerAsync(NextBlockRequest request)
    {
        if (!content.Has(request.Section) || request.After.Length > SnapshotBlockReader.MaxKeyBytes)
        {
            throw new MalformedDataException($"A snapshot has no part {(int)request.Section}, or no key of {request.After.Length} bytes.");
        }

        if (request.Skip is < 0 or >= BlockFetcher.MaxWindow)
        {
            throw new MalformedDataException($"A request skips {request.Skip} blocks; the limit is {BlockFetcher.MaxWindow - 1}.");
        }

        var (start, maxBytes) = (new BlockStart(request.Section, request.After.Span.ToArray()), Math.Clamp(request.MaxBytes, 1, maxBlockBytes));
        for (var skipped = 0; skipped < request.Skip; skipped++)
        {
            var next = (await LinkAt(start, maxBytes).ConfigureAwait(false)).Next;
            if (next.Section == SnapshotSection.End || (start.Section == request.Last && next.Section != request.Last))
            {
                return new(SnapshotStatus.Ok, default) { ReadsAhead = true, Share = 1 };
            }

            start = next;
        }

        var link = await LinkAt(start, maxBytes).ConfigureAwait(false);
        var block = link.TakeBlock() ?? await RunAsync(() => content.Read(start, maxBytes)).ConfigureAwait(false);
        return !request.AcceptsCompressed ? new(SnapshotStatus.Ok, new(block)) : await RunAsync(() =>
            new NextBlockAnswer(SnapshotStatus.Ok, new(BlockCompression.Compress(block)))
            {
                ReadsAhead = true, Share = content.ShareBefore(link.Next, request.Last),
            }).ConfigureAwait(false);
    }

    private Task<Link> LinkAt(BlockStart start, int maxBytes)
    {
        lock (_known)
        {
            foreach (var known in _known)
            {
                if ((known.Start.Section, known.MaxBytes) == (start.Section, maxBytes) && known.Start.After.Span.SequenceEqual(start.After.Span)
                    && !known.Read.IsFaulted)
                {
                    return known.Read;
                }
            }

            if (_known.Count == MaxKnown)
            {
                _known.RemoveAt(0);
            }

            _known.Add((start, maxBytes, RunAsync(() =>
            {
                var block = content.Read(start, maxBytes);
                return new Link(block, start.Behind(block.Span, content.Header.SectionAfter));
            })));
            return _known[^1].Read;
        }
    }

    /// <summary>Off the caller's scheduler.</summary>
    private async Task<T> RunAsync<T>(Func<T> work)
    {
        await reading.WaitAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            return work();
        }
        finally
        {
            reading.Release();
        }
    }
}
