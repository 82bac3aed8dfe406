using Microsoft.AspNetCore.Connections;
using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>
/// The bytes between two members, and a watch over the request that they are. The member that has connected asks, the other one answers.
/// </summary>
/// <param name="greeted">
/// Null where this member asks; else is shown the first bytes that come, and returns null where they are Raft. If not, the connection ends with what it returns.
/// </param>
internal sealed class RaftStream(Stream inner, RequestWatch watch, Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?>? greeted) : DuplexStream
{
    private bool _isGreeted;
    private bool _hasHalf;

    private bool Asks => greeted is null;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var reading = inner.ReadAsync(buffer, cancellationToken);
        if (_hasHalf && !reading.IsCompleted)
        {
            watch.Wait(0, isVote: false);
        }

        int length;
        try
        {
            length = await reading.ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            throw new ConnectionResetException(e.Message, e);
        }

        watch.End();
        _hasHalf = !Asks && length > 0 && !CommitNotice.IsAllOf(buffer.Span[..length]);
        if (!Asks && !_isGreeted && length > 0)
        {
            _isGreeted = true;
            if (greeted!(buffer[..length]) is { } last)
            {
                await WriteAsync(last, cancellationToken).ConfigureAwait(false);
                return 0;
            }
        }

        return length;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _hasHalf = false;
        if (Asks && !buffer.IsEmpty && !CommitNotice.IsAllOf(buffer.Span))
        {
            watch.Wait(buffer.Length, (RaftRequestKind)buffer.Span[0] is RaftRequestKind.Vote or RaftRequestKind.PreVote);
        }

        try
        {
            await inner.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            throw new ConnectionResetException(e.Message, e);
        }
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override void Flush() => inner.Flush();
}
