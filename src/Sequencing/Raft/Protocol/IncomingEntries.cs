using System.IO.Pipelines;
using DotNext.IO.Log;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// The entries of a request, read from its connection as the log asks for them. The library starts no election while it waits for them, so a large request may
/// take longer than an election timeout.
/// </summary>
/// <param name="scratch">At least <see cref="WireEntry.Bytes"/>.</param>
internal sealed class IncomingEntries(PipeReader input, AppendHeader request, Memory<byte> scratch, CancellationToken cancellation) : ILogEntryProducer<StoredEntry>
{
    /// <summary>Well above the largest entry, which holds the commands of one call.</summary>
    private const int MaxEntryBytes = 8 * Limits.MaxMessageBytes;

    private int _read;

    public long RemainingCount => request.Count - _read;

    public StoredEntry Current { get; private set; } = null!;

    public async ValueTask<bool> MoveNextAsync()
    {
        if (RemainingCount <= 0)
        {
            return false;
        }

        await input.FillAsync(scratch[..WireEntry.Bytes], cancellation).ConfigureAwait(false);
        var header = ReadHeader(scratch.Span);
        var payload = await input.ReadFramesAsync(header.Length, MaxEntryBytes, scratch, cancellation).ConfigureAwait(false);
        Current = new(new(new(request.Previous.Index.Value + ++_read), header.Term, header.CommandId, header.IsConfiguration, payload));
        return true;
    }

    private static WireEntry ReadHeader(ReadOnlySpan<byte> bytes) => WireEntry.Read(ref bytes) is { IsSnapshot: false } header
        ? header
        : throw new MalformedDataException("A Raft request has a snapshot among its entries.");

    /// <summary>Reads past the entries of a request that was rejected.</summary>
    public async ValueTask SkipRestAsync()
    {
        while (await MoveNextAsync().ConfigureAwait(false))
        {
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
