using System.IO.Hashing;
using System.Runtime.CompilerServices;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Sends the parts of a large value, a few at a time, each in a transaction of its own. Nobody sees them before a transaction refers to them, and the cluster
/// removes those to which none does.
/// </summary>
/// <param name="put">Commits one part, by its number; with the first one the head of the value. Returns the history of the hub that took it.</param>
internal sealed class ValueUploader(Func<int, ReadOnlyMemory<byte>, CancellationToken, ValueTask<HistoryId>> put)
{
    /// <summary>Parts of one value that are on their way at the same time.</summary>
    public const int MaxUnderWay = 4;

    private readonly XxHash128 _hash = new();

    /// <summary>
    /// Of the hub that took the first part. Invariant: it took all of them. One that was restored from a backup meanwhile may have lost some, and would not miss
    /// those in the middle. One that is restored later has all parts or lacks the last, which comes when it has the others.
    /// </summary>
    private HistoryId _history;

    /// <summary>
    /// Sends all that a source has. Throws <see cref="ArgumentException"/> where that is over the limit, and what the source and a part throw; everything that was
    /// begun has ended then.
    /// </summary>
    /// <returns>Length and hash of the whole.</returns>
    public async ValueTask<(long Length, ChainHash Hash)> RunAsync(IPartSource source, CancellationToken cancellation)
    {
        long length = 0;

        // Read, and not sent yet.
        (int Number, ReadOnlyMemory<byte> Bytes) last = default;
        var first = await source.NextAsync(cancellation).ConfigureAwait(false);
        Take(first);

        // The first alone: it brings the head, without which no other part is taken.
        await SendAsync(0, first, cancellation).ConfigureAwait(false);
        await Parallel.ForEachAsync(
            RestAsync(cancellation), new ParallelOptions { MaxDegreeOfParallelism = MaxUnderWay, CancellationToken = cancellation },
            (part, stop) => SendAsync(part.Number, part.Bytes, stop)).ConfigureAwait(false);

        // The last alone, too: a hub that has it has all, whatever revision of the upload it is restored to.
        if (last.Number > 0)
        {
            await SendAsync(last.Number, last.Bytes, cancellation).ConfigureAwait(false);
        }

        return (length, LargeValue.HashOf(_hash));

        void Take(ReadOnlyMemory<byte> part)
        {
            length += part.Length;
            if (length > Limits.MaxLargeValueBytes)
            {
                source.Return(part);
                throw new ValueTooLongException($"more than {Limits.MaxLargeValueBytes}");
            }

            _hash.Append(part.Span);
        }

        // Ended where a part fails, too: a source may have nothing more to give for hours.
        async IAsyncEnumerable<(int Number, ReadOnlyMemory<byte> Bytes)> RestAsync([EnumeratorCancellation] CancellationToken stop)
        {
            for (var number = 1; await source.NextAsync(stop).ConfigureAwait(false) is { IsEmpty: false } part; number++)
            {
                Take(part);
                if (number > 1)
                {
                    yield return last;
                }

                last = (number, part);
            }
        }

        async ValueTask SendAsync(int number, ReadOnlyMemory<byte> part, CancellationToken stop)
        {
            try
            {
                var history = await put(number, part, stop).ConfigureAwait(false);
                if (number == 0)
                {
                    _history = history;
                }
                else if (history != _history)
                {
                    throw new QuicksilverException(
                        QuicksilverErrorCode.Unavailable, "The hub was restored from a backup while the value was uploaded. Nothing was changed by this call; retry.", WriteOutcome.NotCommitted);
                }
            }
            finally
            {
                source.Return(part);
            }
        }
    }
}

/// <summary>A value is over <see cref="Limits.MaxLargeValueBytes"/>. Nothing was changed.</summary>
/// <param name="bytes">How many it has.</param>
internal sealed class ValueTooLongException(string bytes)
    : ArgumentException($"The value has {bytes} bytes; the limit is {Limits.MaxLargeValueBytes} (Limits.MaxLargeValueBytes).");
